import { brokenBridge } from '../src/doctor/checks/bridge.ts';
import { asBroken } from '../src/doctor/checks/check.ts';
import { driversFor } from '../src/drivers/index.ts';
import { diskSpace, existingDirectory } from '../src/facts/machine.ts';
import { endFaults } from '../src/faults/begun.ts';
import { markLine } from '../src/formats/seal.ts';
import { type Change, command, file, note, textOf } from '../src/model/change.ts';
import { Refused } from '../src/model/errors.ts';
import type { Chapter, Readers, Node, Step } from '../src/model/step.ts';
import { hasNewGuests, isDevice, type Lab, type LabOnHost, makesBridge, type Network } from '../src/config/lab.ts';
import { linesWith } from '../src/config/line.ts';
import { nodesOnly } from '../src/config/nodes.ts';
import { hostPaths } from '../src/config/paths.ts';
import { claimed } from '../src/steps/claims.ts';
import { linksAttached, sshToOthers } from '../src/steps/hosts-together.ts';
import { directoryOf } from '../src/steps/marks.ts';
import { ownFile } from '../src/steps/own-file.ts';
import type { Package } from '../src/steps/package-names.ts';
import { type Placed, requirement, step } from '../src/steps/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds, endOfFaults } from './ids.ts';
import { clusterAtRest } from './cluster/cluster-at-rest.ts';

/** The packages that each host needs for this lab. */
export function hostTools(lab: Lab): readonly Package[] {
  return [...driversFor(lab).hypervisor.packages(lab), ...driversFor(lab).fencing.packages];
}

/** Checks that the host can run this lab. The checks come from the warnings in the cookbook. */
export function beforeYouBegin(lab: LabOnHost, sandbox: readonly Node[]): Chapter {
  const { hypervisor } = driversFor(lab);
  const on = lab.host.name;
  const recipe = new Recipe(chapterIds.beforeYouBegin, 'Before you begin');

  // End the faults of `lab fault` first, because they would falsify the checks.
  const faults = recipe.add(endFaults({ id: endOfFaults, on, after: sandbox }, lab));
  const fenced = recipe.addOn(on, '0.fenced', [faults], clusterAtRest(lab));

  // Check that the host can run guests with this hypervisor: 0.dom0 for Xen, 0.host for KVM.
  const ready = recipe.add(hypervisor.ready.how({ id: `0.${hypervisor.ready.name}`, on, after: [faults, ...fenced] }));

  const devices = devicesOn(lab);
  if (devices.length > 0) {
    const placed = { id: '0.devices', title: `Check the block devices ${devices.join(', ')}`, on, after: [ready] };
    recipe.add(requirement(placed, (readers) => missingDevices(readers, devices)));
  }

  const claims = addLabDirectory(recipe, lab, ready);
  addMembersCheck(recipe, lab, ready);

  // On hosts that lab made, install libvirt and the fencing daemon. On other hosts, name what is missing.
  const packages = { id: '0.packages', title: `Install the tools of ${on}`, on, after: [ready] };
  const tools = recipe.add(hypervisor.tools(packages, hostTools(lab), lab));

  addNetworks(recipe, lab, { faults, ready, claims, tools });

  // "Never mix domU and dom0 nodes in the same cluster."
  const separate = { id: '0.separate', title: `Check that ${on} is not in the guests’ cluster`, on, after: [ready] };
  recipe.add(requirement(separate, (readers) => mixedCluster(readers, lab)));

  const budget = { id: '0.budget', title: 'Check memory and disk space', on, after: [ready, tools] };
  recipe.add(
    step(budget, async (readers) =>
      (await Promise.all([withinMemory(readers, lab), withinSpace(readers, lab)])).flat(),
    ),
  );

  return recipe.chapter;
}

/** Whether a step of this chapter makes the network of a sandbox with one host. */
export const makesNetwork = (lab: Lab, { id }: Node): boolean =>
  lab.machine !== undefined && lab.hosts.length === 1 && /^0\.(bridge|multicast)/.test(id);

/** Adds the steps for lab's own directory on the host. @returns the step that reserves what the lab occupies */
function addLabDirectory(recipe: Recipe, lab: LabOnHost, ready: Step): Step {
  const on = lab.host.name;
  const paths = hostPaths(lab);

  const directory = { id: '0.state', title: 'Make a private directory for the lab', on, after: [ready] };
  const state = recipe.add(step(directory, (readers) => privateDirectory(readers, paths.state)));

  const reserve = { id: '0.claims', title: 'Reserve names, addresses and files for this lab', on, after: [state] };
  const claims = recipe.add(claimed(reserve, lab, driversFor(lab).fencing.claims(lab)));

  // The mark is the first line. So lab removes a byte order mark of lab.yaml, which would be in the middle of the text.
  const text = `${markLine(lab.name)}\n${lab.source.replace(/^\uFEFF/, '').replace(/\n?$/, '\n')}`;
  const copy = { id: '0.lab', title: `Copy lab.yaml to ${on}, for lab destroy`, on, after: [state] };
  recipe.add(ownFile(copy, lab, { path: paths.lab, mode: 0o600, text }));

  return claims;
}

