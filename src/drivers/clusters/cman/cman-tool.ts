import type { Lab } from '../../../config/lab.ts';
import { RefusedError } from '../../../model/errors.ts';
import type { HostName, HostReader } from '../../../model/host.ts';
import type { Task } from '../../../model/step.ts';
import { waitForCondition } from '../../../steps/task.ts';
import type { ClusterView } from '../view.ts';
import { readDeadCmanDaemon } from './daemons.ts';
import { diagnoseWith } from '../../../steps/diagnostics.ts';
import { labRestart, advise } from '../../../model/hint.ts';

/** Reads `cman_tool status` as key-value pairs. Returns undefined if cman is not running. */
export async function readCmanStatus(host: HostReader): Promise<ReadonlyMap<string, string> | undefined> {
  const { code, stdout } = await host.read(['cman_tool', 'status']);
  if (code !== 0) return undefined;
  const lines = [...stdout.matchAll(/^([^:\n]+):[ \t]*(.*)$/gm)];
  return new Map(lines.map(([, key = '', value = '']) => [key.trim(), value]));
}

/**
 * Whether fenced is trying to fence a node, which it does until it succeeds. group_tool(8) shows this as a state such
 * as FAIL_START_WAIT in cman 2, and as a victim count in cman 3.
 */
async function isFencingPending(guest: HostReader): Promise<boolean> {
  const { stdout } = await guest.read(['group_tool', 'ls']);
  return /^fence\s.*\sFAIL_\w+|^victim count\s+[1-9]/m.test(stdout);
}

/** Reads one guest's view of the cluster. Returns undefined if cman is not running or has not joined. */
export async function readCmanView(guest: HostReader): Promise<ClusterView | undefined> {
  const [status, nodes] = await Promise.all([readCmanStatus(guest), guest.read(['cman_tool', 'nodes'])]);
  if (status?.get('Membership state') !== 'Cluster-Member') return undefined;
  // The columns are Node, Sts, Inc, Joined and Name. The status M means member. Node 0 is the quorum disk.
  const rows = nodes.stdout.split('\n').map((line) => line.trim().split(/\s+/));
  const online = rows.filter(([nodeId, sts]) => sts === 'M' && nodeId !== '0').map((row) => row.at(-1) ?? '');
  const quorate = !(status.get('Quorum') ?? 'blocked').includes('blocked');
  const lost = rows.filter(([, sts]) => sts === 'X').map((row) => row.at(-1) ?? '');
  const unclean = lost.length > 0 && (await isFencingPending(guest)) ? lost : [];
  // With cman, any member can fence, because all of them run fenced(8).
  return { quorate, online, unclean, fencing: { xvm: online.join(' and ') } };
}

/** Waits until all nodes have joined and the cluster is quorate. Fails if a daemon has died on one of them. */
export function waitForCmanMembers(on: HostName, lab: Lab): Task {
  const settle = { timeoutMs: 120_000, diagnose: diagnoseWith(['cman_tool', 'nodes']) };
  return waitForCondition('Wait for all nodes to join the cluster', settle, async ({ host, on: reader }) => {
    const view = await readCmanView(host);
    if (!view) return 'cman is not running';
    const absent = lab.guests.filter(({ name }) => !view.online.includes(name)).map(({ name }) => name);
    if (absent.length > 0) return `not yet joined: ${absent.join(', ')}`;
    for (const guest of lab.guests) {
      const dead = await readDeadCmanDaemon(reader(guest.name));
      if (dead !== undefined)
        throw new RefusedError(`on ${guest.name}: ${dead}`, advise('to restart the guests, run: ', labRestart));
    }
    return view.quorate ? undefined : 'cluster activity is blocked until quorum is reached';
  });
}
