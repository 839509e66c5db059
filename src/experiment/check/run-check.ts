import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type LabContext, withLabContext } from '../../context/context.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { confirmDangerousCommand } from '../../context/confirm.ts';
import { listOutOfMemoryGuests } from '../../context/diagnosis.ts';
import { describeOomKills } from '../../doctor/checks/memory.ts';
import { emitNotice, type Session } from '../../context/session.ts';
import { getGuestByName } from '../../config/lab.ts';
import { renamedScenarios } from '../../config/renamed-settings.ts';
import { invalidInput, LabError, type RunFailedError, formatErrorWithCauses } from '../../model/errors.ts';
import { writeTrackedFile } from '../report/manifest.ts';
import { applyPolicy } from '../verdict/policy.ts';
import type { CheckRecording, Exemption, PolicySettings } from '../history/record.ts';
import type { ScenarioResult } from '../report/wording/results.ts';
import { isStreamPath, prepareJunitFile } from '../report/junit-file.ts';
import { prepareReportsDirectory } from '../report/reports.ts';
import { getDefaultMaxDowntimeMs, resolveClientConfig, type ClientOptions } from '../clients/client-options.ts';
import { createTestbed, warnIfEmulated } from '../run/testbed.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import { canCreateCheckpoint, restoreAndDeleteCheckpoint } from '../run/checkpoint.ts';
import { getClusterInspector, type ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { getSlowestMonitorMs } from '../run/rule.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { acquireTestLock } from '../run/test-lock.ts';
import { removeWorkerClusters } from '../run/worker-clusters.ts';
import { type CheckRunOptions, CheckRun, type CoverageGap, type CheckListener, SharedCheckState } from './check-run.ts';
import { listPossibleWorkers, getFixTestLab } from './worker-count.ts';
import { runAllScenarios } from './run-all-scenarios.ts';
import { selectResources } from './select-resources.ts';
import { openTestedCluster, startLab } from './start-lab.ts';
import { readPackagedAgentIds } from './agents/test-agents.ts';
import { listAgentExemptions, parseAcceptedRisks } from './exemptions.ts';
import { renderCheckJunit } from './check-junit.ts';
import { listFailureMessages } from './report-verdicts.ts';
import { ResultCollector } from './result-collector.ts';
import { resolveScenarioAlias } from '../history/scenario-aliases.ts';
import { listScenarioNames } from './scenarios/all.ts';
import { assertNotSimulated } from '../../context/simulation.ts';

export interface LabCheckOptions
  extends ClientOptions, CheckListener, Omit<CheckRunOptions, 'clients' | 'maxProbeDowntimeMs'> {
  /** The IDs of the groups, clones and primitives to test. If empty, all user-defined resources are tested. */
  readonly resources: readonly string[];
  /** Where to write the results as JUnit XML. */
  readonly junit?: string;
  /** Approves the prompts from `lab up`, and allows the check on hosts that cannot be restored afterwards. */
  readonly yes?: boolean;
  /** How many clusters run scenarios in parallel. Defaults to as many as the machine can handle. */
  readonly jobs?: number;
  /** The command that repeats the run, shown in the report. */
  readonly command: string;
}

/** The outcome of `lab check`. */
export interface LabCheckSummary {
  readonly results: readonly ScenarioResult[];
  readonly gaps: readonly CoverageGap[];
  readonly exitCode: 0 | 1;
  /** The error that prevented some scenarios from running, or the lab from being restored. */
  readonly error?: string;
  /** False if only the final restore failed. */
  readonly isAborted: boolean;
  /** The path of report.html. */
  readonly report: string;
}

const command = 'lab check';

/**
 * Implements `lab check`: runs the selected services through the selected scenarios.
 * @throws InvalidInputError before any scenario runs
 * @throws ClusterStartError, LockHeldError, DeclinedError, InterruptedError
 */
export async function runLabCheck(session: Session, given: LabCheckOptions): Promise<LabCheckSummary> {
  const options = { ...given, only: given.only?.map(resolveScenarioAlias) };
  const lab = loadLabConfig(session);
  const unknown = options.only?.find((name) => !listScenarioNames(lab).includes(name));
  const newName = unknown && renamedScenarios.get(unknown);
  if (newName) throw invalidInput('--only', `scenario "${unknown}" was renamed to "${newName}" in lab 2.0`);
  if (unknown !== undefined)
    throw invalidInput(
      '--only',
      `unknown scenario "${unknown}"; available scenarios: ${listScenarioNames(lab).join(', ')}`,
    );
  getClusterInspector(lab, command);
  parseAcceptedRisks(lab);
  if (options.on !== undefined) getGuestByName(lab, options.on, 'node');
  resolveClientConfig(lab, options);
  prepareReportsDirectory(['check']);
  const shared = new SharedCheckState();
  const results: ScenarioResult[] = [];
  const writeJunit = (outcome?: Pick<LabCheckSummary, 'gaps' | 'error'>) => {
    if (options.junit === undefined || (isStreamPath(options.junit) && !outcome)) return;
    const { gaps, error } = outcome ?? { gaps: [], error: unfinishedMessage };
    writeFileSync(options.junit, renderCheckJunit(results, gaps, error));
  };
  const onResult = (result: ScenarioResult) => {
    results.push(result);
    writeJunit();
    options.onResult(result);
  };
  if (options.junit !== undefined) prepareJunitFile(options.junit);
  writeJunit();
  let release: (() => void) | undefined;
  try {
    await withLabContext(session, async (context) => {
      shared.workers = listPossibleWorkers(context, options.jobs);
      shared.fixTestLab = getFixTestLab(context);
      await confirmDestructiveCheck(context, options);
    });
    const copies = shared.fixTestLab ? [...shared.workers, shared.fixTestLab] : shared.workers;
    const sandboxHosts = copies.map(({ sandbox }) => sandbox);
    release = await acquireTestLock(session, sandboxHosts);
    // Remove any worker clusters left behind by a killed run.
    await removeWorkerClusters(session, copies);
    const upError = await startLab(session, options.yes);
    const summary = await withLabContext(session, (context) =>
      runCheckExperiment(context, { ...options, onResult }, shared, upError),
    );
    writeJunit(summary);
    return summary;
  } catch (error) {
    writeJunit({ gaps: [], error: `${unfinishedMessage}: ${formatErrorWithCauses(error)}` });
    throw error;
  } finally {
    release?.();
  }
}

const unfinishedMessage = 'lab check exited before all scenarios had finished';

/**
 * Asks for confirmation before disrupting guests that cannot be restored.
 * @throws DeclinedError, InvalidInputError
 */
async function confirmDestructiveCheck(context: LabContext, { yes }: LabCheckOptions): Promise<void> {
  const { session, lab } = context;
  assertNotSimulated(context, command, 'cannot run resource agents');
  if (yes || canCreateCheckpoint(context)) return;
  const warning =
    'lab check powers off guests, kills server processes and temporarily renames files that resources use.';
  await confirmDangerousCommand(
    session,
    command,
    `${warning} The guests in ${lab.name} cannot be restored from a snapshot afterwards. Continue?`,
  );
}

/** @param upError - the error from `lab up`, if it failed */
async function runCheckExperiment(
  context: LabContext,
  options: LabCheckOptions,
  shared: SharedCheckState,
  upError?: RunFailedError,
): Promise<LabCheckSummary> {
  const tested = await openTestedCluster(context, upError);
  const selection = selectResources(tested.resources, options.resources);
  await assertFailoverEnabled(tested);
  const isEmulated = await warnIfEmulated(context);
  shared.policy = await readPolicySettings(tested);
  let run: CheckRun | undefined;
  const collector = new ResultCollector(options, shared.policy);
  const scenario = async (runner: ExperimentRunner) => {
    run = new CheckRun(
      tested,
      runner,
      resolveRunOptions(tested, options, isEmulated),
      collector.createListener(runner),
      shared,
    );
    await runAllScenarios(run, selection, upError, options.jobs);
  };
  const failures = () => listFailureMessages(collector.results);
  const interruptHint = canCreateCheckpoint(context)
    ? undefined
    : 'the last fault may still be active; to clear it, run: lab up';
  const experiment = { name: 'check', command: options.command, interruptHint, scenario, checkers: [failures] };
  const restore = async () => {
    // Restoring a VM also restores its count of OOM kills.
    if (!context.session.signal?.aborted) shared.outOfMemory.push(...(await listOutOfMemoryGuests(context)));
    return run && endCheckpoint(run, upError === undefined);
  };
  const { violations, report } = await runExperiment(createTestbed(context), experiment).catch(
    async (error: unknown) => {
      const restoreError = await restore();
      if (restoreError !== undefined) emitNotice(context.session, restoreError);
      await reportOomKills(context, shared, options);
      throw error;
    },
  );
  if (!run?.checkpoint) await run?.resetIfDirty();
  const abortError = violations.find((text) => !failures().includes(text));
  const restoreError = await restore();
  // If a restore aborted the run, the final one usually fails in the same way, though perhaps on another node.
  const isRepeated = abortError && restoreError?.startsWith(abortError.replace(/: .*/s, ''));
  const errors = isRepeated ? [restoreError] : [abortError, restoreError];
  const error = errors.filter((text) => text !== undefined).join('; ') || undefined;
  const { records, results, gaps } = collector;
  const recording: CheckRecording = { ...shared.policy, records, hasPredicted: run?.hasPredicted, error };
  writeTrackedFile(join(dirname(report), 'recording.json'), JSON.stringify(recording));
  const { exitCode } = applyPolicy(recording);
  if (exitCode !== 0) await reportOomKills(context, shared, options);
  return { results, gaps, exitCode, error, isAborted: abortError !== undefined, report };
}

/**
 * Leaves the cluster as it was before the check, and deletes the snapshot.
 * @returns an error message, or undefined on success
 */
async function endCheckpoint(run: CheckRun, wasHealthy: boolean): Promise<string | undefined> {
  if (!run.checkpoint) return undefined;
  if (run.isRestored) return run.checkpoint.remove().then(() => undefined);
  run.listener.onProgress('restoring the cluster');
  return restoreAndDeleteCheckpoint(run.checkpoint, wasHealthy);
}

function resolveRunOptions(tested: ClusterUnderTest, options: LabCheckOptions, isEmulated: boolean): CheckRunOptions {
  // A crash goes unnoticed until the next monitor, and pcs sets an interval of 60 s for systemd units.
  const defaultLimitMs = getDefaultMaxDowntimeMs(isEmulated) + getSlowestMonitorMs(tested.resources);
  return {
    ...options,
    clients: resolveClientConfig(tested.context.lab, options, isEmulated),
    maxProbeDowntimeMs: options.maxDowntime ?? defaultLimitMs,
  };
}

/** Reports the guests that ran out of memory, so that the failure is not blamed on the user's cluster. */
async function reportOomKills(context: LabContext, shared: SharedCheckState, { onInfo }: CheckListener): Promise<void> {
  if (context.session.signal?.aborted) return;
  const message = describeOomKills([...shared.outOfMemory, ...(await listOutOfMemoryGuests(context))]);
  if (message !== undefined) onInfo({ event: 'note', message });
}

/** Combines the risks that lab.yaml accepts with those that no configuration of the software can avoid. */
async function readPolicySettings(tested: ClusterUnderTest): Promise<PolicySettings> {
  const packagedAgentIds = await readPackagedAgentIds(tested);
  const { scenarios = [], why: reason = '' } = tested.inspection.inherentSplitBrain ?? {};
  const primitives = tested.resources.flatMap((resource) => resource.primitives);
  const exemptions = [
    ...parseAcceptedRisks(tested.context.lab),
    ...scenarios.map((scenario): Exemption => ({ type: 'split-brain', scenario, reason })),
    ...listAgentExemptions(primitives, packagedAgentIds),
  ];
  return { exemptions, packagedAgentIds };
}

/** @throws LabError if the cluster is set not to start resources, as they would stay down even after a reboot */
async function assertFailoverEnabled(tested: ClusterUnderTest): Promise<void> {
  const off = (await tested.view()).switchedOff?.find(({ name }) => name !== 'stonith-enabled');
  if (off)
    throw new LabError(`failover is disabled: ${off.message}`, `lab ssh ${tested.nodes[0] ?? ''} -- ${off.undo}`);
}
