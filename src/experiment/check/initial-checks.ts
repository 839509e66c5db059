import { resolve } from 'node:path';
import { filterLabToNodes } from '../../config/nodes.ts';
import { listServiceResourceIds } from '../history/expectation.ts';
import { missingColocationCause } from '../observer/evidence/cluster.ts';
import { collectStartupEvidence } from '../observer/evidence/collect.ts';
import { describeExpectation } from '../observer/expectations.ts';
import { joinWithAnd } from '../../util/text.ts';
import type { FailureEvidence } from '../history/evidence.ts';
import { describeCauses } from '../report/wording/findings.ts';
import type { ScenarioRecord } from '../history/record.ts';
import type { Violation } from '../history/violation.ts';
import { listProbedEndpoints } from './batch-queue.ts';
import { findFixForFailure, toSuggestedFix } from './find-fix.ts';
import type { ConfigRisk } from '../clusters/inspection.ts';
import { readClusterProblems } from '../../drivers/cluster-health.ts';
import { formatProblemFix, isRiskWarning, listErrors } from '../../drivers/clusters/problems.ts';
import { checkHistory } from '../verdict/checkers/all.ts';
import { getDrivers } from '../../drivers/index.ts';
import { invalidInput, isExpectedFailure, type RunFailedError } from '../../model/errors.ts';
import { FirstRequestFailedError } from '../clients/start-clients.ts';
import { establishBaseline } from '../run/baseline.ts';
import { writeClientLauncher } from '../programs/test-environment.ts';
import type { CheckRun, SelectedResource } from './check-run.ts';
import { initialHealthScenarioName, risksScenarioName } from './scenarios/all.ts';
import { findAgentErrorLines } from '../history/error-lines.ts';
import { judgeScenario } from '../verdict/policy.ts';
import { describeViolation } from '../report/wording/violations.ts';
import { startMeasurement } from '../run/measurement.ts';
import { quoteArgv } from '../../model/quote.ts';
import { formatSessionHint } from '../../labs/session.ts';

/* The checks that `lab check` runs before injecting any fault. */

/** The placeholder resource ID for results that apply to the entire cluster. */
export const clusterWideResourceId = 'cluster';

const clusterResultDefaults = {
  resource: clusterWideResourceId,
  scenario: risksScenarioName,
  source: 'Pacemaker Explained',
};

const toEvidence = (detail: string): FailureEvidence => ({ type: 'cluster', detail });

function buildHealthRecord(from: number, observed: Partial<ScenarioRecord>): ScenarioRecord {
  return { ...clusterResultDefaults, scenario: initialHealthScenarioName, from, to: Date.now(), ...observed };
}

function addConfigViolation(
  run: CheckRun,
  violation: Violation,
  details: Pick<ScenarioRecord, 'evidence' | 'fix'> = {},
): void {
  const resource = violation.resource ?? clusterWideResourceId;
  run.addRecord({ ...clusterResultDefaults, resource, violations: [violation], ...details });
}

/** Runs `read` and reports a failure as an `unknown` verdict. */
async function readOrReportUnknown(run: CheckRun, what: string, read: () => Promise<void>): Promise<void> {
  const from = Date.now();
  await read().catch((error: unknown) => {
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    const detail = `cannot read ${what}: ${error.message}`;
    run.addRecord(buildHealthRecord(from, { violations: [{ type: 'inconclusive', detail }] }));
  });
}

/**
 * Reports how the lab differs from the user's configuration. A node that cannot be fenced is always reported,
 * because the selected scenarios might only target other nodes.
 */
export async function reportConfigDifferences(run: CheckRun): Promise<void> {
  const { lab, hosts } = run.tested.context;
  const { cluster, fencing } = getDrivers(lab);
  const on = (name: string) => hosts.host(name);
  run.listener.onProgress('reading the cluster configuration');
  await readOrReportUnknown(run, 'the fence devices', async () => {
    const agents = fencing.agents(lab);
    const differences = await cluster.differences?.({ host: run.tested.firstNode, on }, filterLabToNodes(lab), agents);
    for (const message of differences?.changes ?? []) run.listener.onEvent({ event: 'note', message });
    // Deduplicate by message: a shared fence device produces the same one for each node.
    const gaps = new Map(differences?.fencingGaps.map((gap) => [gap.message, gap]));
    for (const { node, message, fix } of gaps.values())
      addConfigViolation(
        run,
        { type: 'fencing', node, detail: message },
        { fix: fix === undefined ? undefined : { message: fix } },
      );
  });
}

