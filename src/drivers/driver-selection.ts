import { DEFAULT_SHARED_DISKS } from '../config/resolve-lab.ts';
import type { ConfigError } from '../config/config-errors.ts';
import { filterConfigToNodes } from '../config/nodes.ts';
import { findFirstOciKeyPath } from '../config/oci.ts';
import type { DriverNames, LabSpec, LabConfig } from '../config/schema/index.ts';
import type { UnsupportedSetting } from './hypervisors/hypervisor-driver.ts';
import {
  clusterDrivers,
  fencingDrivers,
  findHypervisorDriver,
  hypervisorDrivers,
  assertDriverDefined,
  systemDrivers,
} from './index.ts';
import type { Lab } from '../config/lab.ts';
import { resolveNetworkSpecs } from '../config/networks.ts';

/** The names of all drivers, as used in lab.yaml. */
export const driverNames: DriverNames = {
  hypervisors: Object.keys(hypervisorDrivers),
  toolstacks: [...new Set(Object.values(hypervisorDrivers).flatMap((toolstacks) => Object.keys(toolstacks)))],
  fenceDevices: Object.fromEntries(
    Object.entries(fencingDrivers).map(([name, drivers]) => [
      name,
      assertDriverDefined(Object.values(drivers)[0]).message,
    ]),
  ),
  stacks: Object.keys(clusterDrivers),
  systems: Object.keys(systemDrivers),
};

const listSystemsForStack = (stack: string) =>
  driverNames.systems.filter((name) => systemDrivers[name]?.stacks.includes(stack));

/**
 * Selects the drivers that lab.yaml leaves unspecified.
 * @param hypervisor - defaults to the first one that supports every setting in lab.yaml
 * @param hostToolstack - the toolstack found on the host; ignored if it belongs to another hypervisor
 */
export function applyDriverDefaults(input: LabConfig, hypervisor = pickDefaultHypervisor(input), hostToolstack = '') {
  const detected = hypervisorDrivers[hypervisor]?.[hostToolstack] && hostToolstack;
  const config = withToolstack({ ...input, toolstack: input.toolstack ?? detected }, hypervisor);
  const { stack = config.toolstack === 'xm' ? 'cman' : assertDriverDefined(driverNames.stacks[0]) } = config.cluster;
  const { system = assertDriverDefined(listSystemsForStack(stack)[0]) } = config;
  const { storage = stack === 'none' ? ('none' as const) : undefined } = config;
  const hasQuorumDisk =
    config.cluster.tieBreaker === 'quorum-disk' ||
    config.fencing.device.some((name) => fencingDrivers[name]?.[config.toolstack]?.usesQuorumDisk);
  // Containers get no default disks, even if lab.yaml spells them out. `validateDriverSupport` rejects other disks.
  const areDefault = Object.entries(config.disks).every(isDefaultDisk);
  const disks = lacksDisks(config) && areDefault ? {} : config.disks;
  return { ...config, system, storage, disks, hasQuorumDisk, cluster: { ...config.cluster, stack } };
}

const lacksDisks = (lab: Pick<LabSpec, 'hypervisor' | 'toolstack'>): boolean =>
  findHypervisorDriver(lab)?.guestCapabilities.hasDisks === false;

function isDefaultDisk([name, { size, device, target }]: [string, LabConfig['disks'][string]]): boolean {
  const defaults = DEFAULT_SHARED_DISKS.get(name);
  if (!defaults || device !== undefined) return false;
  return (size ?? defaults.bytes) === defaults.bytes && (target?.endsWith(defaults.letter) ?? true);
}

const getDefaultToolstack = (hypervisor: string) =>
  assertDriverDefined(Object.keys(assertDriverDefined(hypervisorDrivers[hypervisor]))[0]);

const withToolstack = (config: LabConfig, hypervisor: string) => ({
  ...config,
  hypervisor,
  toolstack: config.toolstack ?? getDefaultToolstack(hypervisor),
});

function pickDefaultHypervisor(config: LabConfig): string {
  const supportsConfig = (hypervisor: string) => !findUnsupportedSetting(withToolstack(config, hypervisor));
  return assertDriverDefined(driverNames.hypervisors.find(supportsConfig) ?? driverNames.hypervisors[0]);
}

/** Returns a setting in lab.yaml that the hypervisor does not support, if any. */
function findUnsupportedSetting(config: ReturnType<typeof withToolstack>): UnsupportedSetting | undefined {
  const driver = findHypervisorDriver(config);
  // `validateDriverSupport` reports unsupported toolstacks to the user.
  if (!driver)
    return { path: ['toolstack'], reason: `${config.hypervisor} does not support toolstack ${config.toolstack}` };
  const { fencing, toolstack } = config;
  const device = fencing.device.find((name) => !fencingDrivers[name]?.[toolstack]);
  if (device !== undefined)
    return {
      path: ['fencing', 'device'],
      reason: `fence device "${device}" is not supported with the ${toolstack} toolstack`,
    };
  const oci = driver.guestCapabilities.hasDisks ? findFirstOciKeyPath(config) : undefined;
  return oci ? { path: oci, reason: 'only containers can boot OCI images' } : driver.findUnsupported?.(config);
}

