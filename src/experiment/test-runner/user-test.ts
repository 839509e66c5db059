import { resolve } from 'node:path';
import { describeClusterEvent, type TimedClusterEvent } from '../history/events.ts';
import type { ClientConfig } from '../clients/client-options.ts';
import type { Experiment } from '../run/experiment.ts';
import { listPossibleFaults, readCallLog } from '../programs/call-log.ts';
import { runUserProgram } from '../programs/run-program.ts';
import { runWithProcessCleanup } from '../run/test-processes.ts';
import type { TestRun } from './runs.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import type { PolicySettings } from '../history/record.ts';
import { isClusterManaged } from '../../drivers/manual-cluster.ts';
import { getDrivers } from '../../drivers/index.ts';
import { flatMapAsync } from '../../util/async-arrays.ts';
import { readVirtualIps } from '../observer/virtual-ips.ts';
import { parseAcceptedRisks } from '../run/policy-settings.ts';
import { collectRequests, withCpuPressure } from '../run/measurement.ts';
import { summarizeHistory } from '../report/wording/findings.ts';
import type { LabContext } from '../../labs/context.ts';

/** The clients that run during each test, and what is needed to judge their requests. */
export interface TestClients {
  readonly config: ClientConfig;
  /** A history without requests. It has no periods, because `lab` does not know which faults a test injects. */
  readonly history: FaultHistory;
  readonly policy: PolicySettings;
}

interface UserTestOptions extends Pick<Experiment, 'command'> {
  /** The timeout, in milliseconds. */
  readonly within: number;
  readonly clients?: TestClients;
}

/**
 * Reads from a healthy cluster whether its clients choose a node themselves.
 * @throws LabError
 */
export async function prepareTestClients(context: LabContext, config: ClientConfig): Promise<TestClients> {
  const { lab } = context;
  const fences = isClusterManaged(lab) && !getDrivers(lab).cluster.service;
  const virtualIps = await flatMapAsync(fences ? [] : lab.guests, ({ name }) => readVirtualIps(context, name));
  return {
    config,
    history: { fences, hasVirtualIp: virtualIps.length > 0 || undefined, expectations: [], periods: [] },
    policy: { exemptions: parseAcceptedRisks(lab), packagedAgentIds: [] },
  };
}

/**
 * Matches failures with agent output, which the test itself cannot see. Monitor failures are excluded because tests
 * cause them on purpose.
 */
const isInformativeFailure = ({ failure }: TimedClusterEvent) =>
  failure?.output !== undefined && failure.operation !== 'monitor';

/** Creates the experiment for one `lab test` program. It must exit with 0, and the clients must see no violation. */
export const createUserTestExperiment = (
  { path, seed, logs }: TestRun,
  { command, within, clients }: UserTestOptions,
): Experiment => ({
  name: logs,
  command,
  seed,
  async scenario(runner) {
    const { signal, log, events, addFailure, addWarning } = runner;
    const { env, wrap } = await runner.environment();
    const source = clients && (await withCpuPressure(runner, await runner.startClients(clients.config)));
    const { failure } = await runWithProcessCleanup((markerEnv) =>
      runUserProgram(wrap([resolve(path)]), { ...env, ...markerEnv, LAB_SEED: String(seed) }, within, signal, log),
    );
    const cause = events().find(isInformativeFailure);
    if (failure !== undefined) addFailure(cause ? `${failure}; before that, ${describeClusterEvent(cause)}` : failure);
    if (!clients || !source) return;
    const known = { ...clients.history, possibleFaults: listPossibleFaults(readCallLog(env.LAB_CALLS)) };
    const history = { ...known, ...(await collectRequests(source, known)) };
    const { verdict, message, warnings } = summarizeHistory(history, clients.policy);
    if (verdict !== 'passed') addFailure(message);
    warnings.forEach(addWarning);
  },
});
