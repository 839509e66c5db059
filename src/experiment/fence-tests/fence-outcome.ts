import type { Guest } from '../../config/lab.ts';
import type { ClusterView } from '../../drivers/clusters/view.ts';
import { InterruptedError, LabError } from '../../model/errors.ts';
import { pollIgnoringFailures } from '../../util/poll.ts';
import { AnomalyError } from '../run/experiment.ts';
import type { FaultHistory, PeriodTimeouts, ClusterSample } from '../history/fault-history.ts';
import { isReportedAsFenced } from '../history/samples.ts';
import { summarizeHistory } from '../report/wording/findings.ts';
import { assertSharedDiskWorks } from './shared-disk.ts';
import { clusterReactionTimeoutMs, type FenceTestObserver } from './fence-test-observer.ts';

/*
 * A fence test is treated as a fault that affects no resource, and is evaluated by the same checkers as `lab check`.
 */

/**
 * Samples the cluster until there is a verdict, then checks the shared disk before anything is repaired.
 * @param fencingCandidates - the cluster must fence exactly one of these guests, or none at all if the list is empty
 * @param steadyMs - how long the expected state must persist
 * @throws AnomalyError
 */
export async function assertFenceOutcome(
  observer: FenceTestObserver,
  fencingCandidates: readonly Guest[],
  steadyMs = 0,
): Promise<void> {
  const samples: ClusterSample[] = [];
  const history = buildHistory(observer, fencingCandidates, steadyMs, samples);
  let readError = '';
  const pollJudgement = async () => {
    const sample = await readSample(observer, history, fencingCandidates).catch((error: unknown) => {
      readError = (error as Error).message;
      throw error;
    });
    samples.push(sample);
    const judgement = summarizeHistory(history);
    return judgement.verdict !== 'unknown' && judgement;
  };
  const watching = new AbortController();
  if (fencingCandidates.length > 0) recordDetectionTime(observer, fencingCandidates, watching);
  const judgement = await pollIgnoringFailures(
    pollJudgement,
    clusterReactionTimeoutMs + 60_000,
    watching.signal,
  ).finally(() => watching.abort());
  if (watching.signal.reason instanceof InterruptedError) throw watching.signal.reason;
  if (judgement?.verdict !== 'passed')
    throw new AnomalyError('fencing', judgement?.message ?? `cannot determine the result: ${readError}`);
  if (fencingCandidates.length === 0)
    observer.recordMilestone('quietMs', 'all nodes are still online and no guest was restarted');
  observer.recordMilestone('quorateMs', `${observer.survivor.name} has quorum`);
  await assertSharedDiskWorks(observer);
}

function buildHistory(
  observer: FenceTestObserver,
  fencingCandidates: readonly Guest[],
  steadyMs: number,
  samples: ClusterSample[],
) {
  const maxBusyMs = clusterReactionTimeoutMs;
  const limits: PeriodTimeouts = {
    steadyMs: 0,
    reactionTimeoutMs: maxBusyMs,
    maxBusyMs,
    responseTimeoutMs: 0,
    startMs: 0,
    stepDownMs: 0,
  };
  const period = { message: '', at: Date.now(), failures: [] };
  // `FenceTestObserver.recordBaseline` has already confirmed that all nodes were online.
  const healthySample = buildSample(observer, [], undefined);
  const names = fencingCandidates.map(({ name }) => name);
  return {
    fences: true,
    expectations: [],
    rule: {
      reaction: 'moves',
      victims: names,
      fencingCandidates: names,
      affectedResources: [],
      detectedBy: 'immediate',
      detectionTimeoutMs: 0,
    },
    periods: [
      { ...period, after: 'setup', limits, samples: [healthySample, healthySample] },
      { ...period, after: 'fault', limits: { ...limits, steadyMs }, samples },
    ],
  } satisfies FaultHistory;
}

/**
 * Samples the guests and logs any new milestones.
 * @throws LabError
 */
