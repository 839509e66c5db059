import { listLabImages } from '../../../config/lab.ts';
import type { LabConfig } from '../../../config/schema/index.ts';
import { bridgeCheck } from '../../checks/bridge.ts';
import type { DiskSpec } from '../../../formats/disk-spec.ts';
import { renderVifSpec } from '../../../formats/vif-spec.ts';
import { command } from '../../../model/change.ts';
import { requireRpmPackages } from '../../rpms.ts';
import { guestsRunningCheck } from '../guest-checks.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { dom0ReachableCheck, ensureDom0Ready, xenHostDefaults } from '../xen/dom0.ts';
import { createXenBaseDriver } from '../xen/toolstack.ts';
import { readInstallerDomain } from './install.ts';
import { readXendSpareMemoryMiB } from './xend-config.ts';
import { readXmDomains, readXmDomainTable } from './xm-list.ts';
import { diagnoseWith } from '../../../steps/diagnostics.ts';
import { vmCapabilities } from '../../../config/guest-capabilities.ts';

/** Renders an xm disk specification. `w!` allows multiple writers (the cookbook, Creating virtual machines 5). */
const renderXmDisk = ({ path, device, shared }: DiskSpec) => `tap:aio:${path},${device},${shared ? 'w!' : 'w'}`;

const baseDriver = createXenBaseDriver({
  program: 'xm',
  start: ({ domainFile }) => ['xm', 'create', domainFile],
  spareMemory: readXendSpareMemoryMiB,
  readTable: readXmDomainTable,
  domains: readXmDomains,
  bootLines: async () => 'bootloader = "/usr/bin/pygrub"',
  disk: renderXmDisk,
  vif: renderVifSpec,
  diskNotes: [
    "Note the 'w!' flags on the quorum.dsk and shared.dsk.  This means",
    'that multiple domains can now write to this disk.  They are effectively',
    'shared storage between the Xen domains.',
  ],
});

/** Finds the first lab.yaml key that departs from the cookbook's disk layout. */
function findUnsupportedDiskKey({ disks, guests }: LabConfig) {
  const device = Object.keys(disks).find((name) => disks[name]?.device !== undefined);
  if (device !== undefined) return ['disks', device, 'device'];
  for (const [name, { disk, disks: guestDisks }] of Object.entries(guests)) {
    if (disk) return ['guests', name, 'disk'];
    if (Object.keys(guestDisks).length > 0) return ['guests', name, 'disks'];
  }
  return undefined;
}

/** The driver for the cookbook's toolstack: xend, with domain config files written in Python. */
export const xenXmDriver: HypervisorDriver = {
  ...baseDriver,
  // RHEL 5 has no /run, and its OpenSSH does not support ed25519. xend's network-bridge script creates xenbr0 and
  // leaves the host's address on eth0.
  host: () => ({
    ...xenHostDefaults,
    bridge: 'xenbr0',
    runDirectory: '/var/run',
    sshKeyType: 'rsa',
    addressOnBridge: false,
    lacksSystemd: true,
  }),
  findUnsupported(config) {
    const path = findUnsupportedDiskKey(config);
    return (
      baseDriver.findUnsupported(config) ??
      (path && { path, reason: 'the xm toolstack does not support this disk setting' })
    );
  },
  ensureHostReady: () => ensureDom0Ready(),
  packages: (lab) => [
    'xen',
    'attr',
    'e2fsprogs',
    'iproute',
    'iputils',
    'openssh-clients',
    'util-linux',
    ...(lab.image.install.by === 'virtInstall' ? ['python-virtinst'] : []),
    ...(listLabImages(lab).some(({ install }) => install.by === 'copy') ? ['curl'] : []),
  ],
  ensurePackages: requireRpmPackages,
  checks: (lab) => [dom0ReachableCheck(lab), bridgeCheck(lab), guestsRunningCheck(lab, baseDriver)],
  async readRunningHardware(host, { name }) {
    const size = (await readXmDomainTable(host)).find((row) => row.name === name);
    // Same format as `serializeGuestHardware` (hardware.ts). `xm list` does not report NICs or disks.
    return size && `memory=${size.memoryMiB}M vcpus=${size.vcpus}`;
  },
  // cp(1) on RHEL 5 has no --reflink.
  guestCapabilities: vmCapabilities,
  sparseOptions: ['--sparse=always'],

  /** Also stops this lab's installer if it is running. */
  async planDomainRemoval(host, lab, only) {
    const [changes, installer] = await Promise.all([
      baseDriver.planDomainRemoval(host, lab, only),
      readInstallerDomain(host),
    ]);
    if (only || installer?.uuid !== lab.image.uuid) return changes;
    return [...changes, command(['xm', 'destroy', installer.name], { destroys: 'the installation in progress' })];
  },
  // `xm destroy` fails if the installer has already exited.
  removalWaitPolicy: { timeoutMs: 30_000, diagnose: diagnoseWith(['xm', 'list']) },
};
