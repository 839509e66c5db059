import { formatFixHint } from '../../../checks/check.ts';
import type { Guest, Lab } from '../../../../config/lab.ts';
import { type Change, command, noticeChange, wait } from '../../../../model/change.ts';
import { RefusedError } from '../../../../model/errors.ts';
import type { HostReaders, Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { readFenceDevicesForNode, detectFencingGap, type FencingContext, describeFencingGap } from './gaps.ts';
import { planCibUpdate, getClusterProperty, readCib, parseCibValues } from '../cib.ts';
import { describeMissingState, type PacemakerState, readPacemakerState, planResourceRetry } from '../crm-mon.ts';
import { listOverwrittenFenceEdits, fencingChecksumProperty } from './checksum.ts';
import { listFencingResources, renderFencingCibConfig } from '../resource-file/desired-resources.ts';
import { usesManagedFencing, isMentionedInResourceFile } from '../resource-file/scan.ts';
import { createResourceDiagnoser } from '../diagnosis/failed-starts.ts';

/**
 * Creates the context for querying a lab's fencers.
 * @param agents - empty if the user defines the fence devices
 * @param answering - defaults to all online nodes
 */
export function createFencingContext(
  { on }: Pick<HostReaders, 'on'>,
  lab: Lab,
  agents: readonly FenceAgent[],
  state: PacemakerState,
  answering = state.online,
): FencingContext {
  const nodes = lab.guests.map(({ name }) => name);
  const devices = usesManagedFencing(lab) ? listFencingResources(lab, agents) : [];
  return {
    on,
    state,
    nodes,
    reachable: nodes.filter((name) => answering.includes(name) && state.online.includes(name)),
    listManagedDevices: (node) => devices.filter(({ guest }) => guest.name === node).map(({ id }) => id),
    lab,
    agents,
  };
}

/**
 * Finds the guests that should have lab's fence devices. A guest is excluded if it has none of them yet and a
 * user-defined device can fence it.
 */
export async function findGuestsWithLabFencing(lab: Lab, cluster: FencingContext): Promise<readonly Guest[]> {
  const { state, listManagedDevices, nodes } = cluster;
  if (!usesManagedFencing(lab)) return [];
  const managedIds = new Set(nodes.flatMap(listManagedDevices));
  if (state.fenceDevices.every((id) => managedIds.has(id))) return lab.guests;
  const isCoveredByUser = async ({ name }: Guest) =>
    !listManagedDevices(name).some((id) => state.fenceDevices.includes(id)) &&
    (await readFenceDevicesForNode(cluster, name)).length > 0;
  const covered = await Promise.all(lab.guests.map(isCoveredByUser));
  return lab.guests.filter((_, n) => !covered[n]);
}

/** Adds lab's fence devices to the cluster. Overwriting a manually edited value requires approval. */
export function ensureFencingResources(lab: Lab, agents: readonly FenceAgent[]): Task {
  const expectedChanges = planCibUpdate('fencing', renderFencingCibConfig(lab, agents));
  return task({ title: 'Configure a fencing resource for each guest', expectedChanges }, async (readers) => {
    const [cib, state] = await Promise.all([readCib(readers.host), readPacemakerState(readers.host)]);
    const hadManagedFencing = getClusterProperty(parseCibValues(cib), fencingChecksumProperty) !== undefined;
    // Devices from a previous complete configuration will be removed when the new file is applied.
    const wasCompleteConfig = usesManagedFencing(lab) && !hadManagedFencing && cib.includes('name="lab-resources"');
    const fenced =
      state && !wasCompleteConfig
        ? await findGuestsWithLabFencing(lab, createFencingContext(readers, lab, agents, state))
        : lab.guests;
    const desired = renderFencingCibConfig(lab, agents, cib, fenced);
    const edits = listOverwrittenFenceEdits(cib, desired);
    const destroys = edits.length > 0 ? `manual changes to the cluster configuration: ${edits.join(', ')}` : undefined;
    const others = lab.guests.filter((guest) => !fenced.includes(guest)).map(({ name }) => name);
    const noDevicesNote = usesManagedFencing(lab)
      ? `your fence devices already cover ${others.join(', ')}, so lab adds no fence devices for those nodes`
      : 'your resource file is a complete cluster configuration, so no fence devices are added';
    return [
      ...planCibUpdate('fencing', desired, cib).map((change) =>
        change.is === 'command' ? { ...change, destroys } : change,
      ),
      ...(hadManagedFencing && !usesManagedFencing(lab) ? planFencingPropertyRemoval(lab) : []),
      ...(others.length > 0 ? [noticeChange(noDevicesNote)] : []),
    ];
  });
}

/** Removes the properties that came with lab's fencing, unless the user's file mentions them. */
function planFencingPropertyRemoval(lab: Lab): readonly Change[] {
  const names = ['no-quorum-policy', ...(lab.guestCapabilities.mayStall ? [] : ['stonith-timeout'])];
  return names.flatMap((name) =>
    isMentionedInResourceFile(lab, name) ? [] : command(['crm_attribute', '--name', name, '--delete']),
  );
}

/** Waits until the cluster can fence every node. Fails immediately if the configuration makes that impossible. */
export function waitForFencingResources(lab: Lab, agents: readonly FenceAgent[]): Task {
  // On a busy machine, Python fence agents may start so slowly that Pacemaker gives up. Retry their resources, and
  // stop waiting if they still fail.
  const waitPolicy = {
    timeoutMs: 180_000,
    maxRetries: 3,
    mustKeepRunning: true,
    diagnose: createResourceDiagnoser(lab),
  };
  return task({ title: 'Wait for the fencing resources to start', waitPolicy }, async (readers) => {
    // A complete configuration brings its own devices, which are left untouched.
    if (lab.guests.length === 1 || !usesManagedFencing(lab)) return [];
    const state = await readPacemakerState(readers.host, { withAllFailCounts: true });
    if (!state) return [wait(await describeMissingState(readers.host))];
    const absent = lab.guests.map(({ name }) => name).filter((name) => !state.online.includes(name));
    if (absent.length > 0) return [wait(`not online: ${absent.join(', ')}`)];
    const starting = state.fenceDevices.filter((id) => state.changing.includes(id) && !(id in state.fencing));
    if (starting.length > 0) return [wait(`not started: ${starting.join(', ')}`)];
    const cluster = createFencingContext(readers, lab, agents, state);
    const gap = await detectFencingGap(cluster);
    // The user's devices can only be corrected by a later step.
    if (!gap || gap.is === 'wrong') return [];
    if (gap.is === 'stopped') {
      const managedIds = cluster.nodes.flatMap(cluster.listManagedDevices);
      const ids = gap.ids.filter((id) => managedIds.includes(id) || !state.broken.includes(id));
      return ids.length > 0 ? planResourceRetry(state, ids, `not started: ${ids.join(', ')}`) : [];
    }
    if (gap.is === 'missing') return [wait(describeFencingGap(gap))];
    throw new RefusedError(gap.cause.message, formatFixHint(gap.cause.fix));
  });
}