function toConfigError({ path, reason }: UnsupportedSetting, hypervisor: string): ConfigError {
  const key = path.at(-1) ?? '';
  const other = key === 'oci' ? 'container' : 'kvm';
  // Suggest removing the whole per-guest image, which would be invalid without its source.
  const removed = path[0] === 'guests' ? path.slice(0, 3) : path;
  const hint = `remove "${removed.join('.')}", or change the hypervisor from "${hypervisor}" to "${other}"`;
  return { path, at: 'key', message: reason, hint };
}

/** Rejects keys that only other cluster stacks support. */
function validateStackSpecificKeys(spec: LabSpec): readonly ConfigError[] {
  const drivers = Object.entries(clusterDrivers);
  const keys = new Set(drivers.flatMap(([, { configKeys = [] }]) => configKeys));
  return [...keys].flatMap((key): readonly ConfigError[] => {
    const path = key.split('.');
    const stacks = drivers.flatMap(([name, { configKeys }]) => (configKeys?.includes(key) ? name : []));
    if (stacks.includes(spec.cluster.stack) || getValueAtPath(spec, path) === undefined) return [];
    const message = `can be set only if cluster.stack is "${stacks.join('" or "')}"`;
    return [{ path, at: 'key', message, hint: `to keep the stack "${spec.cluster.stack}", remove "${key}"` }];
  });
}

/**
 * Returns the driver-specific errors in lab.yaml, such as an incompatible pair of drivers.
 * @param network - the `network` section before defaults are applied
 */
export function validateDriverSupport(spec: LabSpec, network: LabConfig['network']): readonly ConfigError[] {
  const { hypervisor, toolstack, system } = spec;
  const { stack } = spec.cluster;
  const toolstacks = assertDriverDefined(hypervisorDrivers[hypervisor]);
  const cluster = assertDriverDefined(clusterDrivers[stack]);
  const nodes = filterConfigToNodes(spec);
  if (!toolstacks[toolstack]) {
    const others = driverNames.hypervisors.filter((name) => hypervisorDrivers[name]?.[toolstack]);
    const hint =
      `set toolstack to "${Object.keys(toolstacks).join('" or "')}", ` +
      `or set hypervisor to "${others.join('" or "')}"` +
      (toolstack === 'xm' ? '; to use a RHEL 5 dom0, add --host ssh://root@DOM0' : '');
    const message = `"${toolstack}" is not supported with hypervisor "${hypervisor}"`;
    return [{ path: ['toolstack'], message, hint }];
  }
  if (spec.image.install.by === 'virtInstall' && toolstack !== 'xm') {
    const path = ['image', 'install', 'virtInstall'];
    const message = `requires the xm toolstack, but this lab uses ${toolstack}`;
    const hint = 'use the "debian" or "copy" install method, or set toolstack to "xm"';
    return [{ path, at: 'key', message, hint }];
  }
  const unsupportedSetting = findUnsupportedSetting({ ...spec, network });
  if (unsupportedSetting) return [toConfigError(unsupportedSetting, hypervisor)];
  for (const name of spec.fencing.device) {
    const device = assertDriverDefined(fencingDrivers[name]);
    if (device[toolstack]?.stacks.includes(stack)) continue;
    // With the default toolstack, blame the cluster stack.
    const path = toolstack === getDefaultToolstack(hypervisor) ? ['cluster', 'stack'] : ['toolstack'];
    const pairs = Object.keys(toolstacks).flatMap(
      (tool) => device[tool]?.stacks.map((supportedStack) => `${tool} with "${supportedStack}"`) ?? [],
    );
    const message =
      `the ${toolstack} toolstack uses ${assertDriverDefined(device[toolstack]).name} for fencing, ` +
      `which does not support cluster stack "${stack}"`;
    return [{ path, message, hint: `supported combinations of toolstack and cluster stack: ${pairs.join(', ')}` }];
  }
  if (!assertDriverDefined(systemDrivers[system]).stacks.includes(stack))
    return [
      {
        path: ['system'],
        message:
          `"${system}" does not support cluster stack "${stack}"; ` +
          `use "${listSystemsForStack(stack).join('" or "')}"`,
      },
    ];
  const stackKeyErrors = validateStackSpecificKeys(spec);
  // Containers share a host directory, so the GFS2 rules do not apply.
  const clusterErrors = cluster.rules(lacksDisks(spec) ? { ...nodes, storage: 'none' } : nodes);
  return [...stackKeyErrors, ...clusterErrors, ...(assertDriverDefined(systemDrivers[system]).rules?.(spec) ?? [])];
}

/** Whether containers could run a lab's lab.yaml. Check this before advising them. */
export function canRunInContainers({ getFile }: Pick<Lab, 'getFile'>): boolean {
  const { config } = getFile();
  const [network, ...otherNetworks] = resolveNetworkSpecs(config);
  const spec = { ...applyDriverDefaults(config, 'container'), network, otherNetworks, hostAddresses: [] };
  return validateDriverSupport(spec, config.network).length === 0;
}

/** Returns the value at a key path in unvalidated lab.yaml data. */
const getValueAtPath = (data: unknown, path: readonly string[]) =>
  path.reduce<unknown>((parent, key) => (parent as Readonly<Record<string, unknown>> | null | undefined)?.[key], data);