/** Adds the check that an existing cluster can take in new guests, or let guests go. */
function addMembersCheck(recipe: Recipe, lab: LabOnHost, ready: Step): void {
  const { hypervisor, cluster } = driversFor(lab);
  const { leaving, host } = lab;
  if (leaving.length === 0 && !hasNewGuests(lab)) return;
  const placed = { id: '0.members', title: 'Check that guests can join and leave', on: host.name, after: [ready] };
  recipe.add(requirement(placed, async (readers) => cluster.changeable?.(readers, nodesOnly(lab), hypervisor)));
}

function addNetworks(recipe: Recipe, lab: LabOnHost, earlier: Record<'faults' | 'ready' | 'claims' | 'tools', Step>) {
  const { faults, ready, claims, tools } = earlier;
  const { hypervisor } = driversFor(lab);
  const on = lab.host.name;
  const bridgeStep = (id: string, network: Network) => {
    if (makesBridge(lab, network) && hypervisor.makeBridge)
      return hypervisor.makeBridge({ id, on, after: [tools, claims] }, lab, network);
    return requirement({ id, title: `Check the bridge ${network.bridge}`, on, after: [ready] }, async ({ host }) =>
      asBroken(await brokenBridge(host, lab, network)),
    );
  };

  // "fence_xvmd was designed with Xen Bridged networking in mind."
  //   $ ip link add       src/drivers/hypervisors/xen-xl/bridge.ts
  //   $ virsh net-define  src/drivers/hypervisors/kvm/bridge.ts
  const bridge = recipe.add(withRepairs(lab, bridgeStep('0.bridge', lab.network)));
  for (const network of lab.networks.slice(1)) recipe.add(bridgeStep(`0.bridge-${network.name}`, network));

  // Fencing requests are multicast packets, which today's bridges may drop.
  const multicast = { id: '0.multicast', title: `Let multicast pass ${lab.network.bridge}`, on };
  recipe.add(multicastHeard({ ...multicast, after: [bridge, claims] }, lab));

  if (lab.hosts.length === 1) return;
  // lab connects the hosts that it made. The user's own hosts must be connected already.
  const after = [faults, tools, bridge];
  recipe.add(
    lab.usersHosts
      ? sshToOthers({ id: '0.ssh', title: `Check that ${on} reaches the other hosts`, on, after }, lab)
      : linksAttached({ id: '0.links', title: `Connect ${lab.network.bridge} with the other hosts`, on, after }, lab),
  );
}

async function privateDirectory({ host }: Readers, path: string): Promise<readonly Change[]> {
  const stat = await host.stat(path);
  if (!stat) return [command(['install', '-d', '-m', '0700', path])];
  if (stat.kind !== 'directory') throw new Refused(`${path} is a ${stat.kind}, not a directory`, 'move it away');
  return stat.mode === 0o700 ? [] : [command(['chmod', '0700', path])];
}

async function missingDevices({ host }: Readers, paths: readonly string[]) {
  const stats = await Promise.all(paths.map((path) => host.stat(path)));
  const missing = paths.filter((_, n) => stats[n]?.kind !== 'block').join(', ');
  if (missing === '') return undefined;
  return { says: `${host.name} has no block device ${missing}`, hint: 'make it, or correct lab.yaml' };
}

async function mixedCluster({ host }: Readers, lab: Lab) {
  if ((await driversFor(lab).cluster.clusterOf?.(host)) !== lab.name) return undefined;
  return {
    says:
      `${host.name} is a node of a cluster ${lab.name} itself. ` +
      '"Never mix domU and dom0 nodes in the same cluster. Doing so leads to ugly quorum problems."',
    hint: 'give the lab another name in lab.yaml, or take the host out of that cluster',
  };
}

/** The block devices that the guests of a host use as disks. */
function devicesOn({ disks, guests, host }: LabOnHost): readonly string[] {
  const guestsHere = guests.filter((guest) => guest.host === host.name);
  const otherDisks = [...disks, ...guestsHere.flatMap((guest) => guest.disks)].map(({ path }) => path);
  return [...guestsHere.map(({ disk }) => disk), ...otherDisks].filter(isDevice);
}

/**
 * Makes the step of the bridge also repair what a restart of the bridge breaks:
 * running guests lose their connection to it, and the fencing daemon no longer receives requests.
 */
function withRepairs(lab: LabOnHost, bridge: Step): Step {
  const { hypervisor, fencing } = driversFor(lab);
  const checks = [...hypervisor.checks(lab), ...fencing.checks(nodesOnly(lab))];
  const hint = 'or use a bridge of the host: network.bridge in lab.yaml';
  return {
    ...bridge,
    // Each check returns only one repair. So lab repeats it, for each guest and for the daemon.
    settle: { timeoutMs: 0, repeats: lab.guests.length + 1, hint },
    async missing(readers) {
      const missing = await bridge.missing(readers);
      if (missing.length > 0) return missing;
      // `cards` finds guests without a connection to the bridge.
      // `listener` finds a daemon that has left its multicast group.
      for (const { run } of checks.filter(({ layer }) => ['cards', 'listener'].includes(layer))) {
        const { state, cause } = await run(readers);
        if (state !== 'holds') return cause?.cure.change ? [cause.cure.change] : [];
      }
      return [];
    },
  };
}