/**
 * Reports the risks that the other commands warn about. `reportConfigDifferences` has covered fencing, and
 * `establishBaseline` the replicas: only a fault shows whether they can take over without a promotion score.
 * @returns what they would call unhealthy
 */
async function reportClusterProblems(run: CheckRun): Promise<readonly Violation[]> {
  const { session, lab, hosts } = run.tested.context;
  const all = await readClusterProblems(lab, { host: run.tested.firstNode, on: (name) => hosts.host(name) });
  const problems = all.filter(({ area, name }) => area !== 'fencing' && name !== 'no-promotable-replica');
  for (const { message } of problems.filter(isRiskWarning)) addConfigViolation(run, { type: 'risk', detail: message });
  return listErrors(problems).map(({ message, fix }) => ({
    type: 'unhealthy',
    phase: 'setup',
    detail: `${message}; ${formatSessionHint(session, formatProblemFix(fix, lab.guests))}`,
  }));
}

/**
 * Inspects the guests, connects to the servers, and reports the derived expectations and blind spots.
 * @returns the record of the health check, which has not been reported yet
 */
export async function checkInitialHealth(
  run: CheckRun,
  selection: readonly SelectedResource[],
): Promise<ScenarioRecord> {
  const from = Date.now();
  const selected = selection.map(({ resource }) => resource);
  run.listener.onProgress('inspecting the guests');
  try {
    const { history, violations } = await establishBaseline(run.tested, selected);
    const { expectations } = run.tested.observer;
    const servers = expectations.filter(({ id }) =>
      selected.some((item) => listServiceResourceIds(item.id, expectations)[0] === id),
    );
    for (const server of servers) {
      const endpoints = listProbedEndpoints(run, [server.id]).map((endpoint) => endpoint.replace(/^:/, 'port '));
      run.listener.onEvent({ event: 'expectation', message: describeExpectation(server, expectations, endpoints) });
    }
    for (const violation of violations) {
      const causes = violation.type === 'not-colocated' ? [missingColocationCause] : [];
      addConfigViolation(run, violation, { evidence: causes.map(toEvidence) });
    }
    const isReady = checkHistory(history).length === 0;
    return buildHealthRecord(from, {
      histories: [history],
      violations: isReady ? await reportClusterProblems(run) : [],
    });
  } catch (error) {
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    const detail = `cannot inspect the guests: ${error.message}`;
    return buildHealthRecord(from, { violations: [{ type: 'inconclusive', detail }] });
  }
}

/** Records a failed `lab up` as a failed health check, with the logs of the server that failed to start. */
export async function diagnoseFailedUp({ tested }: CheckRun, upError: RunFailedError): Promise<ScenarioRecord> {
  const from = Date.now();
  const { barred = [], failed = [] } = tested.initialView;
  const detail = barred[0] ? `${barred[0].resource} failed to start (${failed.join('; ')})` : upError.reason;
  const common = { phase: 'setup', detail } as const;
  const failedStarts = barred.map(({ resource, guest }): Violation => {
    return { ...common, type: 'action-failed', action: 'start', resource, primitive: resource, node: guest };
  });
  const fromServer = await collectStartupEvidence(tested);
  const isExplained = fromServer.some(({ type }) => type === 'log' || type === 'wrapper-unit');
  const fromAgent = isExplained ? [] : findAgentErrorLines(upError.detail.join('\n')).map(toEvidence);
  const violations = [...failedStarts, { ...common, type: 'unhealthy' } as const];
  return buildHealthRecord(from, { violations, evidence: [...fromAgent, ...fromServer] });
}

const describeForecast = (undecided: readonly string[]) =>
  'every service will recover from a node failure, a resource failure or a resource move' +
  (undecided.length > 0 ? `, provided that the agent for ${joinWithAnd(undecided)} selects a replica to promote` : '');

/**
 * Reports the scheduler's predictions and configuration risks. Collects fixes even if `risks` is not selected.
 * @param healthRecord - if this check failed, its causes are not repeated, and no predictions are made
 */
