import { wasFencedSince } from '../../drivers/clusters/view.ts';
import type { TimeSpan } from '../../util/time-span.ts';
import type { ClusterSample, FaultHistory, GuestSample, ObservationPeriod } from './fault-history.ts';

/* Queries on recorded samples. This file does no I/O. */

const filterGuests = ({ guests }: ClusterSample, predicate: (guest: GuestSample, name: string) => boolean) =>
  Object.entries(guests).flatMap(([name, guest]) => (predicate(guest, name) ? name : []));

/** Returns the guests where a resource was observed to be fully active. */
export const listGuestsHoldingResource = (sample: ClusterSample, id: string): readonly string[] =>
  filterGuests(sample, ({ resources }) => resources[id]?.is === 'active');

/** Returns the period in which the fault was active. */
export const getFaultPeriod = ({ periods }: FaultHistory): ObservationPeriod | undefined =>
  periods.find(({ after }) => after === 'fault');

/** Returns when the fault was cleared, in epoch milliseconds, or Infinity if it has not been. */
export const getClearedAt = ({ periods }: FaultHistory): number =>
  periods.find(({ after }) => after === 'end')?.at ?? Infinity;

/** Checks whether a history ends with its fault still active. */
export const isFaultActive = ({ periods }: FaultHistory): boolean => periods.at(-1)?.after === 'fault';

/** Returns the last sample before the fault. */
export const getSampleBeforeFault = ({ periods }: FaultHistory): ClusterSample | undefined =>
  periods[0]?.samples.at(-1);

/** Returns the guests where a resource was active just before the fault. */
export function listFormerHolders(history: FaultHistory, id: string): readonly string[] {
  const before = getSampleBeforeFault(history);
  return before ? listGuestsHoldingResource(before, id) : [];
}

/** Returns the guests that are off or have rebooted since the history started. */
export function listGuestsThatLostPower({ periods }: FaultHistory, sample: ClusterSample): readonly string[] {
  const initial = periods[0]?.samples[0]?.guests ?? {};
  return filterGuests(sample, ({ power, boots }, name) => power === 'off' || boots !== initial[name]?.boots);
}

export const listGuestsByPowerState = (sample: ClusterSample, state: GuestSample['power']): readonly string[] =>
  filterGuests(sample, ({ power }) => power === state);

/** Checks whether the cluster's fencing history shows that it has fenced a guest since the fault. */
export function isInFenceHistory(history: FaultHistory, { reported }: ClusterSample, guest: string): boolean {
  const before = getSampleBeforeFault(history);
  return before !== undefined && wasFencedSince(before.reported, reported, guest);
}

/**
 * Checks whether the cluster has confirmed that a guest was fenced. Power loss alone proves nothing, as a panic causes
 * it too. A guest that starts its cluster stack at boot may be back before any sample shows it offline.
 */
export function isReportedAsFenced(history: FaultHistory, sample: ClusterSample, guest: string): boolean {
  const { lost, unclean } = sample.reported;
  return !unclean.includes(guest) && (lost.includes(guest) || isInFenceHistory(history, sample, guest));
}

/** Returns the time between the first and last sample, in milliseconds. */
export const getSpanMs = (samples: readonly ClusterSample[]): number =>
  (samples.at(-1)?.at ?? 0) - (samples[0]?.at ?? 0);

/** Returns the unbroken run of matching samples at the end of a list. */
export const takeTrailingSamples = (
  samples: readonly ClusterSample[],
  matches: (sample: ClusterSample) => boolean,
): readonly ClusterSample[] => samples.slice(samples.findLastIndex((sample) => !matches(sample)) + 1);

/** Checks whether another guest lost power during the fault, and this one did not. */
export function hasSurvivedFenceRace(history: FaultHistory, guest: string): boolean {
  const last = getFaultPeriod(history)?.samples.at(-1);
  const fenced = last ? listGuestsThatLostPower(history, last) : [];
  return fenced.length > 0 && !fenced.includes(guest);
}

/** Returns the time between the two samples that show a service moving back to where it was before the fault. */
export function findFailback(history: FaultHistory): TimeSpan | undefined {
  const samples = history.periods.flatMap((period) => period.samples);
  const spans = history.expectations.flatMap(({ id }) => {
    const before = String(listFormerHolders(history, id));
    const getHolders = (sample: ClusterSample) => String(listGuestsHoldingResource(sample, id));
    const away = samples.findLast((sample) => getHolders(sample) !== before && getHolders(sample) !== '');
    const back = away && samples.find((sample) => sample.at > away.at && getHolders(sample) === before);
    return away && back && back.at > getClearedAt(history) ? { from: away.at, to: back.at } : [];
  });
  return spans[0];
}
