import { readUnitState } from '../../../../facts/unit-state.ts';
import type { CommandChange } from '../../../../model/change.ts';
import { RefusedError } from '../../../../model/errors.ts';
import type { HostName } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import { ensureServiceState } from '../../../../steps/service.ts';
import { task } from '../../../../steps/task.ts';
import { unitJournalArgv, diagnoseWith } from '../../../../steps/diagnostics.ts';
import { advise, labSsh } from '../../../../model/hint.ts';

/**
 * Starts one of the cluster's systemd services on a node.
 * @param start - `systemctl start UNIT`
 */
export function ensureClusterUnitStarted(on: HostName, start: CommandChange): Task {
  const [, , unit = ''] = start.argv;
  const waitPolicy = { timeoutMs: 120_000, diagnose: diagnoseWith(unitJournalArgv(unit)) };
  const baseTask = ensureServiceState({ title: `Start ${unit} on ${on}`, waitPolicy }, start);
  return task(baseTask, async (readers) => {
    const [changes, { isMasked }] = await Promise.all([baseTask.plan(readers), readUnitState(readers.host, unit)]);
    if (changes.length === 0 || !isMasked) return changes;
    throw new RefusedError(
      `${unit} is masked on ${on}`,
      advise('to unmask it, run: ', labSsh(on, 'systemctl', 'unmask', unit)),
    );
  });
}

/**
 * Stops one of the cluster's systemd services on a node, if it is installed.
 * @param stop - `systemctl stop UNIT`
 */
export const ensureClusterUnitStopped = (on: HostName, stop: CommandChange): Task =>
  ensureServiceState({ title: `Stop ${stop.argv[2] ?? ''} on ${on}` }, stop);
