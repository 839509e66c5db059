import { isDeepStrictEqual } from 'node:util';
import { selectRestartChapters } from '../../../recipes/runs/parts.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import { clearAllFaults } from '../faults/inject.ts';
import { getGuestByName } from '../../config/lab.ts';
import { runChapters } from '../../api/run-chapters.ts';
import { awaitWithProgress } from '../../labs/session.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import { getDrivers } from '../../drivers/index.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { isExpectedFailure, RunFailedError } from '../../model/errors.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { sh } from '../../model/sh.ts';
import { joinWithAnd } from '../../util/text.ts';
import { describeClusterEvent } from '../history/events.ts';
import type { ExperimentRunner } from './experiment.ts';
import { collectViolationEvidence } from '../observer/evidence/collect.ts';
import {
  assessPeriod,
  getSettledAt,
  hasConverged,
  listSteadySamples,
  type PeriodProgress,
} from '../verdict/assess-period.ts';
import { checkPeriod, checkRequests } from '../verdict/checkers/all.ts';
import { checkSplitBrain, findSplitBrains } from '../verdict/checkers/split-brain.ts';
import { listPrimariesToRejoin } from '../verdict/rejoin.ts';
import { rejoinFormerPrimaries } from './rejoin.ts';
import { listGuestsByPowerState, isFaultActive } from '../history/samples.ts';
import type {
  FailedAction,
  RecoveryAction,
  FaultHistory,
  PeriodTimeouts,
  ObservationPeriod,
  FailoverRule,
  ClusterSample,
} from '../history/fault-history.ts';
import { getObserverTimeoutScale } from '../observer/dedicated-shell.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import type { RequestSource } from '../clients/request-source.ts';
import { collectRequests } from './measurement.ts';
import { buildUpChapters } from '../../api/up-chapters.ts';
import { toQuietContext } from '../../labs/context.ts';
import { labUp } from '../../model/hint.ts';

/** The long interval applies while the cluster is idle. */
const sampleIntervalMs = { short: 300, long: 750 };
/** The maximum age of the probe results that a verdict is based on. */
const maxProbeAgeMs = 1500;
/** Timeouts on an idle machine. */
const defaultTimeouts = { responseTimeoutMs: 45_000, startMs: 5000, maxBusyMs: 300_000 };
/** A leader that resumes, returns from a partition or has booted together with a rival needs time to step down. */
const stepDownMs = 10_000;
/** Raft leaders typically step down within two election timeouts. MongoDB's is the longest at 10 s. */
const staleLeaderMs = 30_000;

/** The minimum polling interval while nodes are starting. They take several seconds to join. */
const minStartPollMs = 150;

type Logs = Pick<ExperimentRunner, 'events' | 'logRepair'>;

/** Records the history of a fault. After each action, samples the cluster until it settles or is stuck. */
export class HistoryRecorder {
  #history: FaultHistory;
  readonly #tested: ClusterUnderTest;
  readonly #resources: readonly TopLevelResource[];
  readonly #runner: Logs | undefined;
  /** The first samples of the next period, such as those that showed a split-brain during an action. */
  readonly #earlySamples: ClusterSample[] = [];

  /**
   * @param runner - undefined if the logs are not being followed
   * @param resources - the resources that must be active
   */
  constructor(tested: ClusterUnderTest, runner?: Logs, resources = tested.running) {
    const expectations = resources.map((resource) => tested.getExpectation(resource));
    const canRejoin = tested.context.lab.cluster.rejoin?.length ? true : undefined;
    const hasVirtualIp = tested.observer.addresses.length > 0 || undefined;
    const serverIds = tested.observer.endpoints.map((endpoint) => endpoint.resources[0]);
    const { fences } = tested.inspection;
    this.#history = { fences, hasVirtualIp, serverIds, canRejoin, expectations, periods: [] };
    this.#tested = tested;
    this.#resources = resources;
    this.#runner = runner;
  }

  get history(): FaultHistory {
    return this.#history;
  }

