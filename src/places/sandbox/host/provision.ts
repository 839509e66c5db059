import { type Lab, type LabHost, hostLinkNicPrefix } from '../../../config/lab.ts';
import { type Change, command, placeholderChange, file, noticeChange, wait } from '../../../model/change.ts';
import { NotReadyError } from '../../../model/errors.ts';
import { type Argv, formatHostName } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { task } from '../../../steps/task.ts';
import runDetachedScript from './run-detached.sh';
import createSshKeyScript from './create-ssh-key.sh';
import type { SandboxHost, SandboxPaths } from './paths.ts';
import { removeSandboxDirCommand, withTunDeviceArgv } from '../namespaces.ts';
import { resolveBlockedRoutes, resolveAllowedRoutes, planRouteChanges, readSandboxRoutes } from './routes.ts';
import runSlirp4netnsScript from './run-slirp4netns.sh';
import { getSandboxNsenterArgs, readSandboxInitPid } from './start.ts';
import { diagnoseWith } from '../../../steps/diagnostics.ts';

interface ImageCopyOptions {
  /** The source image directories. Empty for containers. */
  readonly from: readonly string[];
  /** Returns additional changes to apply to the copy while it is still in `staging`. */
  readonly planExtraChanges: (staging: string) => readonly Change[];
  /** The changes to apply after the last copy. */
  readonly finalChanges: readonly Change[];
}

/** Copies the guest images into the sandbox hosts' directories. */
export function ensureDiskImagesCopied(
  title: string,
  sandboxHosts: readonly SandboxPaths[],
  { from, planExtraChanges, finalChanges }: ImageCopyOptions,
): Task {
  const removeStaging = ({ machine, images }: SandboxPaths) => removeSandboxDirCommand(machine, `${images}.new`);
  const owners = sandboxHosts.filter(
    ({ images }, n) => sandboxHosts.findIndex((sandboxHost) => sandboxHost.images === images) === n,
  );
  // Copy to the first host last, because its image directory signals that all copies are complete (steps.ts).
  const ordered = owners.toReversed();
  return task({ title, cleanUp: owners.map(removeStaging) }, async ({ host: local }) => {
    const found = await Promise.all(ordered.map(({ images }) => local.stat(images)));
    const planCopy = (sandboxHost: SandboxPaths) => {
      const staging = `${sandboxHost.images}.new`;
      return [
        removeStaging(sandboxHost),
        ...(from.length === 0 ? [command(['install', '-d', '-m', '00755', staging])] : []),
        ...from.map((path) => command(['cp', '-aT', '--reflink=auto', '--sparse=always', path, staging])),
        ...planExtraChanges(staging),
        command(['mv', '-T', staging, sandboxHost.images]),
      ];
    };
    const missing = ordered.filter((_, n) => found[n] === undefined);
    return missing.length === 0 ? [] : [...missing.flatMap(planCopy), ...finalChanges];
  });
}

const cacheDependencyNote = ({ cache }: SandboxPaths) =>
  noticeChange(`do not delete ${cache} while this lab exists: labs created by older releases depend on that directory`);

/**
 * Creates the sandbox hosts' directories and the symlinks that pin their root filesystems. A multi-host lab also
 * has a shared hosts file and one SSH key, which serves as both login key and host key.
 *
 * The third parameter holds paths in `systems`: `host` is the sandbox hosts' root filesystem, and `layers` are the
 * containers' root filesystems.
 */
export function ensureSandboxDirectories(
  title: string,
  sandboxHosts: readonly [SandboxPaths, ...SandboxPaths[]],
  { host, layers }: { readonly host: string; readonly layers: readonly string[] },
  hosts: readonly LabHost[],
): Task {
  const names = [
    '127.0.0.1 localhost',
    ...hosts.flatMap(({ name, address }) => (address === undefined ? [] : `${address} ${name}`)),
    '',
  ].join('\n');
  const planSharedFiles = ({ ssh, names: path }: SandboxPaths) => [
    file(path, 0o644, names),
    command(sh(createSshKeyScript, ssh), { why: `generate an SSH key in ${ssh}` }),
  ];
  const [first] = sandboxHosts;
  return task({ title }, async ({ host: local }) => {
    // Leave working symlinks alone, because a sandbox host must keep its root filesystems.
    const planLinks = async (sandboxHost: SandboxPaths) => {
      const [system, layer] = await Promise.all([
        local.stat(`${sandboxHost.host}/root`),
        local.stat(`${sandboxHost.layers}/0`),
      ]);
      return [
        ...(system ? [] : [command(['ln', '-sfn', host, sandboxHost.host])]),
        // Create link 0 last, because it signals that all layers are present.
        ...(layer
          ? []
          : layers.map((target, n) => command(['ln', '-sfn', target, `${sandboxHost.layers}/${n}`])).reverse()),
      ];
    };
    const [systems, directories, links] = await Promise.all([
      local.stat(first.systems),
      Promise.all(sandboxHosts.map(({ changes }) => local.stat(changes))),
      Promise.all(sandboxHosts.map(planLinks)),
    ]);
    if (!directories.includes(undefined) && links.flat().length === 0)
      return systems ? [] : [cacheDependencyNote(first)];
    return [
      // A five-digit mode also clears a setgid bit inherited from a shared directory, whose group is not mapped.
      ...sandboxHosts.map(({ state, layers }) => command(['install', '-d', '-m', '00700', state, layers])),
      ...links.flat(),
      // These files are shared, so create them once, and only for a multi-host lab.
      ...(sandboxHosts.length > 1 ? planSharedFiles(first) : []),
      // Create these last, because `readSandboxHostCount` uses them to detect that the sandbox exists.
      ...sandboxHosts.map(({ changes }) => command(['install', '-d', '-m', '0755', changes])),
    ];
  });
}

