import type { Mistake } from '../config/mistakes.ts';
import { nodesIn } from '../config/nodes.ts';
import { firstOciKey } from '../config/oci.ts';
import type { DriverNames, Spec, WrittenLab } from '../config/schema/index.ts';
import { clusters, fenceDevices, hypervisorFor, hypervisors, known, systems } from './index.ts';

/** The names of all drivers, as they are in lab.yaml. */
export const names: DriverNames = {
  hypervisors: Object.keys(hypervisors),
  toolstacks: [...new Set(Object.values(hypervisors).flatMap((toolstacks) => Object.keys(toolstacks)))],
  fenceDevices: Object.fromEntries(
    Object.entries(fenceDevices).map(([name, drivers]) => [name, known(Object.values(drivers)[0]).says]),
  ),
  stacks: Object.keys(clusters),
  systems: Object.keys(systems),
};

const systemsWith = (stack: string) => names.systems.filter((name) => systems[name]?.stacks.includes(stack));

/**
 * Chooses the drivers that lab.yaml does not name.
 * @param hypervisor default: the first one that supports all keys of lab.yaml
 */
export function withDrivers(given: WrittenLab, hypervisor = usualHypervisor(given)) {
  const written = withToolstack(given, hypervisor);
  const count = Object.keys(nodesIn(written).guests).length;
  const { stack = known(names.stacks.find((name) => known(clusters[name]).mostNodes >= count)) } = written.cluster;
  const { system = known(systemsWith(stack)[0]) } = written;
  const { storage = known(clusters[stack]).storage ? undefined : ('none' as const) } = written;
  const hasQuorumDisk =
    written.cluster.tieBreaker === 'quorum-disk' ||
    written.fencing.device.some((name) => fenceDevices[name]?.[written.toolstack]?.usesQuorumDisk);
  // Containers use no disks, so they get none of the default disks.
  // Disks with settings stay, and driverRules reports them.
  const isDefault = Object.values(written.disks).every((disk) => Object.keys(disk).length === 0);
  const disks = hypervisorFor(written)?.isContainer && isDefault ? {} : written.disks;
  return { ...written, system, storage, disks, hasQuorumDisk, cluster: { ...written.cluster, stack } };
}

const usualToolstack = (hypervisor: string) => known(Object.keys(known(hypervisors[hypervisor]))[0]);

const withToolstack = (written: WrittenLab, hypervisor: string) => ({
  ...written,
  hypervisor,
  toolstack: written.toolstack ?? usualToolstack(hypervisor),
});

function usualHypervisor(written: WrittenLab): string {
  const fits = (hypervisor: string) => !unsupported(withToolstack(written, hypervisor));
  return known(names.hypervisors.find(fits) ?? names.hypervisors[0]);
}

/** The path of a key in lab.yaml that the hypervisor does not support. Undefined if it supports all keys. */
function unsupported(written: ReturnType<typeof withToolstack>): readonly string[] | undefined {
  const driver = hypervisorFor(written);
  // driverRules checks the toolstack first. So without a driver, the hypervisor does not support `hostCluster`.
  if (!driver) return ['hostCluster'];
  const { fencing, toolstack } = written;
  const lacksDevice = fencing.device.some((name) => !fenceDevices[name]?.[toolstack]);
  if (lacksDevice) return ['fencing', 'device'];
  return (driver.isContainer ? undefined : firstOciKey(written)) ?? driver.lacks?.(written);
}

/**
 * The mistakes that the chosen drivers find in lab.yaml, for example two drivers that do not work together.
 * @param network the key `network` without its defaults
 */
export function driverRules(spec: Spec, network: WrittenLab['network']): readonly Mistake[] {
  const { hypervisor, toolstack, system } = spec;
  const { stack } = spec.cluster;
  const toolstacks = known(hypervisors[hypervisor]);
  const cluster = known(clusters[stack]);
  const nodes = nodesIn(spec);
  const count = Object.keys(nodes.guests).length;
  if (!toolstacks[toolstack]) {
    const others = names.hypervisors.filter((name) => hypervisors[name]?.[toolstack]);
    const hint = `${toolstack} needs hypervisor: ${others.join(' or ')}`;
    const expected = Object.keys(toolstacks).join(' or ');
    return [{ path: ['toolstack'], found: `${toolstack} with ${hypervisor}`, expected, hint }];
  }
  if (spec.image.install.by === 'virtInstall' && !toolstacks[toolstack].install) {
    const path = ['image', 'install', 'virtInstall'];
    return [{ path, at: 'key', found: `virtInstall with toolstack ${toolstack}`, expected: 'debian, cloud or copy' }];
  }
  const path = unsupported({ ...spec, network });
  if (path)
    return [
      {
        path,
        at: 'key',
        found: `${path.at(-1) ?? 'the lab'} with hypervisor ${hypervisor}`,
        expected: `hypervisor: ${path.at(-1) === 'oci' ? 'container' : 'kvm'}`,
      },
    ];
  for (const name of spec.fencing.device) {
    const device = known(fenceDevices[name]);
    if (device[toolstack]?.stacks.includes(stack)) continue;
    // If lab.yaml uses the default toolstack, the mistake is in the stack.
    const path = toolstack === usualToolstack(hypervisor) ? ['cluster', 'stack'] : ['toolstack'];
    const pairs = Object.keys(toolstacks).flatMap(
      (tool) => device[tool]?.stacks.map((one) => `${tool} with ${one}`) ?? [],
    );
    const hint =
      `${toolstack} goes with ${known(device[toolstack]).name}, ` + `which cannot fence guests with ${stack}`;
    return [{ path, found: `${toolstack} with ${stack}`, expected: pairs.join(' or '), hint }];
  }
  if (!known(systems[system]).stacks.includes(stack))
    return [
      { path: ['system'], found: `${system} with stack ${stack}`, expected: `one of ${systemsWith(stack).join(', ')}` },
    ];
  if (count > cluster.mostNodes) {
    const expected = `at most ${cluster.mostNodes}, because ${stack} has no larger clusters`;
    return [{ path: ['guests'], at: 'key', found: `${count} guests`, expected }];
  }
  const foreignKeys = Object.entries(clusters).flatMap(([name, { ownKeys = [] }]) =>
    ownKeys.flatMap((key): readonly Mistake[] => {
      const path = key.split('.');
      if (name === stack || valueAt(spec, path) === undefined) return [];
      return [{ path, at: 'key', found: String(path.at(-1)), expected: `it with stack ${name} only` }];
    }),
  );
  return [...foreignKeys, ...cluster.rules(nodes), ...(known(systems[system]).rules?.(spec) ?? [])];
}

const valueAt = (spec: unknown, path: readonly string[]) =>
  path.reduce<unknown>((at, key) => (at as Readonly<Record<string, unknown>> | undefined)?.[key], spec);
