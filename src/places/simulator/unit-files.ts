import type { FileTree } from './file-tree.ts';
import type { SimulatedMachine } from './world.ts';

export function stripServiceSuffix(text: string): string {
  return text.replace(/\.service$/, '');
}

export interface UnitDefinition {
  /** The Debian package that ships this unit. */
  readonly package: string;
  readonly description: string;
  /** Installing the package enables the unit. */
  readonly enabled?: true;
  /** These units start before this one. If one of them stops, this one stops too. */
  readonly requires?: readonly string[];
  /** When one of these units starts, it also starts this one, if this one is enabled (RequiredBy= in [Install]). */
  readonly requiredBy?: readonly string[];
  /** The units in `requiredBy` that start after this one and fail if it fails. */
  readonly before?: readonly string[];
  /** If that unit stops, this one stops too. */
  readonly partOf?: string;
  /** Users cannot start or stop the unit (RefuseManualStart, RefuseManualStop). */
  readonly refusesManualControl?: true;
}

/** The simulated units, as shipped in Debian 12. */
export const packagedUnits: Readonly<Record<string, UnitDefinition>> = {
  fence_virtd: { package: 'fence-virtd', description: 'Fence-Virt system host daemon' },
  libvirtd: { package: 'libvirt-daemon-system', description: 'Virtualization daemon', enabled: true },
  xendomains: { package: 'xen-utils-common', description: 'LSB: Start/stop secondary xen domains', enabled: true },
  ssh: { package: 'openssh-server', description: 'OpenBSD Secure Shell server', enabled: true },
  'systemd-networkd': { package: 'systemd', description: 'Network Configuration' },
  'console-getty': { package: 'systemd', description: 'Console Getty' },
  'serial-getty@hvc0': { package: 'systemd', description: 'Serial Getty on hvc0' },
  'systemd-networkd-wait-online': { package: 'systemd', description: 'Wait for Network to be Configured' },
  corosync: { package: 'corosync', description: 'Corosync Cluster Engine', enabled: true },
  pacemaker: {
    package: 'pacemaker',
    description: 'Pacemaker High Availability Cluster Manager',
    enabled: true,
    requires: ['corosync'],
  },
  // Debian's sbd.service, 1.5.2-1.
  sbd: {
    package: 'sbd',
    description: 'Shared-storage based fencing daemon',
    enabled: true,
    requiredBy: ['corosync', 'pacemaker', 'dlm'],
    before: ['pacemaker', 'dlm'],
    partOf: 'corosync',
    refusesManualControl: true,
  },
  dlm: { package: 'dlm-controld', description: 'dlm control daemon', enabled: true, requires: ['corosync'] },
};

/** Matches units that have a full unit file in /etc: an extra fence_virtd, and those in lab-units.ts. */
const standaloneUnitPattern = /^(fence_virtd@|lab-guest-|lab-fence-)[\w-]+$/;
const unitFilePath = (unit: string) => `/etc/systemd/system/${unit}.service`;

/** Finds a packaged or standalone unit. */
export function findUnitDefinition(tree: FileTree, unit: string): UnitDefinition | undefined {
  if (standaloneUnitPattern.test(unit)) {
    const description = /^Description=(.*)$/m.exec(tree.readText(unitFilePath(unit)) ?? '')?.[1];
    if (description === undefined) return undefined;
    return unit.startsWith('lab-') ? { package: 'systemd', description } : packagedUnits.fence_virtd;
  }
  return Object.hasOwn(packagedUnits, unit) ? packagedUnits[unit] : undefined;
}

/** Reads a unit's drop-ins, or the entire file for a standalone unit (systemd.unit(5)). */
export function readUnitOverrides(tree: FileTree, unit: string): string {
  if (standaloneUnitPattern.test(unit)) return tree.readText(unitFilePath(unit)) ?? '';
  const directory = `/etc/systemd/system/${unit}.service.d`;
  const names = tree.list(directory)?.filter((name) => name.endsWith('.conf')) ?? [];
  return names.map((name) => tree.readText(`${directory}/${name}`)).join('\n');
}

/** Reloads all unit files, as systemd does at boot and on `systemctl daemon-reload`. */
export function daemonReload({ tree, state }: SimulatedMachine): void {
  const standalone = (tree.list('/etc/systemd/system') ?? [])
    .map(stripServiceSuffix)
    .filter((name) => standaloneUnitPattern.test(name));
  for (const unit of [...Object.keys(packagedUnits), ...standalone]) state.loaded[unit] = readUnitOverrides(tree, unit);
}