  get #lastPeriod(): ObservationPeriod {
    return assertDefined(this.history.periods.at(-1), 'a period');
  }

  get lastSample(): ClusterSample {
    return assertDefined(this.history.periods.flatMap(({ samples }) => samples).at(-1), 'a sample');
  }

  /**
   * @param limits - overrides for the default timeouts
   * @returns whether the cluster is healthy and ready to fail over
   * @throws InterruptedError
   */
  async waitUntilHealthy(limits: Partial<PeriodTimeouts> = {}): Promise<boolean> {
    await this.#observe({ after: 'setup', message: '', at: Date.now() }, limits);
    return checkPeriod(this.history, this.#lastPeriod).length === 0;
  }

  /**
   * Like `waitUntilHealthy`, but counts the time for which the cluster has already been seen healthy and unchanged.
   * Only lab's recorders may have acted on the cluster since.
   */
  waitUntilStillHealthy(limits: Partial<PeriodTimeouts> = {}): Promise<boolean> {
    const { healthySince } = this.#tested;
    if (healthySince) this.#earlySamples.push(healthySince);
    return this.waitUntilHealthy(limits);
  }

  /**
   * Awaits an action, checking for split-brain whenever a guest acquires an IP address or mount in the meantime.
   */
  async watchDuring<T>(action: Promise<T>): Promise<T> {
    const { observer } = this.#tested;
    this.#tested.healthySince = undefined;
    const checkSplitBrain = async () => {
      const first = await observer.sample(this.#resources);
      if (findSplitBrains(this.history, first).length === 0) return;
      this.#earlySamples.push(first, await observer.sample(this.#resources, Date.now()));
    };
    let checks = Promise.resolve();
    observer.onGain = () => {
      checks = checks.then(checkSplitBrain);
      checks.catch(() => {}); // The caller receives this error once the action completes.
    };
    return action.finally(() => {
      observer.onGain = undefined;
      return checks;
    });
  }

  /**
   * Observes the cluster's reaction to an injected fault.
   * @param at - when the fault was injected, in epoch milliseconds
   * @throws InterruptedError
   */
  observeFault(
    message: string,
    at: number,
    rule: FailoverRule,
    limits: Partial<PeriodTimeouts>,
  ): Promise<PeriodProgress> {
    this.recordFault({ rule });
    return this.#observe({ after: 'fault', message, at }, limits);
  }

  /**
   * Clears all faults, then powers on guests and starts their cluster stack as an administrator would.
   * @returns whether the cluster is healthy again
   * @throws InterruptedError
   */
  async clearFaults(limits: Partial<PeriodTimeouts> = {}): Promise<boolean> {
    let progress = await this.#repair('end', 'lab fault end', () => clearAllFaults(this.#tested.context), limits);
    while (progress.state === 'settled' && progress.recoveryAction) {
      await this.collectEvidence();
      progress = await this.#recover(progress.recoveryAction, limits);
    }
    return hasConverged(this.history);
  }

  /**
   * Records the requests of the clients or the probe, once there are enough to judge the current period.
   * @throws InterruptedError
   */
  async recordRequests(source: RequestSource | undefined): Promise<void> {
    if (!source) return;
    const describeWait = () => 'waiting for requests to succeed steadily';
    const requests = await awaitWithProgress(
      this.#tested.context.session,
      describeWait,
      collectRequests(source, this.history, getSettledAt(this.history)),
    );
    this.#history = { ...this.#history, ...requests };
    const { operations } = requests.clients ?? {};
    if (operations) this.#updateLastPeriod({ hasReadFailed: !operations.findLast(({ f }) => f === 'read')?.answered });
  }

  /** Records the rule for a fault, or why the fault could not be injected. */
  recordFault(fields: Pick<FaultHistory, 'rule' | 'injectionError'>): void {
    this.#history = { ...this.#history, ...fields };
  }

  /**
   * Collects the evidence for any violations in the current period.
   * @throws InterruptedError
   */
  async collectEvidence(): Promise<void> {
    const { history } = this;
    const violations = [...checkPeriod(history, this.#lastPeriod), ...checkRequests(history)];
    if (violations.length === 0) return;
    const evidence = await collectViolationEvidence(this.#tested, history, this.lastSample, violations);
    this.#updateLastPeriod({ evidence });
  }

  #recover(action: RecoveryAction, limits: Partial<PeriodTimeouts>): Promise<PeriodProgress> {
    const { lab, hosts } = this.#tested.context;
    if (action === 'start') {
      const message = `lab started the cluster on ${joinWithAnd(Object.keys(this.lastSample.reported.out))}`;
      return this.#repair(action, message, () => startClusterNodes(this.#tested), limits);
    }
    if (action === 'rejoin') {
      const primaries = listPrimariesToRejoin(this.history, this.lastSample);
      const message = `lab ran cluster.rejoin on ${joinWithAnd([...new Set(primaries.map(({ guest }) => guest))])}`;
      return this.#repair(
        action,
        message,
        () => rejoinFormerPrimaries(this.#tested, primaries, this.lastSample),
        limits,
      );
    }
    const off = listGuestsByPowerState(this.lastSample, 'off');
    const powerOn = async () => {
      for (const guest of off.map((name) => getGuestByName(lab, name)))
        await runOrThrow(hosts.host(guest.host), getDrivers(lab).hypervisor.argv('start', guest));
    };
    return this.#repair(action, `lab powered on ${joinWithAnd(off)}`, powerOn, limits);
  }

  /** Performs a repair and observes the cluster afterwards, even if the repair failed. */
  async #repair(
    after: ObservationPeriod['after'],
    message: string,
    work: () => Promise<unknown>,
    limits: Partial<PeriodTimeouts>,
  ): Promise<PeriodProgress> {
    const action = { after, message, at: Date.now() };
    this.#runner?.logRepair(message);
    try {
      await this.watchDuring(work());
    } catch (error) {
      if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
      const reason = error instanceof RunFailedError ? error.reason : error.message;
      return this.#observe({ ...action, at: Date.now(), error: reason }, limits);
    }
    return this.#observe(action, limits);
  }

  async #observe(
    action: Pick<ObservationPeriod, 'after' | 'message' | 'at' | 'error'>,
    overrides: Partial<PeriodTimeouts>,
  ): Promise<PeriodProgress> {
    const { context, inspection } = this.#tested;
    const timeoutScale = await getObserverTimeoutScale(context);
    const reactionTimeoutMs = Math.max(
      inspection.recoversWithinMs,
      ...this.#resources.map((resource) => resource.reactsWithinMs),
    );
    const limits: PeriodTimeouts = {
      reactionTimeoutMs: reactionTimeoutMs * timeoutScale,
      responseTimeoutMs: defaultTimeouts.responseTimeoutMs * timeoutScale,
      startMs: defaultTimeouts.startMs * timeoutScale,
      stepDownMs: /^(setup|end)$/.test(action.after) && !inspection.fences ? stepDownMs * timeoutScale : 0,
      staleLeaderMs: inspection.fences || inspection.inherentSplitBrain ? 0 : staleLeaderMs * timeoutScale,
      maxBusyMs: defaultTimeouts.maxBusyMs * timeoutScale,
      ...overrides,
      // The next fault must not coincide with a failback in progress.
      steadyMs: Math.max(
        overrides.steadyMs ?? 0,
        /^(nothing|fault)$/.test(action.after) ? 0 : inspection.stabilityWindowMs,
      ),
    };
    const period = { ...action, limits, samples: this.#earlySamples.splice(0), failures: [] };
    this.#history = { ...this.#history, periods: [...this.#history.periods, period] };
    const what =
      action.message === ''
        ? 'waiting for the cluster to become healthy'
        : `observing the cluster after "${action.message}"`;
    const sampling = this.#takeSamples(action.after === 'setup' ? 0 : Date.now());
    const progress = await awaitWithProgress(context.session, () => what, sampling);
    const isHealthy = !isFaultActive(this.history) && hasConverged(this.history);
    this.#tested.healthySince = isHealthy ? listSteadySamples(this.history, this.#lastPeriod)[0] : undefined;
    return progress;
  }

  /** @param disruptedAt - when the cluster was last disrupted, in epoch milliseconds, or 0 before the fault */
  async #takeSamples(disruptedAt: number): Promise<PeriodProgress> {
    const { observer } = this.#tested;
    let probedSince: number | undefined;
    for (;;) {
      const rawSample = await observer.sample(this.#resources, probedSince);
      const sample = isFaultActive(this.history) ? rawSample : await observer.addReplicationState(rawSample);
      this.#updateLastPeriod({ samples: [sample], failures: this.#listFailedActions() });
      const progress = assessPeriod(this.history, this.#lastPeriod);
      const hasSeenEnough = progress.state !== 'pending';
      // Being ready for a fault is not a final verdict, so skip the fresh probes. Later periods run them.
      if (disruptedAt === 0 && progress.state === 'settled') return progress;
      if (hasSeenEnough && probedSince !== undefined) {
        // A listener may have died, so use new ones from here on.
        const isBlind = progress.state === 'stuck' && progress.violations.some(({ type }) => type === 'inconclusive');
        if (isBlind) await observer.disconnect();
        return progress;
      }
      const suspectsSplitBrain =
        findSplitBrains(this.history, sample).length > 0 &&
        checkSplitBrain(this.history, this.#lastPeriod).length === 0;
      // Never base a verdict on cached data alone: read all guests once more.
      if (hasSeenEnough || (suspectsSplitBrain && probedSince === undefined)) {
        probedSince = suspectsSplitBrain ? Date.now() : Math.max(disruptedAt, Date.now() - maxProbeAgeMs);
        continue;
      }
      await observer.waitForChange(this.#isIdle() ? sampleIntervalMs.long : sampleIntervalMs.short);
      probedSince = suspectsSplitBrain ? Date.now() : undefined;
    }
  }

  #isIdle(): boolean {
    const [last, before] = this.history.periods.at(-1)?.samples.toReversed() ?? [];
    // A port may open without any event.
    return (
      last?.refusals.length === 0 &&
      !last.reported.isBusy &&
      isDeepStrictEqual({ ...last, at: 0 }, { ...before, at: 0 })
    );
  }

  /** Sets fields of the current period. Samples are appended. */
  #updateLastPeriod(fields: Partial<ObservationPeriod>): void {
    const { samples = [], ...others } = fields;
    const period = { ...this.#lastPeriod, ...others, samples: [...this.#lastPeriod.samples, ...samples] };
    this.#history = { ...this.#history, periods: this.#history.periods.with(-1, period) };
  }

  /**
   * Returns all failed actions since the fault, because a log line may arrive after its period has ended. Before
   * the fault, returns those since observation started.
   */
  #listFailedActions(): readonly FailedAction[] {
    const { periods } = this.history;
    const begin = periods.length === 1 ? 'setup' : 'fault';
    const since = periods.find(({ after }) => after === begin)?.at ?? Infinity;
    const events = since === Infinity ? [] : (this.#runner?.events() ?? []);
    return events.flatMap((event) => {
      const { at, guest, failure } = event;
      const resource = this.#resources.find(({ primitives }) => primitives.some(({ id }) => id === event.resource))?.id;
      if (at < since || !failure || resource === undefined) return [];
      const what = `${failure.operation} ${failure.result}`;
      return { guest, resource, primitive: event.resource, what, message: describeClusterEvent(event), at };
    });
  }
}

/**
 * Boots any guests that are off and starts their cluster stack. Unlike `lab up`, this does not clear resource
 * failures, which would hide agent bugs.
 * @throws RunFailedError, CommandFailedError, InterruptedError
 */
export async function startClusterNodes({ context, nodes }: ClusterUnderTest): Promise<void> {
  const quiet = { ...toQuietContext(context), pause: Math.max(context.pause, minStartPollMs) };
  const options = { yes: true, brief: true, mayRerunSteps: true, command: labUp };
  await runChapters(quiet, selectRestartChapters(buildUpChapters(context), false), options);
  // The chapters do not start a manually built cluster that is down on every guest.
  const { view } = getDrivers(context.lab).cluster;
  const { administration } = getClusterTestAdapter(context.lab);
  const starts = nodes.map(async (node) => {
    const guest = context.hosts.host(node);
    if (administration && !(await view(guest))) await runOrThrow(guest, sh(administration.leave[1]));
  });
  await Promise.all(starts);
}
