import type { Guest, Image, Lab } from '../config/lab.ts';
import { assertDefined } from '../util/assert-defined.ts';
import type { ClusterDriver } from './clusters/cluster-driver.ts';
import { cmanDriver } from './clusters/cman/index.ts';
import { noClusterDriver } from './clusters/none.ts';
import { pacemakerDriver } from './clusters/pacemaker/index.ts';
import { createServiceDriver } from './clusters/service/index.ts';
import { builtInFenceDaemonDriver } from './fencing/fence-daemon/index.ts';
import { fenceVirtdDriver } from './fencing/fence-virtd/index.ts';
import { fenceXvmdDriver } from './fencing/fence-xvmd/index.ts';
import { type FencingDriver, combineFencingDrivers } from './fencing/fencing-driver.ts';
import { ipmiDriver } from './fencing/ipmi/index.ts';
import { pduDriver } from './fencing/pdu/index.ts';
import { redfishDriver } from './fencing/redfish/index.ts';
import { sbdDriver } from './fencing/sbd/index.ts';
import { fenceVirshDriver } from './fencing/virsh/index.ts';
import { getSharedRootfs } from './hypervisors/container/rootfs.ts';
import type { HypervisorDriver } from './hypervisors/hypervisor-driver.ts';
import { containerDriver } from './hypervisors/container/index.ts';
import { kvmDriver } from './hypervisors/kvm/index.ts';
import { xenXlDriver } from './hypervisors/xen-xl/index.ts';
import { xenXmDriver } from './hypervisors/xen-xm/index.ts';
import { debianDriver } from './systems/debian/index.ts';
import { redHat5Driver } from './systems/red-hat-5/index.ts';
import { addOciImageSupport } from './systems/oci.ts';
import type { RequiredProgram, SystemDriver } from './systems/system-driver.ts';
import { advise, chainCommands, labCommand } from '../model/hint.ts';

/*
 * The driver registry, keyed by the names used in lab.yaml. To add a driver, create its folder and add a line here
 * (CONTRIBUTING.md). Outside src/drivers, only recipes refer to specific drivers.
 */

type ByName<T> = Readonly<Record<string, T>>;

/** Drivers by `hypervisor`, then by `toolstack`. A hypervisor's first toolstack is its default. */
export const hypervisorDrivers: ByName<ByName<HypervisorDriver>> = {
  xen: { xl: xenXlDriver, xm: xenXmDriver },
  kvm: { libvirt: kvmDriver },
  container: { libvirt: containerDriver },
};

/** Returns the driver for a hypervisor's default toolstack, or undefined if the hypervisor is unknown. */
export const findDefaultToolstackDriver = (hypervisor = ''): HypervisorDriver | undefined =>
  Object.values(hypervisorDrivers[hypervisor] ?? {})[0];

/** The hint shown when containers do not support a feature. */
export const switchToVmsHint = advise(
  'to switch to VMs, run: ',
  chainCommands(labCommand('destroy'), labCommand('up', '--hypervisor', 'kvm')),
);

/**
 * Drivers by `fencing.device`, then by supported toolstack. Xen uses different daemons, because fence_virtd sees
 * only domains managed by libvirt.
 */
export const fencingDrivers: ByName<ByName<FencingDriver>> = {
  xvm: { libvirt: fenceVirtdDriver, xl: builtInFenceDaemonDriver, xm: fenceXvmdDriver },
  ipmi: { libvirt: ipmiDriver },
  redfish: { libvirt: redfishDriver },
  pdu: { libvirt: pduDriver },
  virsh: { libvirt: fenceVirshDriver },
  sbd: { libvirt: sbdDriver, xl: sbdDriver },
};

/**
 * Returns the hypervisor to use when lab.yaml does not specify one.
 * @param hasContainers - whether the host is an existing sandbox whose guests are containers
 */
export function getDefaultHypervisorName(isDom0: boolean, hasContainers = false): string {
  if (isDom0) return 'xen';
  return hasContainers ? 'container' : 'kvm';
}

/** Drivers by `cluster.stack`. The first is the default. */
export const clusterDrivers: ByName<ClusterDriver> = {
  pacemaker: pacemakerDriver,
  cman: cmanDriver,
  none: noClusterDriver,
};

/** Drivers by `system`. */
export const systemDrivers: ByName<SystemDriver> = { debian: debianDriver, 'red-hat-5': redHat5Driver };

/**
 * Returns the OS to install in an image, and the files from it that the host needs to boot guests. `shared` is set
 * only for containers, which all share one root filesystem directory.
 */
export function getGuestImageSpec(lab: Lab, image: Image) {
  const { hypervisor, fencing, system, cluster } = getDrivers(lab);
  const { modules, bootFiles } = hypervisor;
  const { offAtBoot = [], image: clusterNeeds = { files: [], hooks: [] } } = cluster;
  const agents = fencing.agents(lab).flatMap((agent) => agent.packages);
  const packages = [...new Set(agents), ...cluster.packages(lab)];
  return {
    system: system.image(lab, image, { ...clusterNeeds, packages, modules, offAtBoot }),
    bootFiles: bootFiles?.(image) ?? [],
    shared: lab.guestCapabilities.hasDisks ? undefined : getSharedRootfs(image),
  };
}

/** Lists the programs that the fence devices and the cluster stack need in the given guests. */
export function listRequiredGuestPrograms(lab: Lab, guests: readonly Guest[]): readonly RequiredProgram[] {
  const { fencing, cluster } = getDrivers(lab);
  if (!guests.some((guest) => guest.cluster)) return [];
  return [...(cluster.programs ?? []), ...fencing.agents(lab).flatMap(({ programs = [] }) => programs)];
}

/** Returns the driver that creates and runs the guests, or undefined if the combination is unsupported. */
export const findHypervisorDriver = (lab: Pick<Lab, 'hypervisor' | 'toolstack'>): HypervisorDriver | undefined =>
  hypervisorDrivers[lab.hypervisor]?.[lab.toolstack];

/** Lists the drivers for a lab's fence devices, in the order in which the cluster tries them. */
export const listFencingDrivers = (lab: Pick<Lab, 'fencing' | 'toolstack'>): readonly FencingDriver[] =>
  lab.fencing.device.map((device) => assertDriverDefined(fencingDrivers[device]?.[lab.toolstack]));

/** Returns the drivers that lab.yaml selects. */
export const getDrivers = (lab: Lab) => ({
  hypervisor: assertDriverDefined(findHypervisorDriver(lab)),
  fencing: combineFencingDrivers(listFencingDrivers(lab)),
  cluster:
    createServiceDriver(lab, assertDriverDefined(findHypervisorDriver(lab))) ??
    assertDriverDefined(clusterDrivers[lab.cluster.stack]),
  system: addOciImageSupport(assertDriverDefined(systemDrivers[lab.system])),
});

/** Unwraps a driver lookup. It cannot fail, because the schema accepts only registered names. */
export const assertDriverDefined = <T>(driver: T | undefined): T => assertDefined(driver, 'the driver');