/**
 * Connects the sandbox to the machine's network without changing the machine's firewall or routes. slirp4netns(1)
 * runs outside the sandbox so that it can use the machine's DNS servers and cannot be hijacked from inside.
 *
 * The routes that block access to the machine and to private addresses (routes.ts) are added before the sandbox
 * goes online.
 */
export function ensureSandboxNetwork(sandboxHost: SandboxHost, lab: Lab): Task {
  const waitPolicy = { timeoutMs: 30_000, diagnose: diagnoseWith(['tail', sandboxHost.networkLog]) };
  const expectedChanges = [
    placeholderChange(
      'add sandbox routes that prevent guests from reaching the underlying machine and private networks',
    ),
    placeholderChange('start slirp4netns to provide outbound networking'),
  ];
  return task({ title: 'Connect the sandbox to the network', waitPolicy, expectedChanges }, async (readers) => {
    const { initPid, exists, ip } = await readNic(readers, sandboxHost, 'tap0');
    const [found, desired] = await Promise.all([
      readSandboxRoutes(readers.on(sandboxHost.name)),
      resolveBlockedRoutes(readers.host, lab),
    ]);
    const machineName = formatHostName(sandboxHost.machine.name);
    const why = `block guest access to ${machineName} and to networks not allowed in lab.yaml`;
    const routeChanges = planRouteChanges(ip, found.blocked, desired, why);
    if (exists) return found.hasDefault ? routeChanges : [...routeChanges, wait('the sandbox has no default route')];
    const program: Argv = ['slirp4netns', '--configure', '--mtu=65520', '--disable-host-loopback', '--netns-type=path'];
    const unit = [`${sandboxHost.unit}-network`, `lab sandbox network in ${sandboxHost.state}`];
    const inUnit = sh(
      runDetachedScript,
      sandboxHost.networkLog,
      ...unit,
      ...sh(runSlirp4netnsScript, initPid, ...withTunDeviceArgv(sandboxHost.machine, program)),
    );
    return [...routeChanges, command(['setsid', '--fork', ...inUnit], { why: program.join(' ') })];
  });
}

/**
 * Allows outbound traffic to the guests' DNS servers, mirror and proxy. Must run after `ensureSandboxNetwork`,
 * which creates the NIC that the routes use.
 */
export function ensureEgressRoutes(sandboxHost: SandboxHost, lab: Lab): Task {
  const expectedChanges = [placeholderChange("add sandbox routes to the guests' DNS servers, mirror and proxy")];
  return task({ title: 'Allow outbound DNS, mirror and proxy traffic', expectedChanges }, async (readers) => {
    const { ip } = await readNic(readers, sandboxHost, 'tap0');
    const { allowed } = await readSandboxRoutes(readers.on(sandboxHost.name));
    const desired = await resolveAllowedRoutes(readers.host, lab, allowed);
    return planRouteChanges(ip, allowed, desired, "add routes to the guests' DNS servers, mirror and proxy");
  });
}

/**
 * Connects another sandbox host to the first with a veth pair. When one host exits, the other end can linger for
 * minutes while the kernel closes the dead host's connections, so an orphaned end is removed first.
 */
export function ensureSandboxHostsLinked(title: string, first: SandboxHost, other: SandboxHost): Task {
  const expectedChanges = [placeholderChange(`add a veth pair between ${first.name} and ${other.name}`)];
  return task({ title, expectedChanges }, async (readers) => {
    const readLink = (from: SandboxHost, to: SandboxHost) => readNic(readers, from, `${hostLinkNicPrefix}${to.name}`);
    const [firstEnd, otherEnd] = await Promise.all([readLink(first, other), readLink(other, first)]);
    if (firstEnd.exists && otherEnd.exists) return [];
    return [
      ...[firstEnd, otherEnd]
        .filter(({ exists }) => exists)
        .map(({ ip, nic }) => command([...ip, 'link', 'delete', nic])),
      command([
        ...firstEnd.ip,
        'link',
        'add',
        firstEnd.nic,
        'type',
        'veth',
        'peer',
        'name',
        otherEnd.nic,
        'netns',
        otherEnd.initPid,
      ]),
    ];
  });
}

/** Reads whether a NIC exists on a sandbox host. `ip` is the prefix for running ip(8) in its network namespace. */
async function readNic(readers: HostReaders, sandboxHost: SandboxHost, nic: string) {
  const initPid = await readSandboxInitPid(readers.host, sandboxHost);
  if (initPid === undefined) throw new NotReadyError('sandbox.run');
  const exists = (await readers.on(sandboxHost.name).stat(`/sys/class/net/${nic}`)) !== undefined;
  const ip: Argv = ['nsenter', ...getSandboxNsenterArgs(sandboxHost.machine, initPid), '--net', 'ip'];
  return { initPid: String(initPid), nic, exists, ip };
}
