import type { Lab } from '../../../config/lab.ts';
import { filterLabToNodes } from '../../../config/nodes.ts';
import { readCib } from '../../../drivers/clusters/pacemaker/cib.ts';
import { usesManagedFencing } from '../../../drivers/clusters/pacemaker/resource-file/scan.ts';
import { isClusterManaged } from '../../../drivers/manual-cluster.ts';
import { LabError } from '../../../model/errors.ts';
import type { Host } from '../../../model/host.ts';
import { readOrThrow } from '../../../util/run-or-throw.ts';
import type { TopLevelResource } from '../inspection.ts';
import type { FailoverSettings } from '../../history/cluster-state.ts';

/**
 * Implements `ClusterInspector.readFailoverSettings`. corosync's runtime values include its defaults and the
 * token_coefficient (cmap_keys(7)).
 */
export async function readFailoverSettings(
  node: Host,
  lab: Lab,
  resources: readonly TopLevelResource[],
): Promise<FailoverSettings> {
  const { stdout } = await readOrThrow(node, ['corosync-cmapctl', 'runtime.config.totem.']);
  const getTimeoutMs = (name: string) => {
    const [, value] = new RegExp(`\\.totem\\.${name} \\(u32\\) = (\\d+)`).exec(stdout) ?? [];
    if (value === undefined) throw new LabError(`corosync-cmapctl on ${node.name} does not list the ${name} timeout`);
    return Number(value);
  };
  const source = lab.getFile().yaml;
  const defaults = ['token', 'consensus'].filter((key) => !source.has(['cluster', key]));
  const primitives = resources.flatMap((resource) => resource.primitives);
  return {
    tokenMs: getTimeoutMs('token'),
    consensusMs: getTimeoutMs('consensus'),
    defaultKeys: isClusterManaged(lab) ? defaults.map((key) => `cluster.${key}`) : [],
    monitorMs: Object.fromEntries(primitives.map(({ id, monitorMs }) => [id, monitorMs])),
    labFenceDelayMs: usesManagedFencing(lab) ? parseFenceDelays(await readCib(node), lab) : undefined,
  };
}

/** Finds the delays of lab's devices, which have the form `pcmk_delay_base="node1:2s"`. */
function parseFenceDelays(cib: string, lab: Lab): Readonly<Record<string, number>> {
  const delays = [...cib.matchAll(/name="pcmk_delay_base" value="([^":]+):(\d+)s"/g)];
  const getSeconds = (name: string) => Number(delays.find(([, node]) => node === name)?.[2] ?? 0);
  return Object.fromEntries(filterLabToNodes(lab).guests.map(({ name }) => [name, 1000 * getSeconds(name)]));
}
