import { resolve } from 'node:path';
import { describeClusterEvent, type TimedClusterEvent } from '../history/events.ts';
import { listClientCheckers } from '../verdict/checkers/client-checkers.ts';
import type { ClientConfig } from '../clients/client-options.ts';
import { type Experiment, AnomalyError } from '../run/experiment.ts';
import { runUserProgram } from '../programs/run-program.ts';
import type { TestEnvironment } from '../programs/test-environment.ts';
import { runWithProcessCleanup } from '../run/test-lock.ts';
import type { TestRun } from './runs.ts';

interface UserTestOptions extends Pick<Experiment, 'command'> {
  /** The timeout, in milliseconds. */
  readonly within: number;
  readonly clients?: ClientConfig;
}

/**
 * Matches failures with agent output, which the test itself cannot see. Monitor failures are excluded because tests
 * cause them on purpose.
 */
const isInformativeFailure = ({ failure }: TimedClusterEvent) =>
  failure?.output !== undefined && failure.operation !== 'monitor';

/** Creates the experiment for one `lab test` program, which passes if it exits with 0. */
export const createUserTestExperiment = (
  { path, seed, logs }: TestRun,
  { env, wrap }: TestEnvironment,
  { command, within, clients }: UserTestOptions,
): Experiment => ({
  name: logs,
  command,
  seed,
  clients,
  checkers: listClientCheckers(clients),
  async scenario({ signal, log, events }) {
    const { failure } = await runWithProcessCleanup((markerEnv) =>
      runUserProgram(wrap([resolve(path)]), { ...env, ...markerEnv, LAB_SEED: String(seed) }, within, signal, log),
    );
    if (failure === undefined) return;
    const cause = events().find(isInformativeFailure);
    throw new AnomalyError(undefined, cause ? `${failure}; before that, ${describeClusterEvent(cause)}` : failure);
  },
});