export async function reportRisks(
  run: CheckRun,
  selection: readonly SelectedResource[],
  healthRecord: ScenarioRecord,
): Promise<void> {
  const { tested } = run;
  const { context, inspection, nodes, resources } = tested;
  const expectations = tested.running.map((resource) => tested.getExpectation(resource));
  const ids = selection.flatMap(({ resource }) => listServiceResourceIds(resource.id, expectations));
  const health = judgeScenario(healthRecord, run.shared.policy);
  const shouldReport = ({ resource }: Pick<ConfigRisk, 'resource'>) =>
    run.isSelected(risksScenarioName) && (!resource || ids.includes(resource));

  run.listener.onProgress('simulating failures with the Pacemaker scheduler');
  await readOrReportUnknown(run, "the scheduler's predictions", async () => {
    const forecast = await inspection.forecast?.(run.tested.firstNode, resources, expectations, ids);
    run.shared.candidateFixes = forecast?.candidateFixes ?? [];
    if (health.verdict !== 'passed') return;
    run.shared.hasPredicted = forecast !== undefined && expectations.length > 0 && run.isSelected(risksScenarioName);
    const violations = forecast?.predictions.filter(shouldReport) ?? [];
    for (const { resource, failure, violation, causes, fix } of violations)
      addConfigViolation(
        run,
        { type: 'risk', resource, detail: `predicted: if ${failure}, ${describeViolation(violation)}` },
        { evidence: causes.map(toEvidence), fix: fix && toSuggestedFix(context.lab, fix) },
      );
    if (run.shared.hasPredicted && violations.length === 0)
      run.listener.onEvent({ event: 'prediction', message: describeForecast(forecast?.undecided ?? []) });
  });
  if (!run.isSelected(risksScenarioName)) return;
  await readOrReportUnknown(run, 'the configuration', async () => {
    const others = nodes.slice(1).map((name) => context.hosts.host(name));
    const risks = (await inspection.readRisks?.([run.tested.firstNode, ...others], context.lab)) ?? [];
    const causes = health.findings.flatMap(describeCauses);
    for (const { resource, message } of risks.filter(shouldReport))
      if (!causes.includes(message)) addConfigViolation(run, { type: 'risk', resource, detail: message });
  });
}

/** Reports a failed health check, after trying the candidate fixes. */
export async function reportUnhealthyCluster(
  run: CheckRun,
  selection: readonly SelectedResource[],
  health: ScenarioRecord,
): Promise<void> {
  const fix = await findFixForFailure(run, health, (copy) => checkInitialHealth(copy, selection));
  run.addRecord({ ...health, fix });
}

/** Reads the settings that explain how long each phase of an outage takes. */
export function loadFailoverSettings(run: CheckRun): Promise<void> {
  const { inspection, context, resources } = run.tested;
  return readOrReportUnknown(run, 'the cluster timeouts', async () => {
    run.shared.failoverSettings = await inspection.readFailoverSettings?.(run.tested.firstNode, context.lab, resources);
  });
}

/**
 * Runs the clients once against the healthy cluster. Otherwise, every scenario would blame a broken client on the
 * failover.
 * @throws InvalidInputError, InterruptedError
 */
export async function assertClientsWork(run: CheckRun): Promise<void> {
  try {
    await (await startMeasurement(run.tested, run.runner, run.options, []))?.stop();
  } catch (error) {
    if (!(error instanceof FirstRequestFailedError)) throw error;
    const { read = '', write } = run.options.clients ?? {};
    const launcher = await writeClientLauncher(run.tested.context);
    const toCommand = (program: string, ...args: readonly string[]) => quoteArgv([launcher, resolve(program), ...args]);
    const hints = [
      'the cluster is healthy, so check the client program and the server it connects to',
      `to read by hand, run:\n    ${toCommand(read)}`,
      ...(write === undefined ? [] : [`to write by hand, run:\n    ${toCommand(write, '1')}`]),
    ];
    if (!run.tested.context.place.capabilities.joinNetwork)
      hints.push(
        "clients run on this machine, which may have no route to the lab's network; " +
          'if so, send each request from a guest, with ssh GUEST COMMAND',
      );
    throw invalidInput('clients', error.message, hints.join('\n  '));
  }
}
