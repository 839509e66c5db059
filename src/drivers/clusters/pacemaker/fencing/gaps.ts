import type { Problem } from '../../../checks/check.ts';
import type { HostReader } from '../../../../model/host.ts';
import type { HostReaders } from '../../../../model/step.ts';
import type { PacemakerState } from '../crm-mon.ts';
import type { Lab } from '../../../../config/lab.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { parseCibConfiguration, readCib } from '../cib.ts';
import {
  findBlockingConfig,
  findWrongHostEntry,
  listPlacedFenceDevices,
  type PlacedFenceDevice,
} from './unusable-device.ts';
import { findUnusableLevels, hasFencingLevels } from './levels.ts';
import { findWrongFenceTarget } from './wrong-target.ts';

/*
 * Determines whether a cluster can fence its nodes. Pacemaker's fencers are queried directly, so it does not matter
 * who created a device or what it is called.
 */

/** A running cluster's state, plus everything needed to query its fencers. */
export interface FencingContext {
  readonly on: HostReaders['on'];
  readonly state: PacemakerState;
  /** The guests that are cluster nodes. */
  readonly nodes: readonly string[];
  /** The nodes that are online and that lab can reach. */
  readonly reachable: readonly string[];
  /** Lists the IDs of the fence devices that lab creates for a node. Empty for a manually configured cluster. */
  readonly listManagedDevices: (node: string) => readonly string[];
  readonly lab: Lab;
  /** The agents used by lab's fence devices. */
  readonly agents: readonly FenceAgent[];
}

/** Why the cluster cannot fence a node. */
export type FencingGap = { readonly node: string } &
  // No fencer has a device for the node.
  (
    | { readonly is: 'missing' }
    // These devices have failed or have not started yet.
    | { readonly is: 'stopped'; readonly ids: readonly string[] }
    // The configuration rules out the device, so there is no point in waiting.
    | { readonly is: 'forbidden'; readonly cause: Problem }
    // A user-defined device lists the wrong host, would fence the wrong machine, or is in no usable fencing level.
    | { readonly is: 'wrong'; readonly cause: Problem }
  );

/**
 * Lists the devices that a guest's fencer can use to fence a node (stonith_admin(8) --list). The timeout is needed
 * because the fencer calls the agent of any device that has no host list.
 */
async function queryFencer(guest: HostReader, node: string): Promise<readonly string[]> {
  const { code, stdout } = await guest.read(['timeout', '20', 'stonith_admin', '-l', node]);
  // The last line is a summary such as `2 fence devices found`. IDs never contain spaces.
  return code === 0 ? stdout.split('\n').flatMap((line) => /^\s*(\S+)$/.exec(line)?.[1] ?? []) : [];
}

/** How many more nodes to query if the next node has no device. All pairs would be too slow in a large cluster. */
const maxQueriedNodes = 8;

const listPeers = ({ reachable }: FencingContext, node: string) => reachable.filter((name) => name !== node);

/** Reads the devices that a node's peers can use to fence it. Empty if no peer is reachable. */
export async function readFenceDevicesForNode(cluster: FencingContext, node: string): Promise<readonly string[]> {
  const { on, state, reachable } = cluster;
  const others = listPeers(cluster, node);
  const next = others[Math.max(0, reachable.indexOf(node)) % others.length];
  if (next === undefined) return [];
  const listed = await queryFencer(on(next), node);
  if (listed.length > 0) return listed;
  const withDevice = others.filter((name) => name !== next && Object.values(state.fencing).includes(name));
  const lists = await Promise.all(withDevice.slice(0, maxQueriedNodes).map((name) => queryFencer(on(name), node)));
  return [...new Set(lists.flat())];
}

/**
 * Finds one gap for each node that the cluster cannot fence. A lone node is ignored, as it has no peer to fence it.
 * @param requiresUserDevice - also reports the nodes that only lab's devices can fence
 */
