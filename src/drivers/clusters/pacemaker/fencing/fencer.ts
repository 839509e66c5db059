import { command, wait } from '../../../../model/change.ts';
import type { HostName, HostReader } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import { describeMissingState, readPacemakerState } from '../crm-mon.ts';
import { diagnoseWith } from '../../../../steps/diagnostics.ts';

/*
 * Pacemaker's fencer reads the cluster configuration at startup. On a busy guest it gives up after about 15 s and
 * runs unconfigured, without the node IDs. dlm_controld uses those IDs to ask whether a lost node was fenced, so
 * the shared disk hangs indefinitely the next time that happens.
 */

const startMessage = 'Starting Pacemaker fencer';
const stopMessage = "Caught 'Terminated' signal";
const connectFailedMessage = 'Could not connect to the CIB manager';

/**
 * Whether the running fencer failed to load its configuration, according to its log since the last start or stop.
 */
export async function isFencerUnconfigured(guest: HostReader): Promise<boolean> {
  const messages = `${startMessage}|${stopMessage}|${connectFailedMessage}`;
  const journal = ['journalctl', '-b', '-q', '--no-pager', '-o', 'cat', '-t', 'pacemaker-fenced'] as const;
  const { stdout } = await guest.read([...journal, '-g', messages]);
  return (
    stdout.lastIndexOf(connectFailedMessage) >
    Math.max(stdout.lastIndexOf(startMessage), stdout.lastIndexOf(stopMessage))
  );
}

/** Restarts all of Pacemaker, because its daemons depend on each other. The guest's resources are stopped first. */
export const restartPacemakerCommand = command(['systemctl', 'restart', 'pacemaker'], { timeoutMs: 600_000 });

/**
 * Restarts Pacemaker if a guest's fencer is unconfigured. Waits for the node to come online first, by which time
 * the fencer has either loaded the configuration or given up.
 */
export function ensureFencerConfigured(on: HostName): Task {
  // On a busy guest the restarted fencer may give up too, and only another restart helps, so allow many retries.
  // Each one waits for the node to come online, when the guest is less busy.
  const waitPolicy = {
    timeoutMs: 180_000,
    maxRetries: 20,
    diagnose: diagnoseWith(['journalctl', '-b', '-t', 'pacemaker-fenced']),
  };
  const title = `Check that the fencer on ${on} is configured`;
  return task({ title, waitPolicy }, async ({ host }) => {
    const [isUnconfigured, state] = await Promise.all([isFencerUnconfigured(host), readPacemakerState(host)]);
    if (!state) return [wait(await describeMissingState(host))];
    if (!state.online.includes(on)) return [wait(`${on} is not online`)];
    return isUnconfigured ? [restartPacemakerCommand] : [];
  });
}
