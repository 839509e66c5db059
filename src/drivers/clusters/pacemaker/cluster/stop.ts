import { command, type CommandChange } from '../../../../model/change.ts';
import type { HostName } from '../../../../model/host.ts';
import { sh } from '../../../../model/sh.ts';
import type { HostReaders, Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import { listReplicaNodes } from '../../view.ts';
import confirmOff from '../fencing/confirm-off.sh';
import { readPacemakerState } from '../crm-mon.ts';
import { ensureClusterUnitStopped } from './services.ts';
import { diagnoseWith } from '../../../../steps/diagnostics.ts';

/** Stops Pacemaker. If a resource failed to stop, Pacemaker would wait to be fenced, so it is killed instead. */
export function ensurePacemakerStopped(on: HostName, stop: CommandChange): Task {
  const gracefulStop = ensureClusterUnitStopped(on, stop);
  const kill = command(['sh', '-c', 'systemctl stop --no-block pacemaker; systemctl kill --signal KILL pacemaker'], {
    why: 'kill Pacemaker because a resource failed to stop on this node',
  });
  return task(gracefulStop, async (readers) => {
    const changes = await gracefulStop.plan(readers);
    const state = changes.length > 0 ? await readPacemakerState(readers.host) : undefined;
    const isStuck = state?.failed.some((text) => text.includes(`_stop_0 on ${on}:`));
    return isStuck ? [kill, ...changes] : changes;
  });
}

/**
 * Stops Pacemaker on a node that runs only replicas. The primary must stop last: otherwise a replica may be
 * promoted in the meantime, and the pgsql agent refuses to restart a primary that stopped before its replicas.
 */
export function ensureReplicaStopped(on: HostName, stop: CommandChange): Task {
  const stopTask = ensurePacemakerStopped(on, stop);
  return task({ title: `Stop ${on} first if it is a replica`, once: true }, async (readers) => {
    const state = await readPacemakerState(readers.host);
    return state && listReplicaNodes(state).includes(on) ? stopTask.plan(readers) : [];
  });
}

/**
 * Tells Pacemaker which nodes are powered off. It will not shut down until every lost node is fenced, and some
 * fence devices would power the node back on.
 */
export function ensureOffNodesConfirmed(
  on: HostName,
  readPoweredOffGuests: (readers: HostReaders) => Promise<readonly string[]>,
): Task {
  const title = `Tell Pacemaker on ${on} which nodes are powered off`;
  const waitPolicy = { timeoutMs: 0, diagnose: diagnoseWith(['crm_mon', '-1']) };
  return task({ title, waitPolicy, once: true }, async (readers) => {
    const off = await readPoweredOffGuests(readers);
    const view = off.length === 0 ? undefined : await readPacemakerState(readers.host);
    // A node that has just lost power still appears online until the token times out.
    const unconfirmed = off.filter((name) => view && [...view.online, ...view.unclean].includes(name));
    if (unconfirmed.length === 0) return [];
    return [command(sh(confirmOff, ...unconfirmed), { why: `stonith_admin --confirm ${unconfirmed.join(', ')}` })];
  });
}
