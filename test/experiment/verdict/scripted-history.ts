import type {
  FailedAction,
  FailedConnection,
  GuestSample,
  FaultHistory,
  ObservationPeriod,
  FailoverRule,
  ClusterSample,
} from '../../../src/experiment/history/fault-history.ts';
import { assessPeriod, type PeriodProgress } from '../../../src/experiment/verdict/assess-period.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import type { ReportedClusterState, ResourceExpectation } from '../../../src/experiment/history/cluster-state.ts';

/* Scripted histories for the verdict tests. The guests are a, b and c, and the resources are web and ip. */

export const web: ResourceExpectation = { id: 'web', state: 'runs', isSingle: true };
export const ip: ResourceExpectation = { ...web, id: 'ip', with: 'web' };
export const webClone: ResourceExpectation = { ...web, isSingle: false };
export const promotableWeb: ResourceExpectation = { ...web, state: 'is promoted' };

export const refusal: FailedConnection = {
  resources: ['web', 'ip'],
  server: 'nginx',
  guest: 'b',
  endpoint: '10.0.0.9:80',
  reason: 'Connection refused',
};

/** A failed action of web's primitive, `server`. */
export const buildFailedAction = (guest: string, what: string): FailedAction => ({
  guest,
  resource: 'web',
  primitive: 'server',
  what,
  message: `${what} on ${guest}`,
});

const buildGuestSample = (
  is: 'active' | 'partly' | 'inactive' | 'unknown',
  overrides: Partial<GuestSample> = {},
  why?: string,
) => ({ power: 'on', boots: 0, resources: { web: { is, why } }, ...overrides }) satisfies GuestSample;

/** One letter per guest state. */
const samplesByLetter: Readonly<Record<string, GuestSample>> = {
  A: buildGuestSample('active'),
  '-': buildGuestSample('inactive'),
  p: buildGuestSample('partly'),
  '?': buildGuestSample('unknown', {}, 'the probe returned 1'),
  // A replica, or secondary.
  s: { power: 'on', boots: 0, resources: { web: { is: 'inactive', isReplica: true } } },
  // The guest has rebooted, and web is active, inactive or unknown there.
  R: buildGuestSample('active', { boots: 1 }, 'the unit is enabled'),
  r: buildGuestSample('inactive', { boots: 1 }),
  q: buildGuestSample('unknown', { boots: 1 }, 'the probe returned 1'),
  B: { power: 'booting', boots: 1, resources: {} },
  O: { power: 'off', boots: 0, resources: {} },
  Z: { power: 'paused', boots: 0, resources: {} },
  U: { power: 'unknown', why: 'no answer', boots: 0, resources: {} },
};

/**
 * One state letter per guest, optionally followed by a slash and the letters for ip: `A-/-A`.
 * The cluster is idle and its view is accurate unless the second element overrides it.
 */
export type ScriptedState =
  | string
  | readonly [
      string,
      Partial<ReportedClusterState> &
        Partial<Pick<ClusterSample, 'refusals' | 'overlaps' | 'disconnectedReplicas' | 'failedHealthChecks'>>,
    ];

/** Cluster states by the second at which they begin. */
export type StateTimeline = Readonly<Record<number, ScriptedState>>;

export function buildClusterSample(state: ScriptedState, at = 0): ClusterSample {
  const [letters, { refusals = [], overlaps, disconnectedReplicas, failedHealthChecks, ...reported }] =
    typeof state === 'string' ? [state, {}] : state;
  const [webStates = '', ipStates = ''] = letters.split('/');
  const names = ['a', 'b', 'c'].slice(0, webStates.length);
  const guests = names.map((name, n) => {
    const guest = assertDefined(samplesByLetter[webStates.charAt(n)], 'a state letter');
    const ipActivity = samplesByLetter[ipStates.charAt(n)]?.resources.web;
    return [name, ipActivity ? { ...guest, resources: { ...guest.resources, ip: ipActivity } } : guest] as const;
  });
  const listActive = (states: string) => names.filter((_, n) => states[n] === 'A');
  const idle = { lost: [], unclean: [], isBusy: false, out: {}, failed: [], obstacles: [], troubles: [] };
  return {
    at,
    guests: Object.fromEntries(guests),
    reported: { active: { web: listActive(webStates), ip: listActive(ipStates) }, ...idle, ...reported },
    refusals,
    overlaps,
    disconnectedReplicas,
    failedHealthChecks,
  };
}

/** An observation period with scripted samples. */
export interface ScriptedPeriod extends Partial<Omit<ObservationPeriod, 'limits'>> {
  readonly story: StateTimeline;
  readonly limits?: Partial<ObservationPeriod['limits']>;
}

const defaultLimits = {
  steadyMs: 0,
  reactionTimeoutMs: 10_000,
  responseTimeoutMs: 30_000,
  startMs: 5000,
  stepDownMs: 0,
  maxBusyMs: 40_000,
};

const defaultRule: FailoverRule = {
  reaction: 'moves',
  victims: ['a'],
  affectedResources: ['web'],
  detectedBy: 'immediate',
  detectionTimeoutMs: 0,
};

export interface HistoryOverrides extends Partial<Omit<FaultHistory, 'rule'>> {
  readonly rule?: Partial<FailoverRule>;
}

/**
 * Simulates periods as lab observes them: one sample per second until the cluster settles or is stuck.
 * @returns the history, its violations, and how and at which second its last period ended
 */
export function simulatePeriods(scripted: readonly ScriptedPeriod[], { rule, ...cluster }: HistoryOverrides = {}) {
  let history: FaultHistory = { fences: true, expectations: [web], periods: [], ...cluster };
  let progress = { state: 'pending' } as PeriodProgress;
  let second = 0;
  for (const [n, { story, limits, ...periodOverrides }] of scripted.entries()) {
    const at = (n + 1) * 1_000_000;
    const earlier = history.periods;
    const allLimits = { ...defaultLimits, ...limits };
    const samples: ClusterSample[] = [];
    if (periodOverrides.after === 'fault') history = { ...history, rule: { ...defaultRule, ...rule } };
    for (second = 0; second < 100; second++) {
      const [, state = ''] = Object.entries(story).findLast(([from]) => Number(from) <= second) ?? [];
      samples.push(buildClusterSample(state, at + 1000 * second));
      const period: ObservationPeriod = {
        after: 'setup',
        message: 'lab helped',
        at,
        limits: allLimits,
        samples,
        failures: [],
        ...periodOverrides,
      };
      history = { ...history, periods: [...earlier, period] };
      progress = assessPeriod(history, period);
      if (progress.state !== 'pending') break;
    }
  }
  return { history, violations: checkHistory(history), progress, second };
}

/** Simulates a fault on a cluster with its resources active on a, followed by any later periods. */
export function simulateFault(
  fault: ScriptedPeriod,
  cluster: HistoryOverrides = {},
  ...laterPeriods: readonly ScriptedPeriod[]
) {
  const letters = [fault.story[0] ?? ''].flat()[0] as string;
  const healthy = letters.replace(/[^/]+/g, ({ length }) => 'A--'.slice(0, length));
  return simulatePeriods([{ story: { 0: healthy } }, { after: 'fault', ...fault }, ...laterPeriods], cluster);
}
