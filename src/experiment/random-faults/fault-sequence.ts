import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { type MeasurementOptions, startMeasurement, withCpuPressure } from '../run/measurement.ts';
import type { PolicySettings } from '../history/record.ts';
import type { Experiment, ExperimentResult, ExperimentRunner } from '../run/experiment.ts';
import {
  type FaultCommandArgs,
  IneffectiveFaultError,
  runFaultTest,
  formatFaultCommand,
} from '../run/run-fault-test.ts';
import { type ScenarioFigures, measureScenario } from '../verdict/measure.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import { summarizeHistory } from '../report/wording/findings.ts';
import { establishBaseline } from '../run/baseline.ts';
import { LabError } from '../../model/errors.ts';
import { hasConverged } from '../verdict/assess-period.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import { clearAllFaults } from '../faults/inject.ts';
import type { RequestSource } from '../clients/request-source.ts';
import { addOutcomeToReport } from '../run/report-verdicts.ts';
import { judgeScenario } from '../verdict/policy.ts';
import { listGuestsWhereActive } from '../clusters/instances.ts';
import { advise, labUp } from '../../model/hint.ts';

/** A cluster, and how it is measured and judged. */
export interface SequenceTarget {
  readonly tested: ClusterUnderTest;
  readonly measurement: MeasurementOptions;
  readonly policy: PolicySettings;
}

/** The faults to inject, one after another. */
export interface FaultSequence extends Pick<Experiment, 'name' | 'command' | 'seed' | 'onLine'> {
  /**
   * Returns fault number `n` (zero-based), or undefined to end the sequence.
   * @param count - how many faults have taken effect so far
   */
  readonly next: (n: number, count: number, ms: number) => FaultCommandArgs | undefined;
  /** Whether the sequence fails if any of its faults has no effect. */
  readonly needsAll?: boolean;
}

/** The outcome of running a sequence of faults. */
export interface FaultSequenceResult extends ExperimentResult {
  /** The faults that were injected, in order. */
  readonly injected: readonly FaultCommandArgs[];
  /** Maps each kind of fault that was not injected to the reason. */
  readonly skipped: ReadonlyMap<string, string>;
  /** What the clients or the probe measured over all faults. */
  readonly figures: ScenarioFigures;
}

/** Returns the `lab check` scenario that injects a fault, so that the risks accepted for it apply. */
export function getScenarioName(fault: string, fences: boolean): string {
  const renamed: Readonly<Record<string, string>> = {
    cut: 'partition',
    'kill-process': 'corosync-dies',
    'kill-resource': fences ? 'crash' : 'killed',
    'stop-unit': 'unit-stops',
  };
  return renamed[fault] ?? fault;
}

/**
 * Injects faults one at a time while the clients or the probe measure the service. Stops at the first violation, and
 * leaves the cluster as it is for the user to inspect.
 * @throws InterruptedError
 */
export async function runFaultSequence(
  target: SequenceTarget,
  { next, needsAll, ...experiment }: FaultSequence,
): Promise<FaultSequenceResult> {
  const { tested, measurement } = target;
  const injected: FaultCommandArgs[] = [];
  const skipped = new Map<string, string>();
  const histories: FaultHistory[] = [];

  async function scenario(runner: ExperimentRunner): Promise<void> {
    // The same clients run throughout, so that a later fault cannot lose earlier writes unnoticed.
    const clients = measurement.clients && (await runner.startClients(measurement.clients));
    const baseline = summarizeHistory((await establishBaseline(tested, tested.resources)).history);
    if (baseline.verdict !== 'passed') throw new LabError(`before any fault, ${baseline.message}`);
    for (let n = 0, args; (args = next(n, injected.length, Date.now() - runner.began)); n++) {
      const previous = histories.at(-1);
      if (previous && !hasConverged(previous)) throw new LabError(manualRecoveryMessage);
      const fault = await resolveTarget(tested, args);
      const source = await (clients
        ? withCpuPressure(runner, clients.fromNow())
        : startMeasurement(tested, runner, measurement, tested.running));
      try {
        const { history, hasPassed } = await testFault(target, runner, fault, source);
        injected.push(args);
        histories.push(history);
        if (!hasPassed) return;
      } catch (error) {
        if (!(error instanceof IneffectiveFaultError)) throw error;
        skipped.set(args[0], error.message);
        runner.log(`the fault did not take effect: ${error.message}`);
      }
    }
    const reasons = [...skipped].map(([name, reason]) => `the "${name}" fault did not take effect: ${reason}`);
    if (needsAll && reasons.length > 0) throw new LabError(reasons.join('; '));
    if (injected.length === 0) throw new LabError('no faults were injected');
  }
  const interruptHint = advise('the last fault may still be active; to clear it, run: ', labUp);
  const result = await runExperiment(createTestbed(tested.context), { ...experiment, interruptHint, scenario });
  // The cluster is not repaired after a violation, but no fault may outlive the run.
  await clearAllFaults(tested.context);
  return { ...result, injected, skipped, figures: measureScenario({ histories }) };
}

const manualRecoveryMessage =
  'cannot inject another fault, because the former primary needs manual recovery; set cluster.rejoin in lab.yaml';

/** Tests one fault, and adds its verdict to the report. The fault stays active after a violation. */
async function testFault(
  { tested, policy }: SequenceTarget,
  runner: ExperimentRunner,
  fault: FaultCommandArgs,
  source?: RequestSource,
) {
  const from = Date.now();
  const scenario = getScenarioName(fault[0], tested.inspection.fences);
  const shouldKeepFault = (soFar: FaultHistory) => summarizeHistory(soFar, policy, scenario).verdict === 'failed';
  const history = await runFaultTest(tested, runner, { faults: [fault], source, shouldKeepFault });
  const subject = formatFaultCommand(fault);
  const record = { resource: 'cluster', scenario, subject, source: '', from, to: Date.now(), histories: [history] };
  addOutcomeToReport(runner, judgeScenario(record, policy));

  const { verdict, message, warnings } = summarizeHistory(history, policy, scenario);
  const problem = verdict === 'unknown' ? `cannot determine whether the cluster survived: ${message}` : message;
  for (const warning of warnings) runner.addWarning(`${warning}, after ${subject}`);
  if (verdict !== 'passed') runner.addFailure(`${problem}, after ${subject}`);
  return { history, hasPassed: verdict === 'passed' };
}

/** Replaces a target such as `@web` with the guest on which that resource is currently active. */
async function resolveTarget(
  tested: ClusterUnderTest,
  [name, target, ...others]: FaultCommandArgs,
): Promise<FaultCommandArgs> {
  const resource = tested.running.find(({ id }) => `@${id}` === target);
  if (!resource) return [name, target, ...others];
  const [guest] = listGuestsWhereActive(await tested.view(), resource);
  if (guest === undefined) throw new LabError(`${resource.id} is not active on any guest`);
  return [name, guest, ...others];
}
