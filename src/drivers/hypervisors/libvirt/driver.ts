import { addBackingFiles } from '../../../facts/backing-files.ts';
import { readAvailableMemoryMiB } from '../../../facts/machine.ts';
import { assertNoUnfinishedRestore } from '../../../facts/unfinished-restore.ts';
import { parseDomainXml } from '../../../formats/domain-facts.ts';
import { editDomainXml, addDomainOwnershipMarker } from '../../../formats/domain-xml.ts';
import type { Guest, Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { type Change, command, file, decodeText } from '../../../model/change.ts';
import { UnmanagedObjectError, NotReadyError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import { listNamesToAdopt, createUnmanagedError } from '../../../steps/ownership.ts';
import { ensurePackagesInstalled, requirePackages } from '../../../steps/packages.ts';
import { task } from '../../../steps/task.ts';
import { type DomainOperations, assertNoDomainConflict } from '../domains.ts';
import { buildHardwareUpdate, findReplacedDisk, serializeGuestHardware } from '../hardware.ts';
import { type HypervisorDriver, isDomainShutOff, isDomainStopped } from '../hypervisor-driver.ts';
import { stepIds } from '../../../model/ids.ts';
import { assertLibvirtAlreadyStarted } from './socket-activation.ts';
import { libvirtClient } from './connection.ts';
import { readDhcpReservations } from './dhcp.ts';
import { advise, verbatim } from '../../../model/hint.ts';
import { vmCapabilities } from '../../../config/guest-capabilities.ts';

/** The driver methods shared by VMs and containers. Domain config files are libvirt XML. */
export const libvirtBaseDriver = {
  assertReadable: assertLibvirtAlreadyStarted,
  ensurePackages: (title, names, lab) =>
    lab.hasSharedHosts ? requirePackages(lab.host.name, names) : ensurePackagesInstalled(title, names),
  /** libvirt names the interfaces vnet0, vnet1 and so on. */
  async readNics(host) {
    const running = [...(await libvirtClient.readDefinitions(host, 'running'))];
    return new Map(running.map(([name, { interfaces }]) => [name, interfaces.flatMap(({ device }) => device ?? [])]));
  },
  async readOtherDomainsUsing(host, lab, paths) {
    const others = [...(await libvirtClient.readDefinitions(host)).values()].filter(
      ({ mark }) => mark?.lab !== lab.name,
    );
    const used = await Promise.all(others.map((domain) => addBackingFiles(host, [...domain.paths])));
    const listDomainsUsing = (path: string) => others.filter((_, n) => used[n]?.includes(path));
    return new Map(paths.map((path) => [path, listDomainsUsing(path).map(({ name }) => name)]));
  },
  readRunningHardware: async (host, { name }) =>
    (await libvirtClient.readDefinitions(host, 'running')).get(name)?.mark?.given,
  guestCapabilities: vmCapabilities,
  sparseOptions: ['--reflink=auto', '--sparse=always'],
  editDomain: (text, hardware, { file }) => editDomainXml(text, hardware, file),

  async isOff({ on }, lab, guest) {
    const { name, disk } = guest;
    const host = on(guest.host);
    const [states, definitions] = await Promise.all([
      libvirtClient.readStates(host),
      libvirtClient.readDefinitions(host),
    ]);
    // Every domain whose XML mentions the disk must be off and must use it directly. Otherwise it is writing to an
    // overlay, which is only valid while the backing disk is unchanged.
    const isUnused = [...definitions]
      .filter(([, { paths }]) => paths.has(disk))
      .every(([other, { disks }]) => states.get(other) === 'shut off' && disks.some(({ path }) => path === disk));
    return isDomainShutOff(states.get(name)) && isUnused && !findReplacedDisk(lab, guest, definitions.get(name));
  },

  planDomainRemoval: planLibvirtDomainRemoval,
} satisfies Partial<HypervisorDriver>;

/** Defines a guest in libvirt, or updates its definition. */
export const ensureLibvirtDomainDefined = (lab: Lab, guest: Guest): Task =>
  task({ title: `Define ${guest.name} in libvirt` }, async ({ host }) => {
    const [changes] = await Promise.all([planDefinition(host, lab, guest), assertNoUnfinishedRestore(host, lab)]);
    return changes;
  });

export const libvirtDomainOperations: DomainOperations = {
  freeMemory: readAvailableMemoryMiB,
  argv: (verb, { name }) => libvirtClient.virshArgv(verb === 'pause' ? 'suspend' : verb, name),
  readState: async (host, { name }) => (await libvirtClient.readStates(host)).get(name),
  domainId: (host, { name }) => libvirtClient.readId(host, name),
  readOwner: async (host, { name }) => (await libvirtClient.readDefinitions(host)).get(name)?.mark?.lab,
  readReservedAddresses: readDhcpReservations,
  async assertNoConflicts(host, lab) {
    const definitions = await libvirtClient.readDefinitions(host);
    for (const { name, uuid, interfaces, disks, mark } of definitions.values()) {
      const identity = { name, uuid, macs: interfaces.map(({ mac }) => mac), disks: disks.map(({ path }) => path) };
      if (mark?.lab !== lab.name) assertNoDomainConflict(lab, identity, mark?.lab);
    }
  },
};

/**
 * Returns the changes that define a guest in libvirt. A new domain is defined from its config file. An existing
 * domain only has individual values updated, because the user may have edited the rest. An adopted domain is
 * replaced after its XML is backed up.
 */
async function planDefinition(host: HostReader, lab: Lab, guest: Guest): Promise<readonly Change[]> {
  const { name, domainFile } = guest;
  const [bytes, definitions] = await Promise.all([host.readFile(domainFile), libvirtClient.readDefinitions(host)]);
  const current = definitions.get(name);
  const text = decodeText(bytes);
  if (text === undefined) throw new NotReadyError(stepIds.domainFile(name));
  const marker = { lab: lab.name, guest: name, uuid: guest.uuid, given: serializeGuestHardware(lab, guest) };
  const log = `<log file='${lab.firstHost.consoles}/guest-${name}.log' append='on'/>`;
  const desired = addDomainOwnershipMarker(text, marker).replace(
    "<serial type='pty'/>",
    `<serial type='pty'>${log}</serial>`,
  );
  const define = (input: string) =>
    command(libvirtClient.virshArgv('define', '/dev/stdin'), { input, before: current?.xml, creates: name });
  if (current === undefined) return [define(desired)];
  if (current.mark?.lab === lab.name) {
    const { xml } = current;
    const hardware = buildHardwareUpdate(lab, guest, current, current.mark.given);
    const edited = addDomainOwnershipMarker(editDomainXml(xml, hardware, name), marker);
    const changedLines = edited.split('\n').filter((line) => !xml.includes(line));
    const why = `change ${changedLines.map((line) => line.trim()).join(' ')}`;
    if (edited === xml) return [];
    // libvirt rejects a domain with the same name but a different UUID.
    const hasNewUuid = !xml.includes(`<uuid>${guest.uuid.toLowerCase()}</uuid>`);
    const undefine = hasNewUuid && isDomainShutOff((await libvirtClient.readStates(host)).get(name));
    return [
      ...(undefine ? [command(libvirtClient.virshArgv('undefine', name))] : []),
      { ...define(edited), why, isGenerated: true },
    ];
  }
  if (!lab.adopt?.includes(name))
    throw createUnmanagedError(`domain ${name}`, current.mark?.lab, listNamesToAdopt(lab.adopt, name));
  const state = (await libvirtClient.readStates(host)).get(name);
  // The `adopt` chapter shuts down running domains. A saved domain's memory may hold unwritten filesystem data.
  if (isDomainStopped(state) && !isDomainShutOff(state))
    throw new UnmanagedObjectError(
      `cannot adopt domain ${name} while its state is "${state ?? 'saved'}"`,
      advise(
        'to resume the domain, run: ',
        verbatim(`virsh -c ${libvirtClient.uri} ${state === 'saved' ? `start ${name}` : 'restore FILE'}`),
      ),
    );
  const backupPath = getHostPaths(lab).adoptedDomain(guest);
  const otherDisks = current.disks.filter(({ path }) => !desired.includes(`'${path}'`)).map(({ path }) => path);
  const omittedDisks = otherDisks.length > 0 ? `; the new definition omits these disks: ${otherDisks.join(', ')}` : '';
  const destroys = `the definition of domain ${name} (backup: ${backupPath})${omittedDisks}`;
  return [
    file(backupPath, 0o600, current.xml),
    // Undefine the adopted domain first, because libvirt rejects a domain with the same name but a different UUID.
    command(libvirtClient.virshArgv('undefine', name), { destroys }),
    define(desired),
  ];
}

/** Returns the changes that power off a domain and remove it along with its console log. */
function planUndefine(name: string, xml: string, state: string | undefined): readonly Change[] {
  const log = /<log file='([^']+)'/.exec(xml)?.[1];
  // Without these options, libvirt refuses if the domain has saved memory, snapshots or UEFI variables.
  const options = ['--managed-save', '--snapshots-metadata', '--nvram'];
  return [
    ...(isDomainStopped(state)
      ? []
      : [command(libvirtClient.virshArgv('destroy', name), { destroys: `the running state of ${name}` })]),
    // libvirt rotates a full console log to LOG.0 and keeps up to three old logs.
    ...(log === undefined ? [] : [command(['rm', '-f', log, ...[0, 1, 2].map((n) => `${log}.${n}`)])]),
    command(libvirtClient.virshArgv('undefine', name, ...options), { destroys: `domain ${name}` }),
  ];
}

