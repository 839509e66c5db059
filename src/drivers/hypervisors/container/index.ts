import { command, file } from '../../../model/change.ts';
import { sh } from '../../../model/sh.ts';
import { ensurePackagesInstalled } from '../../../steps/packages.ts';
import { getPathInImageDirectory } from '../../../config/resolve-lab.ts';
import { task } from '../../../steps/task.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { requireSupportedHostCpu, createKvmDriver } from '../kvm/index.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import { libvirtDomainOperations } from '../libvirt/driver.ts';
import openConsole from './console.sh';
import pauseScript from './pause.sh';
import resumeScript from './resume.sh';
import { createContainerDisk } from './files.ts';
import { findUnsupportedByContainers } from './unsupported.ts';
import { readCgroupLimitsWarning } from './limits.ts';
import { planContainerMounts } from './mounts.ts';
import { createContainerSnapshotter } from './snapshots.ts';
import {
  haltFirmwareFile,
  containerNamespaceFlags,
  listContainerRuntimeFiles,
  getContainerUnitName,
} from './programs.ts';
import { hasContainerOomKill, readContainerBootReport, isContainerFrozen } from './boot-report.ts';
import { getContainerDirectory, getSharedRootfs } from './rootfs.ts';

/** Shuts down the container run by unit $1. This signal makes its systemd start poweroff.target (systemd(1)). */
const shutdownScript =
  'leader=$(pgrep -P "$(systemctl show --property MainPID --value "$1")") && kill -s RTMIN+4 "$leader"';

const baseDriver = createKvmDriver({
  ...libvirtDomainOperations,
  bootReport: readContainerBootReport,
  argv(verb, guest) {
    const unit = getContainerUnitName(guest.name);
    if (verb === 'pause') return sh(pauseScript, guest.name, unit);
    if (verb === 'resume') return sh(resumeScript, guest.name, unit);
    if (verb === 'shutdown') return sh(shutdownScript, unit);
    if (verb === 'console') return sh(openConsole, unit, ...containerNamespaceFlags);
    return libvirtDomainOperations.argv(verb, guest);
  },
  async readState(host, guest) {
    // Both reads share a round trip. The second may fail while a stopped container's cgroup is being removed.
    const reads = [libvirtDomainOperations.readState(host, guest), isContainerFrozen(host, guest.name)] as const;
    await Promise.allSettled(reads);
    const [state, isFrozen] = reads;
    return (await state) === 'running' && (await isFrozen) ? 'paused' : state;
  },
});

/**
 * Renders a container's libvirt domain (programs.ts explains why it has one). Its QEMU runs no OS and uses no CPU
 * time. Removing the cpu-unavailable-features capability speeds up startup (kvm/emulation.ts), and `pit=off`
 * removes a timer that would keep waking QEMU. The domain is always x86_64, because QEMU can emulate its single
 * instruction on any host.
 */
const renderPlaceholderDomain = (uuid: string) => `<domain type='qemu'>
  <name>Default</name>
  <uuid>${uuid}</uuid>
  <memory unit='MiB'>256</memory>
  <vcpu>1</vcpu>
  <os>
    <type arch='x86_64' machine='pc'>hvm</type>
    <loader type='rom'>${haltFirmwareFile.path}</loader>
  </os>
  <devices>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
  <qemu:capabilities xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
    <qemu:del capability='cpu-unavailable-features'/>
  </qemu:capabilities>
  <qemu:commandline xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
    <qemu:arg value='-machine'/>
    <qemu:arg value='pit=off'/>
  </qemu:commandline>
</domain>
`;

/** Makes libvirt probe QEMU in the background, which saves a second on the first `virsh define`. */
const probeQemuCommand = command([
  'systemd-run',
  '--quiet',
  '--collect',
  ...libvirtClient.virshArgv('domcapabilities'),
]);

/** The driver for guests that share the host's kernel. They boot within a second, even without KVM. */
export const containerDriver: HypervisorDriver = {
  ...baseDriver,
  // Times are in milliseconds. corosync's default token is enough, as containers do not stall like emulated guests.
  host: (spec) => ({
    ...baseDriver.host(spec),
    token: 3000,
    perFurtherNode: 200,
  }),
  guestCapabilities: { noun: 'container', hasOwnKernel: false, hasDisks: false, mayStall: false },
  ensureHostReady: requireSupportedHostCpu(undefined),
  findUnsupported: findUnsupportedByContainers,
  // Installs the packages and the container runtime files (programs.ts).
  ensurePackages: (title, names, lab) =>
    task({ title }, async (readers) => {
      const files = [...listContainerRuntimeFiles(lab), haltFirmwareFile];
      const [packageChanges, limitsWarning, ...found] = await Promise.all([
        ensurePackagesInstalled(title, names).plan(readers),
        readCgroupLimitsWarning(readers.host),
        ...files.map(({ path }) => readers.host.readFile(path)),
      ]);
      const writes = files.flatMap(({ path, mode, bytes }, n) => {
        const before = found[n];
        if (before && Buffer.compare(bytes, before) === 0) return [];
        // The firmware is written only once per host, so attaching the limits warning to it shows the warning once.
        const notice = path === haltFirmwareFile.path ? limitsWarning : undefined;
        // If this file is missing, no container can be running on the host.
        return { ...file(path, mode, bytes, before), isStaged: !before, isGenerated: true as const, notice };
      });
      return [...(found.includes(undefined) ? [probeQemuCommand] : []), ...packageChanges, ...writes];
    }),
  modules: [],
  bootFiles: undefined,
  hasOomKill: hasContainerOomKill,
  getGuestDisk: (guest) => createContainerDisk(getContainerDirectory(guest), getSharedRootfs(guest.image).directory),
  planMounts: planContainerMounts,
  defaultDomainFile: async (_, { image }) => renderPlaceholderDomain(image.uuid),
  // These KVM features do not apply to containers.
  accelerator: undefined,
  migrate: undefined,
  snapshots: createContainerSnapshotter,
  checks: (lab) => baseDriver.checks(lab).filter(({ layer }) => layer !== 'kvm'),
  // Also removes the containers' directories.
  async planDomainRemoval(host, lab, only) {
    const guests = only ? [only] : [...lab.guests, ...lab.leaving];
    const directories = guests.map(({ name }) => getPathInImageDirectory(lab.image.path, name));
    const [changes, ...found] = await Promise.all([
      baseDriver.planDomainRemoval(host, lab, only),
      ...directories.map((path) => host.stat(path)),
    ]);
    const existing = directories.filter((_, n) => found[n]);
    // A container that was powered off leaves its unit in the failed state. This pattern matches no unloaded unit.
    const units = guests.filter((_, n) => found[n]).map(({ name }) => `${getContainerUnitName(name)}*`);
    return [
      ...changes,
      ...units.map((pattern) => command(['systemctl', 'reset-failed', pattern])),
      ...existing.map((path) => command(['rm', '-rf', '--one-file-system', path])),
    ];
  },
};