async function readSample(
  observer: FenceTestObserver,
  history: FaultHistory,
  fencingCandidates: readonly Guest[],
): Promise<ClusterSample> {
  const down = await observer.readRestartedGuests();
  const [fenced] = down;
  if (fenced && observer.measured.fenced === undefined) {
    observer.recordMilestone('domainGoneMs', `guest ${fenced.name} was restarted or powered off`);
    observer.measured.fenced = fenced.name;
    if (fencingCandidates.includes(fenced)) observer.fencedGuests = [fenced.name];
    observer.survivor = observer.lab.guests.find((guest) => guest !== fenced) ?? observer.survivor;
  }
  if (fencingCandidates.length > 0)
    observer.onProgress(
      fenced ? `waiting for the cluster to confirm that ${fenced.name} was fenced` : 'waiting for a guest to be fenced',
    );
  // The survivor is unknown until a guest has been fenced, and a read hangs if its guest loses power.
  if (down.length !== Math.min(fencingCandidates.length, 1)) return buildSample(observer, down, undefined);
  const view = await observer.readClusterView(observer.survivor);
  if (!view) throw new LabError(`the cluster stack is not responding on ${observer.survivor.name}`);
  const sample = buildSample(observer, down, view);
  if (fenced && isReportedAsFenced(history, sample, fenced.name) && !('fencedMs' in observer.measured)) {
    if (!('detectedMs' in observer.measured)) observer.measured.detectedMs = observer.elapsedMs;
    const domain = (await observer.readDomainId(fenced)) || 'off';
    observer.recordMilestone(
      'fencedMs',
      `${observer.survivor.name} confirmed that ${fenced.name} was fenced (domain: ${domain})`,
    );
  }
  return sample;
}

/** @param view - the survivor's view of the cluster, or undefined if it was not queried */
function buildSample(
  { lab, survivor, fencedBefore }: FenceTestObserver,
  down: readonly Guest[],
  view: ClusterView | undefined,
): ClusterSample {
  const guestSample = (guest: Guest) => ({ power: 'on', boots: down.includes(guest) ? 1 : 0, resources: {} }) as const;
  return {
    at: Date.now(),
    guests: Object.fromEntries(lab.guests.map((guest) => [guest.name, guestSample(guest)])),
    reported: {
      lost: lab.guests.map(({ name }) => name).filter((name) => view && !view.online.includes(name)),
      unclean: view?.unclean ?? [],
      fencedAt: view?.fencedAt ?? fencedBefore,
      obstacles: view && !view.quorate ? [`${survivor.name} lost quorum`] : [],
      active: {},
      isBusy: false,
      out: {},
      failed: [],
      troubles: [],
    },
    refusals: [],
  };
}

/**
 * Records when a potential survivor first detects the loss of a peer. This does not affect the verdict.
 * @param watching - ends the recording. It is aborted from here if one of the reads receives the user's interruption
 */
function recordDetectionTime(
  observer: FenceTestObserver,
  fencingCandidates: readonly Guest[],
  watching: AbortController,
): void {
  const { guests } = observer.lab;
  const { signal } = watching;
  const watch = async (guest: Guest) => {
    const findLostGuest = async () => {
      const view = await observer.readClusterView(guest);
      return guests.find(({ name }) => view && !view.online.includes(name));
    };
    const lost = await pollIgnoringFailures(findLostGuest, clusterReactionTimeoutMs, signal);
    if (lost && !signal.aborted)
      observer.recordMilestone('detectedMs', `${guest.name} detected the loss of ${lost.name}`);
  };
  // These reads may hang, so they are not awaited. Any other error only means that the report omits the detection time.
  const passOnInterruption = (error: unknown) => error instanceof InterruptedError && watching.abort(error);
  for (const guest of guests)
    if (fencingCandidates.some((candidate) => candidate !== guest)) watch(guest).catch(passOnInterruption);
}