export async function detectFencingGaps(
  cluster: FencingContext,
  requiresUserDevice = false,
): Promise<readonly FencingGap[]> {
  const { on, lab, agents, state, nodes, reachable, listManagedDevices } = cluster;
  const [member] = reachable;
  if (member === undefined) return [];
  const configuration = parseCibConfiguration(await readCib(on(member)));
  const allManagedIds = nodes.flatMap(listManagedDevices);

  async function detectGap(node: string): Promise<FencingGap | undefined> {
    const listed = await readFenceDevicesForNode(cluster, node);
    const ids = listStoppedDevices(cluster, node, listed, hasFencingLevels(configuration, node));
    if (ids.length > 0) return { is: 'stopped', node, ids };
    const hasUserDevice = listed.some((id) => !listManagedDevices(node).includes(id));
    if (hasUserDevice || (listed.length > 0 && !requiresUserDevice)) {
      const cause =
        (hasUserDevice ? findWrongFenceTarget(lab, agents, configuration, node, listed) : undefined) ??
        findUnusableLevels(configuration, state, node, listed);
      return cause && { is: 'wrong', node, cause };
    }
    const devices = listPlacedFenceDevices(configuration, state);
    const managed = devices.filter(({ id }) => listManagedDevices(node).includes(id));
    const userDevices = devices.filter(({ id, targets }) => !allManagedIds.includes(id) && targets.includes(node));
    return explainMissingDevice(cluster, node, listed.length === 0 && managed.length > 0 ? managed : userDevices);
  }
  const gaps = await Promise.all(nodes.filter((node) => listPeers(cluster, node).length > 0).map(detectGap));
  return gaps.filter((gap) => gap !== undefined);
}

/** Sorts gaps in the order in which to fix them. All stopped devices form one gap, to retry them together. */
export function mergeFencingGaps(gaps: readonly FencingGap[]): readonly FencingGap[] {
  const ids = [...new Set(gaps.flatMap((gap) => (gap.is === 'stopped' ? gap.ids : [])))];
  const sorted = ['forbidden', 'missing', 'stopped', 'wrong'].flatMap((kind) => gaps.filter(({ is }) => is === kind));
  const merged = sorted.map((gap) => (gap.is === 'stopped' ? { ...gap, ids } : gap));
  return merged.filter((gap, n) => n === merged.map(describeFencingGap).indexOf(describeFencingGap(gap)));
}

/** Finds the gap to fix first. */
export const detectFencingGap = async (cluster: FencingContext): Promise<FencingGap | undefined> =>
  mergeFencingGaps(await detectFencingGaps(cluster))[0];

/**
 * Lists a node's fence devices that should be running but are not. A fencer lists a device even if it cannot reach
 * its hardware, so only a successful start proves that it works. All of lab's devices must be running. One
 * user-defined device is enough, but another may have failed only if fencing levels provide for that.
 */
function listStoppedDevices(
  cluster: FencingContext,
  node: string,
  listed: readonly string[],
  hasLevels: boolean,
): readonly string[] {
  const { state, listManagedDevices } = cluster;
  // The fencer still uses a device that no node is able to start.
  const cannotStartResources = (name: string) =>
    state.standby.includes(name) || state.switchedOff.some((setting) => setting.node === name);
  if (state.startsNothing || listPeers(cluster, node).every(cannotStartResources)) return [];
  // sbd's `watchdog` device is not a resource.
  const stopped = listed.filter((id) => state.fenceDevices.includes(id) && !(id in state.fencing));
  const isNeeded = (id: string) => listManagedDevices(node).includes(id) || (!hasLevels && state.broken.includes(id));
  return stopped.length === listed.length ? stopped : stopped.filter(isNeeded);
}

/** @param devices - the devices that are meant for the node */
function explainMissingDevice(
  cluster: FencingContext,
  node: string,
  devices: readonly PlacedFenceDevice[],
): FencingGap {
  const { state, listManagedDevices } = cluster;
  const target = { node, peers: listPeers(cluster, node), state };
  // `lab up` restores the parameters of its own devices.
  const userDevices = devices.filter(({ id }) => !listManagedDevices(node).includes(id));
  const failed = devices.map(({ id }) => id).filter((id) => state.broken.includes(id));
  if (failed.length > 0) return { is: 'stopped', node, ids: failed };
  const [blocking] = devices.flatMap((device) => findBlockingConfig(device, target) ?? []);
  if (blocking) return { is: 'forbidden', node, cause: blocking };
  const [cause] = userDevices.flatMap((device) => findWrongHostEntry(device, target) ?? []);
  return cause ? { is: 'wrong', node, cause } : { is: 'missing', node };
}

/** Explains in one sentence why the cluster cannot fence a node. */
export function describeFencingGap(gap: FencingGap): string {
  if ('cause' in gap) return gap.cause.message;
  if (gap.is === 'missing') return `the cluster has no device that can fence ${gap.node}`;
  return `${gap.ids.join(', ')} ${gap.ids.length > 1 ? 'are' : 'is'} not running`;
}
