import { provisionLab } from '../../api/up.ts';
import { toQuietSession } from '../../labs/session.ts';
import type { CandidateFix, TopLevelResource } from '../clusters/inspection.ts';
import type { ExperimentRunner } from '../run/experiment.ts';
import type { LabCheckpoint } from '../run/checkpoint.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { HistoryRecorder } from '../run/history-recorder.ts';
import { judgeScenario, type ScenarioOutcome } from '../verdict/policy.ts';
import type { PolicySettings, ScenarioRecord } from '../history/record.ts';
import type { ScenarioResult } from '../report/wording/results.ts';
import type { WorkerCluster } from '../run/worker-clusters.ts';
import { agentScenarios, initialHealthScenarioName } from './scenarios/all.ts';
import type { FailoverSettings } from '../history/cluster-state.ts';
import { agentScenarioGroupName } from '../history/scenario-names.ts';
import type { MeasurementOptions } from '../run/measurement.ts';
import { addOutcomeToReport } from '../run/report-verdicts.ts';
import { SharedMachine } from './shared-machine.ts';
import { isFailingVerdict } from '../report/data.ts';

/** Emitted when `lab check` starts on a service. */
export interface ResourceCheckStartEvent {
  readonly event: 'resource';
  /** The service's ID. */
  readonly resource: string;
  /** The service's primitives. Empty if the service is itself a single primitive. */
  readonly contains: readonly string[];
  /** The probed endpoints, such as `192.168.77.100:80`. A port without an address is on the active guest. */
  readonly endpoints: readonly string[];
  /** What measures the service's downtime. Undefined if nothing can. */
  readonly measuredBy?: 'write-client' | 'read-client' | 'probe';
}

/**
 * An informational message: something that `lab` changed (`note`), a condition that a service must meet
 * (`expectation`), or what the scheduler would do (`prediction`).
 */
export interface CheckInfoEvent {
  readonly event: 'note' | 'expectation' | 'prediction';
  readonly message: string;
}

/** State shared by all clusters in one `lab check` run. */
export class SharedCheckState {
  /** The scenarios that have finished on any cluster, each judged on its own. Used to plan the remaining ones. */
  readonly finished: ScenarioOutcome[] = [];
  policy: PolicySettings = { exemptions: [], packagedAgentIds: [] };
  /** The available worker clusters. */
  workers: readonly WorkerCluster[] = [];
  readonly machine = new SharedMachine();
  /** Whether the scheduler made any predictions. */
  hasPredicted = false;
  /** Set once any cluster was unhealthy before a fault, which makes later results meaningless. */
  wasUnhealthy = false;
  candidateFixes: readonly CandidateFix[] = [];
  /** Undefined without Pacemaker. */
  failoverSettings: FailoverSettings | undefined;
  /** The cluster used to verify fixes. Undefined if the lab cannot be cloned. */
  fixTestLab: WorkerCluster | undefined;
  /** Maps each attempted fix to the scenario that passed with it, or to undefined if it did not help. */
  readonly fixAttempts = new Map<CandidateFix, Promise<string | undefined>>();
  /** The guests that have run out of memory on any cluster. May contain duplicates. */
  readonly outOfMemory: string[] = [];
}

/** Something that could go wrong in production but was not tested, and the reason. */
export interface CoverageGap {
  readonly what: string;
  readonly why: string;
}

/** What a cluster has observed, before any policy is applied. `worker` names the worker cluster's recording. */
export type CheckRunEvent =
  | ResourceCheckStartEvent
  | CheckInfoEvent
  | { readonly event: 'gap'; readonly gap: CoverageGap }
  | { readonly event: 'record'; readonly record: ScenarioRecord; readonly worker?: string };

/** Receives the output of `lab check`. */
export interface CheckListener<Event = ResourceCheckStartEvent | CheckInfoEvent | ScenarioResult> {
  readonly onEvent: (event: Event) => void;
  /** Called with a description of the current activity. */
  readonly onProgress: (text: string) => void;
}

/** A resource selected by the user, with the IDs of the primitives whose agents should be tested. */
export interface SelectedResource {
  readonly resource: TopLevelResource;
  readonly primitives: readonly string[];
}