/**
 * A bridge with multicast snooping forwards fencing requests to the host only while a querier tells it that fence_virtd
 * listens. lab disables snooping on a bridge that it makes. On other people's bridges it enables the querier, because
 * snooping may spare their network much traffic. Both settings end when the host reboots; `lab up` sets them again.
 */
function multicastHeard(placed: Placed, lab: LabOnHost): Step {
  const { bridge, made } = lab.network;
  const set = (...setting: string[]) => command(['ip', 'link', 'set', 'dev', bridge, 'type', 'bridge', ...setting]);
  return step(placed, async ({ host }) => {
    const files = ['snooping', 'querier'].map((name) =>
      host.readFile(`/sys/class/net/${bridge}/bridge/multicast_${name}`),
    );
    const [snooping, querier] = (await Promise.all(files)).map((bytes) => textOf(bytes)?.trim());
    // In a dry run, the bridge may not exist yet. Then `snooping` is undefined, and the plan shows the command.
    if (made) return snooping === '0' ? [] : [set('mcast_snooping', '0')];
    // The doctor's check `multicast` tells why the bridge works as it is.
    if (lab.host.hasPrivateBridges) return [];
    // Kernels before 2.6.34 do not have these files, because their bridges have no snooping.
    if ((snooping ?? '0') === '0' || querier === '1') return [];
    return [file(hostPaths(lab).querier(bridge), 0o644, `${markLine(lab.name)}\n`), set('mcast_querier', '1')];
  });
}

const mib = 1024 ** 2;
/** The assumed size of an installed image, in bytes. lab uses it until the image exists. */
const usualImage = 1200 * mib;

/**
 * Checks that the host has enough memory for the guests that are off.
 * @returns a note if a dom0 will give up some of its own
 * @throws Refused
 */
async function withinMemory(readers: Readers, lab: Lab): Promise<readonly Change[]> {
  const { host } = readers;
  const { hypervisor } = driversFor(lab);
  const guests = lab.guests.filter((guest) => guest.host === host.name);
  const [freeMiB, spareMiB = 0, running] = await Promise.all([
    hypervisor.freeMemory(host),
    hypervisor.spareMemory?.(host),
    Promise.all(guests.map((guest) => hypervisor.isRunning(readers, guest))),
  ]);
  const neededMiB = guests.reduce((sum, { memoryMiB }, n) => sum + (running[n] ? 0 : memoryMiB), 0);
  const missingMiB = neededMiB - freeMiB;
  // `freeMiB` is NaN if lab cannot tell yet. Then lab continues.
  if (!(missingMiB > 0)) return [];
  if (missingMiB <= spareMiB)
    return [note(`${host.name} will shrink by ${missingMiB} MiB for the guests, and does not grow back by itself`)];
  const spare = spareMiB > 0 ? `; it can shrink by ${spareMiB} MiB, and more would starve it` : '';
  const less = 'give them less in lab.yaml (guests.NAME.memory)';
  throw new Refused(
    `the guests need ${neededMiB} MiB of memory, and ${host.name} has ${freeMiB} MiB free for them${spare}`,
    spare ? less : `${less}; a Xen dom0 can have less too (dom0_mem= on the boot line of Xen)`,
  );
}

/** Checks that the host has enough space for the images. @throws Refused */
async function withinSpace({ host }: Readers, lab: Lab): Promise<readonly Change[]> {
  const directory = await existingDirectory(host, directoryOf(lab.image.path));
  const exampleLine = linesWith(lab, { image: { path: '/var/lib/lab/default.img' } }).join();
  // If the hosts share the images, the disks of all guests need space in this directory.
  const guests = lab.guests.filter((guest) => lab.image.shared || guest.host === host.name);
  const [writable, space, image, clones] = await Promise.all([
    host.read(['test', '-w', directory]),
    diskSpace(host, directory),
    host.stat(lab.image.path),
    Promise.all(guests.map(({ disk }) => host.stat(disk))),
  ]);
  if (writable.code !== 0)
    throw new Refused(
      `nobody can write in ${directory} on ${host.name}`,
      `choose another directory for the images, with this line of lab.yaml: ${exampleLine}`,
    );
  // On XFS and btrfs, a clone shares the blocks of its image, and needs space only for changes.
  const perClone = /xfs|btrfs/.test(space.type) ? 64 * mib : image?.allocated || usualImage;
  const needed = (image?.allocated ? 0 : usualImage) + clones.filter((clone) => clone === undefined).length * perClone;
  // `space.free` is NaN if df(1) failed. Then lab continues.
  if (!(needed > space.free)) return [];
  throw new Refused(
    `the images will take ${Math.ceil(needed / mib)} MiB in ${directory}, ` +
      `and ${Math.floor(space.free / mib)} MiB are free`,
    `make room, or choose another directory, with this line of lab.yaml: ${exampleLine}`,
  );
}