/** Returns the changes that remove a lab's domains, or `only` one, and restore any that were adopted. */
async function planLibvirtDomainRemoval(
  host: HostReader,
  lab: Lab,
  only?: Pick<Guest, 'name'>,
): Promise<readonly Change[]> {
  const backupPaths = (only ? [only] : [...lab.guests, ...lab.leaving]).map(getHostPaths(lab).adoptedDomain);
  const [definitions, states, ...backups] = await Promise.all([
    libvirtClient.readDefinitions(host),
    libvirtClient.readStates(host),
    ...backupPaths.map((path) => host.readFile(path)),
  ]);
  const removed = [...definitions].filter(
    ([name, { mark }]) => mark?.lab === lab.name && (!only || name === only.name),
  );
  const remaining = new Set([...states.keys()].filter((name) => !removed.some(([other]) => other === name)));
  // Only restore an adopted domain if its name is still free.
  const restorable = backupPaths.filter(
    (_, n) => backups[n] && !remaining.has(parseDomainXml(decodeText(backups[n])).name),
  );
  const why = (path: string) => `restore the adopted domain's original definition from ${path}`;
  return [
    ...removed.flatMap(([name, { xml }]) => planUndefine(name, xml, states.get(name))),
    ...restorable.map((path) => command(libvirtClient.virshArgv('define', path), { why: why(path) })),
  ];
}
