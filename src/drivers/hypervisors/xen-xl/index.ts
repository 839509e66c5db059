import { type Guest, type Image, isDevicePath, type Lab } from '../../../config/lab.ts';
import { formatFixHint } from '../../checks/check.ts';
import { readUnitState } from '../../../facts/unit-state.ts';
import type { DiskSpec } from '../../../formats/disk-spec.ts';
import { renderVifSpec } from '../../../formats/vif-spec.ts';
import { command, type CommandChange, noticeChange } from '../../../model/change.ts';
import { UnmanagedObjectError, RefusedError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import { planManagedFileRemoval } from '../../../steps/managed-file.ts';
import { requirePackages } from '../../../steps/packages.ts';
import { task } from '../../../steps/task.ts';
import { planUnitFile, getUnitFilePath, unitReloadWaitPolicy } from '../../../steps/unit-file.ts';
import { listBootFilePaths } from '../boot-files.ts';
import { xenGuestKernelCmdline } from '../../systems/system-driver.ts';
import { listCommonHostPackages } from '../host-packages.ts';
import { type HypervisorDriver, isDomainAlive, savedToFileState } from '../hypervisor-driver.ts';
import { ensureDom0Ready, xenHostDefaults } from '../xen/dom0.ts';
import { readUnmanagedXenDomains } from '../xen/unmanaged-domains.ts';
import { type XenToolstack, createXenBaseDriver } from '../xen/toolstack.ts';
import { ensurePrivateBridge, planFormerPrivateBridgeRemoval, planPrivateBridgeRemoval } from './bridge.ts';
import { createOutsideUnitCause, createXendomainsSavedCause, listXlChecks } from './checks.ts';
import { findUnitNameClashes, getXlGuestUnitName, renderXlGuestUnit, xendomainsSavePath } from './guest-unit.ts';
import { assertSupportedXlConf, readDom0SpareMemoryMiB } from './xl-conf.ts';
import { readXlDomains, readXlDomainTable } from './xl-list.ts';
import { advise } from '../../../model/hint.ts';
import { vmCapabilities } from '../../../config/guest-capabilities.ts';

/**
 * Renders an xl disk specification. xl rejects xm's `w!`, and its default backend rejects a block device that
 * another domain is using. QEMU (qdisk) can share a disk between domains and serve a file without a loop device
 * (xl-disk-configuration(5)).
 */
function renderXlDisk({ path, device, shared }: DiskSpec): string {
  const backend = isDevicePath(path) && !shared ? 'phy' : 'qdisk';
  return `format=raw,vdev=${device},access=rw,backendtype=${backend},target=${path}`;
}

/** Sets the script and backend explicitly, because the dom0's xl.conf may have different defaults. */
const renderXlVif: XenToolstack['vif'] = (nic) => `${renderVifSpec(nic)},script=vif-bridge,backend=0`;

const xlToolstack: XenToolstack = {
  program: 'xl',
  start: (guest) => ['systemctl', 'start', getXlGuestUnitName(guest)],
  startLogArgv: (guest) => ['journalctl', '-u', getXlGuestUnitName(guest), '-n', '12', '-o', 'cat', '--no-pager'],
  spareMemory: readDom0SpareMemoryMiB,
  readTable: readXlDomainTable,
  domains: readXlDomains,
  isSaved: async (host, guest) => (await host.stat(xendomainsSavePath(guest))) !== undefined,
  // `tsc_mode = "native"` lets a guest read the CPU's timestamp counter directly. Otherwise Xen may trap every
  // read, which adds an eighth to the boot time.
  bootLines: async (host, image) => `${await renderKernelLines(host, image)}\ntsc_mode = "native"`,
  disk: renderXlDisk,
  vif: renderXlVif,
};

const createBridgeDomainReader = (host: HostReader, lab: Lab) => async (bridge: string) => {
  const others = await readUnmanagedXenDomains(host, lab, readXlDomains);
  return others.filter(({ interfaces }) => interfaces.some((nic) => nic.bridge === bridge)).map(({ name }) => name);
};

const baseDriver = createXenBaseDriver(xlToolstack);

/** The QEMU that serves the disks. Only Debian packages it separately; elsewhere it is bundled with Xen. */
const xenQemuPackage = {
  name: 'qemu-system-xen',
  otherDistros: ['/usr/libexec/xen-qemu-system-i386', 'xen-runtime', 'qemu-x86', ''],
} as const;
const bundledQemuPaths = ['/usr/local/lib/xen', '/usr/lib/xen', '/usr/libexec/xen'].map(
  (directory) => `${directory}/bin/qemu-system-i386`,
);

/** The driver for Xen's modern toolstack. Each guest runs in a systemd unit (guest-unit.ts). */
export const xenXlDriver: HypervisorDriver = {
  ...baseDriver,
  host: () => ({
    ...xenHostDefaults,
    runDirectory: '/run',
    sshKeyType: 'ed25519',
    addressOnBridge: true,
    hasPrivateBridges: true,
  }),
  sandbox: 'vm',
  ensureHostReady: () => ensureDom0Ready(assertSupportedDom0),
  packages: (lab) => [
    ...listCommonHostPackages(lab),
    'procps',
    // For the guests' units and the fence daemon.
    'python3',
    ...(lab.guests.some(({ disk }) => isDevicePath(disk)) ? ['qemu-utils'] : []),
  ],
  // A sandbox dom0's image already includes all packages.
  ensurePackages: (_, names, lab) =>
    task(requirePackages(lab.host.name, names), async (readers) => {
      const { host } = readers;
      // `requirePackages` reads this file first. Prefetching it saves a round trip.
      const [, ...qemus] = await Promise.all([
        host.readFile('/etc/os-release'),
        ...bundledQemuPaths.map((path) => host.stat(path)),
      ]);
      return requirePackages(lab.host.name, qemus.some(Boolean) ? names : [...names, xenQemuPackage]).plan(readers);
    }),
  findBuildErrors: findUnitNameClashes,
  checks: (lab) => listXlChecks(lab, baseDriver),
  ensureBridge: ensurePrivateBridge,
  planBridgeRemoval: (host, lab) => planPrivateBridgeRemoval(host, lab, createBridgeDomainReader(host, lab)),
  planFormerBridgeRemoval: (host, lab) =>
    planFormerPrivateBridgeRemoval(host, lab, createBridgeDomainReader(host, lab)),
  guestCapabilities: vmCapabilities,
  sparseOptions: ['--reflink=auto', '--sparse=always'],
  bootFiles: listBootFilePaths,

  async readRunningHardware(host, { name }) {
    const domain = (await readXlDomains(host)).find((candidate) => candidate.name === name);
    if (domain?.memoryMiB === undefined) return undefined;
    const { memoryMiB, vcpus = 1, interfaces, devices } = domain;
    // Same format as `serializeGuestHardware` (hardware.ts).
    const bridges = `bridges=${interfaces.map(({ bridge }) => bridge).join(',')}`;
    const disks = devices.map(({ device, path }) => `${device}=${path}`);
    return [`memory=${memoryMiB}M`, `vcpus=${vcpus}`, bridges, ...disks].join(' ');
  },

  async planDomainRemoval(host, lab, only) {
    const changes = await baseDriver.planDomainRemoval(host, lab, only);
    // `lab destroy` removes all the lab's units later (steps/managed-services.ts).
    if (!only) return changes;
    const unit = getXlGuestUnitName(only);
    const removed = await planManagedFileRemoval(host, lab.name, getUnitFilePath(unit));
    if (removed.length === 0) return changes;
    return [...changes, command(['systemctl', 'stop', unit]), ...removed, command(['systemctl', 'daemon-reload'])];
  },
};

/**
 * Renders the domain config lines that locate the kernel. Guests boot lab's host-side copy, because pygrub would
 * parse the guest's disk as root. Images installed without such a copy still need pygrub.
 */
async function renderKernelLines(host: HostReader, image: Image): Promise<string> {
  const [[, kernel], [, initrd]] = listBootFilePaths(image);
  const [installed, copy] = await Promise.all([host.stat(image.path), host.stat(kernel)]);
  if (image.install.by !== 'debian' || (installed?.allocated && !copy)) return 'bootloader = "pygrub"';
  return `kernel = "${kernel}"\nramdisk = "${initrd}"\nextra = "${xenGuestKernelCmdline}"`;
}

/** @throws RefusedError if lab cannot run guests on this dom0 */
async function assertSupportedDom0(host: HostReader): Promise<void> {
  const [systemd, info] = await Promise.all([
    host.read(['systemctl', 'is-system-running']),
    host.read(['xl', 'info']),
    assertSupportedXlConf(host),
  ]);
  const hint = 'use another host, or run lab inside a VM on this one';
  if (systemd.code === 127 || systemd.stdout.trim() === 'offline')
    throw new RefusedError(
      `${host.name} is not running systemd, which is required to run the guests and the fence daemon`,
      `${hint}; if this is a RHEL 5 dom0, set toolstack to "xm" in lab.yaml`,
    );
  // `xen-3.0-x86_64` indicates support for paravirtualised guests.
  const capabilities = /^xen_caps\s*:(.*)/m.exec(info.stdout)?.[1];
  if (capabilities?.includes('xen-3.0-x86_64') === false)
    throw new RefusedError(`Xen on ${host.name} does not support x86_64 PV guests, which lab requires`, hint);
}

/**
 * Writes a guest's systemd unit and checks that the guest is safe to boot next. The step fails with
 * UnmanagedObjectError if another domain conflicts with the guest, or if xendomains has saved it.
 */
export function ensureXlGuestUnit(lab: Lab, guest: Guest, create: CommandChange): Task {
  const unit = getXlGuestUnitName(guest);
  return task(
    { title: `Write the systemd unit for ${guest.name}`, waitPolicy: unitReloadWaitPolicy(unit) },
    async (readers) => {
      const { host } = readers;
      const [changes, state, { active, isOff }] = await Promise.all([
        planUnitFile(readers, lab, { unit, text: renderXlGuestUnit(lab, guest, create) }),
        baseDriver.readState(host, guest),
        readUnitState(host, unit),
        baseDriver.assertNoConflicts(host, lab),
      ]);
      const saved = createXendomainsSavedCause(guest);
      if (state === savedToFileState) throw new UnmanagedObjectError(saved.message, formatFixHint(saved.fix));
      // A process has outlived the domain. `systemctl start` would do nothing.
      if (!isDomainAlive(state) && active === 'active') return [...changes, command(['systemctl', 'stop', unit])];
      const { message, fix } = createOutsideUnitCause(guest);
      const wasStartedManually = isDomainAlive(state) && isOff && !lab.adopt?.includes(guest.name);
      return wasStartedManually ? [...changes, noticeChange(advise(`${message}; `, formatFixHint(fix)))] : changes;
    },
  );
}
