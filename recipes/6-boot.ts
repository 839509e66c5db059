import { BadInput, Foreign, Refused } from '../src/model/errors.ts';
import type { Chapter, Readers, Node, Step } from '../src/model/step.ts';
import { type Guest, hostOfDisks, type Lab, onHost } from '../src/lab/lab.ts';
import { cardsOf } from '../src/lab/networks.ts';
import { disksOf, nodesOnly } from '../src/lab/nodes.ts';
import { type GuestFile, missingInGuest } from '../src/steps/guest-files.ts';
import { filesIn } from '../src/facts/image-root.ts';
import { guestSetup } from '../src/steps/guest-setup.ts';
import { changedSince } from '../src/drivers/hypervisors/hardware.ts';
import { driversFor } from '../src/drivers/index.ts';
import { guestFiles } from './5-inside-each-guest.ts';
import { placesOn, step } from '../src/steps/step.ts';

/** Boots each guest, checks that its MAC, host name, address and files are right, and adds what lab.yaml has under `setup`. */
export function boot(lab: Lab, after: readonly Node[]): Chapter {
  const { hypervisor, system } = driversFor(lab);
  const filesOf = guestFiles(lab);
  // The steps that make guests run without KVM on hosts where KVM does not work.
  const emulation = lab.hosts.flatMap(({ name }) => hypervisor.emulated?.(onHost(lab, name), after) ?? []);
  const perGuest = lab.guests.map((guest) => {
    const steps = hypervisor
      .boot(lab, guest, system, [...after, ...emulation])
      .map((step) => hintingAtWithout(lab, guest, refusingSavedMemory(lab, guest, step)));
    const title = `Check name, address and files of ${guest.name}`;
    const placed = placesOn('6', guest.name)(`verify-${guest.name}`, title, steps.slice(-1));
    const verified = step(placed, async (readers) => {
      const { wrong, changes } = await wrongIdentity(readers, lab, guest, filesOf(guest));
      if (wrong.length === 0) return changes;
      throw new Refused(
        `${guest.name} runs, and is not as lab.yaml says: ${wrong.join('; ')}`,
        'lab writes these only while the guest is off, and only to a disk without snapshots: lab down, then lab up, which asks before it overwrites an edit',
      );
    });
    return [...steps, verified];
  });
  // lab sorts the steps by their kind, not by their guest, because steps that run together share their reads of the host.
  const nodes = (perGuest[0] ?? []).flatMap((_, n) => perGuest.flatMap((steps) => steps[n] ?? []));
  return { id: '6', title: 'Boot', nodes: [...emulation, ...nodes, ...setups(lab, nodes)] };
}

/**
 * Sets up one guest after the other, because a new version of the cluster software stops the cluster in that guest.
 * @throws BadInput if `setup` contains a file that lab writes itself
 */
function setups(lab: Lab, booted: readonly Node[]): readonly Node[] {
  const filesOf = guestFiles(lab);
  const done: Node[] = [];
  for (const guest of lab.guests) {
    const { name, setup } = guest;
    if (!setup) continue;
    const taken = setup.files.filter(({ to }) => filesOf(guest).some(({ path }) => path === to));
    const message = `found a file that lab writes itself, expected another path`;
    if (taken.length > 0) throw new BadInput(taken.map(({ place }) => ({ place, message })));
    const placed = { id: `6.setup-${name}`, title: `Set up ${name}`, on: name, after: [...booted, ...done] };
    done.push(guestSetup(placed, setup));
  }
  return done;
}

/**
 * Refuses to start a cluster node from its saved memory. The other nodes have fenced it in the meantime, so it would come back with old
 * locks (seen: its GFS2 hangs).
 */
function refusingSavedMemory(lab: Lab, guest: Guest, step: Step): Step {
  const { hypervisor, cluster } = driversFor(lab);
  // Only the step that starts the guest needs this check, and only if the guest is in a cluster.
  if (step.provides !== guest.name || !guest.cluster || cluster.view === undefined) return step;
  return {
    ...step,
    async check(readers) {
      if ((await hypervisor.stateOf(readers.host, guest)) !== 'saved') return step.check(readers);
      throw new Foreign(
        `${guest.name} is saved, and must not come back into its cluster with its old memory`,
        `start it without this memory, as if its power was cut: virsh -c ${lab.firstHost.libvirt} start --force-boot ${guest.name}`,
      );
    },
  };
}

/** If the guest does not boot, the error message also suggests `lab up --without`. */
function hintingAtWithout(lab: Lab, { name }: Guest, step: Step): Step {
  const { settle } = step;
  const others = nodesOnly(lab).guests.filter((other) => other.name !== name);
  // Only a step that waits has `settle`. `--without` needs other nodes, and a cluster that can start without one.
  if (!settle || others.length === 0 || !driversFor(lab).cluster.startWithout) return step;
  const way = `to start the cluster without ${name} meanwhile: lab up --without ${name}. It cuts the power of ${name}, and ends corosync’s wait for all nodes (wait_for_all)`;
  return { ...step, settle: { ...settle, hint: `${settle.hint}; ${way}` } };
}

/** Compares a running guest with lab.yaml. The changes are for files that lab may write while the guest runs. */
async function wrongIdentity(readers: Readers, lab: Lab, guest: Guest, wanted: readonly GuestFile[]) {
  const { host } = readers;
  // This step runs in the guest. So `host` is the guest, and `machine` is the host that has its disk.
  const machine = readers.on(hostOfDisks(lab, guest));
  const original = filesIn(machine, guest.image.path);
  const place = { guest: guest.name, files: host, root: '', host: machine, original };
  const wantedDisks = disksOf(lab, guest);
  const [valuesAtStart = '', disks, cards, uname, files] = await Promise.all([
    driversFor(lab).hypervisor.startedWith(readers.on(guest.host), guest),
    Promise.all(wantedDisks.map(({ device }) => host.stat(`/dev/${device}`))),
    host.read(['ip', 'address', 'show']),
    host.read(['uname', '-n']),
    missingInGuest(place, wanted),
  ]);
  const changed = [...changedSince(valuesAtStart, lab, guest)].map((value) => value.join('='));
  const wrong = [
    ...(changed.length > 0 ? [`it needs a restart for ${changed.join(' ')}`] : []),
    ...cardsOf(lab, guest).flatMap(({ mac, address }) => [
      ...(cards.stdout.toLowerCase().includes(` ${mac.toLowerCase()} `) ? [] : [`no network card with the MAC ${mac}`]),
      ...(cards.stdout.includes(` ${address}/`) ? [] : [`the address ${address} is not there`]),
    ]),
    ...wantedDisks.flatMap((disk, n) => (disks[n] ? [] : [`the disk ${disk.name} (/dev/${disk.device}) is not there`])),
    ...(uname.stdout.trim() === guest.name ? [] : [`its host name is ${uname.stdout.trim()}`]),
    ...files.wrong.map((path) => `${path} differs`),
  ];
  return { wrong, changes: files.changes };
}
