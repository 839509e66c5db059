import { getPrimaryGuest, type Lab } from '../../../../config/lab.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import type { ClusterConfigDifferences, UnfenceableNode } from '../../cluster-driver.ts';
import { usesManagedFencing, hasCompleteClusterConfig, isMentionedInResourceFile } from './scan.ts';
import { detectFencingGaps, type FencingContext, describeFencingGap } from '../fencing/gaps.ts';
import { getClusterProperty, readCib, parseCibValues } from '../cib.ts';
import { readPacemakerState } from '../crm-mon.ts';
import { getFenceDelaySeconds } from '../fencing/delay.ts';
import { createFencingContext } from '../fencing/steps.ts';
import { createResourceFileSource } from './source.ts';
import { getResourceFileName } from './user-configuration.ts';
import { listFencingResources } from './desired-resources.ts';
import { formatHint } from '../../../../model/hint.ts';

/** Lists the settings that lab added to a complete cluster configuration that does not mention them. */
function listAddedSettings(lab: Lab, cib: string): readonly string[] {
  const values = parseCibValues(cib);
  const names = ['dc-deadtime', 'load-threshold', 'no-quorum-policy', 'stonith-timeout'];
  const timeout = values.get('op-options-timeout');
  return [
    ...names.flatMap((name) =>
      getClusterProperty(values, name) && !isMentionedInResourceFile(lab, name)
        ? `${name}=${getClusterProperty(values, name) ?? ''}`
        : [],
    ),
    ...(timeout === undefined || !lab.guestCapabilities.mayStall ? [] : [`a default timeout of ${timeout}`]),
  ];
}

function describeFencing(lab: Lab, agents: readonly FenceAgent[], { state }: FencingContext): readonly string[] {
  const devices = listFencingResources(lab, agents).filter(({ id }) => state.fenceDevices.includes(id));
  const disabled = state.switchedOff.find(({ name }) => name === 'stonith-enabled');
  if (disabled) return [disabled.message];
  if (devices.length === 0 || !usesManagedFencing(lab)) return [];
  const reason = hasCompleteClusterConfig(lab)
    ? 'the shared disk requires fencing (to run without the disk, set storage to "none")'
    : `${lab.resources?.name ?? 'your cluster'} defines no fence devices`;
  const delays = devices.flatMap(({ agent, guest }) => {
    const seconds = getFenceDelaySeconds(lab, agent, guest);
    return seconds > 0
      ? `; fencing of ${guest.name} is delayed by ${seconds} s so that the nodes cannot fence each other at once`
      : [];
  });
  return [`${reason}; using lab's fence devices${delays.join('')}`];
}

/**
 * Explains why the user's fence devices would not work. For a complete configuration, lab's devices are ignored.
 */
async function readUserFencingGaps(lab: Lab, cluster: FencingContext): Promise<readonly UnfenceableNode[]> {
  if (cluster.state.switchedOff.some(({ name }) => name === 'stonith-enabled')) return [];
  const isComplete = hasCompleteClusterConfig(lab);
  return (await detectFencingGaps(cluster, isComplete)).map((gap) => {
    const { node } = gap;
    const message = describeFencingGap(gap);
    if ('cause' in gap) return { node, message, fix: formatHint(gap.cause.fix.message) };
    if (gap.is === 'stopped') return { node, message };
    return {
      node,
      message: isComplete ? `${getResourceFileName(lab)} defines no device that can fence ${node}` : message,
      fix: `add a fence device for ${node}`,
    };
  });
}

/**
 * Compares the running cluster with `cluster.resources`.
 * @throws LabError
 */
export async function readConfigDifferences(
  readers: HostReaders,
  lab: Lab,
  agents: readonly FenceAgent[],
): Promise<ClusterConfigDifferences> {
  const [cib, state] = await Promise.all([
    readCib(readers.host),
    readPacemakerState(readers.host, { withAllFailCounts: true }),
  ]);
  const node = readers.host.name;
  if (!state) return { changes: [], fencingGaps: [{ node, message: `Pacemaker is not responding on ${node}` }] };
  const cluster = createFencingContext(readers, lab, agents, state);
  const file = lab.fencing.replace
    ? await createResourceFileSource(lab, agents).read(readers.on(getPrimaryGuest(lab).name))
    : undefined;
  const { ids: replaced = [], hiddenMistakes = [] } = file?.replaced ?? {};
  const added = hasCompleteClusterConfig(lab) ? listAddedSettings(lab, cib) : [];
  const isWatchdogOmitted = isMentionedInResourceFile(lab, 'stonith-watchdog-timeout') && !lab.cluster.tieBreaker;
  const gaps = [
    ...(await readUserFencingGaps(lab, cluster)),
    ...hiddenMistakes.map((gap) => (typeof gap === 'string' ? { node, message: gap } : gap)),
  ];
  return {
    changes: [
      ...describeFencing(lab, agents, cluster),
      ...(replaced.length > 0 ? [`replaced the agent, address and credentials for ${joinWithAnd(replaced)}`] : []),
      ...(added.length > 0 ? [`added ${joinWithAnd(added)}`] : []),
      ...(isWatchdogOmitted ? ['omitted stonith-watchdog-timeout because the lab has no quorum disk'] : []),
    ],
    fencingGaps: gaps.filter((gap) => gap === gaps.find((other) => other.node === gap.node)),
  };
}