/** The user's options that apply to each cluster in a `lab check` run. */
export interface CheckRunOptions extends MeasurementOptions {
  /** The scenarios to run. Defaults to all. */
  readonly only?: readonly string[];
  /** The guest that faults should target. The service is moved there first. */
  readonly on?: string;
  /** Formats `lab check` with these arguments, as the user has to run it. */
  readonly formatCheckCommand: (args: readonly string[]) => string;
}

/** Like `addOutcomeToReport`, but also fails the experiment if the scenario failed. */
export function addCheckOutcome(runner: ExperimentRunner, outcome: ScenarioOutcome, worker?: string) {
  const results = addOutcomeToReport(runner, outcome, worker);
  for (const { verdict, message } of results) if (isFailingVerdict(verdict)) runner.addFailure(message);
  return results;
}

/** The state of `lab check` on one cluster. */
export class CheckRun {
  readonly tested: ClusterUnderTest;
  readonly runner: ExperimentRunner;
  readonly options: CheckRunOptions;
  readonly shared: SharedCheckState;
  listener: CheckListener<CheckRunEvent>;
  /** Whether a scenario left the cluster in a state that the next one must not build on. */
  isDirty = false;
  /** Whether a fault has been injected since the last reset. */
  hasHadFault = false;
  /** Whether the cluster is back at its checkpoint, and has run its last scenario. */
  isRestored = false;
  /** The snapshot from before the first fault. Undefined until it is taken, or if snapshots are unavailable. */
  checkpoint: LabCheckpoint | undefined;
  /** On a worker cluster, the name of its own recording. */
  workerName: string | undefined;

  constructor(
    tested: ClusterUnderTest,
    runner: ExperimentRunner,
    options: CheckRunOptions,
    listener: CheckListener<CheckRunEvent>,
    shared: SharedCheckState,
  ) {
    this.shared = shared;
    this.tested = tested;
    this.runner = runner;
    this.options = options;
    this.listener = listener;
  }

  /** Whether any damage to the guests can be undone. */
  get canRestore(): boolean {
    return this.checkpoint !== undefined;
  }

  isSelected(scenario: string): boolean {
    const isNamed = (name: string) =>
      name === scenario || (name === agentScenarioGroupName && scenario in agentScenarios);
    return this.options.only?.some(isNamed) ?? true;
  }

  /**
   * Passes a scenario's observations to the listener. Its times default to now.
   * @param victim - the guest that a rerun must target
   */
  addRecord(observed: Omit<ScenarioRecord, 'from' | 'to'> & Partial<ScenarioRecord>, victim?: string): void {
    const { resource, scenario } = observed;
    const isKnownResource = this.tested.resources.some((candidate) =>
      [candidate, ...candidate.primitives].some(({ id }) => id === resource),
    );
    const rerun = this.options.formatCheckCommand([
      ...(isKnownResource ? [resource] : []),
      ...(scenario === initialHealthScenarioName ? [] : ['--only', scenario]),
      ...(victim ? ['--on', victim] : []),
    ]);
    const record = { from: Date.now(), to: Date.now(), ...observed, rerun };
    const outcome = judgeScenario(record, this.shared.policy);
    this.shared.finished.push(outcome);
    if (this.workerName !== undefined) addCheckOutcome(this.runner, outcome);
    this.listener.onEvent({ event: 'record', record, worker: this.workerName });
  }

  addGap(what: string, why: string): void {
    this.listener.onEvent({ event: 'gap', gap: { what, why } });
  }

  /**
   * Resets a dirty cluster to its initial state. Without a snapshot, it can only be repaired.
   * @throws LabError
   */
  async resetIfDirty(): Promise<void> {
    if (!this.isDirty) return;
    this.listener.onProgress('restoring the cluster');
    this.runner.logRepair(this.checkpoint ? 'lab snapshot restore' : 'lab up');
    if (this.checkpoint) await this.checkpoint.restore();
    else if (!(await new HistoryRecorder(this.tested).clearFaults()))
      await provisionLab(toQuietSession(this.tested.context.session), { skipsHealthChapter: true });
    this.isDirty = false;
    this.hasHadFault = false;
  }
}
