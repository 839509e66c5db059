import { shiftSpans, type TimeSpan } from '../../util/time-span.ts';
import type { ScenarioFigures } from '../verdict/measure.ts';
import type { OutageBreakdown } from './wording/outage.ts';

/** A scenario's figures as the report shows them. */
interface VerdictFigures extends ScenarioFigures, OutageBreakdown {
  /** The formatted figures, keyed by column title. */
  readonly cells: Readonly<Record<string, string>>;
}

/** The verdict and time range of a `lab check` scenario or a random fault. */
export interface TimedVerdict extends TimeSpan {
  readonly verdict: 'passed' | 'failed' | 'unknown' | 'warning' | 'skipped';
  readonly message: string;
  /** When the failure was established. The scenario then continues through recovery. */
  readonly failedAt?: number;
  /** When the scenario's first fault was injected. */
  readonly faultAt?: number;
  /** The ID of the resource under test. The report groups the verdicts by it. */
  readonly service?: string;
  readonly figures?: VerdictFigures;
  /** When the clients or the probe were running, their outages (longest first), and when the longest was partial. */
  readonly availability?: Readonly<Record<'measured' | 'outages' | 'partial', readonly TimeSpan[]>>;
  /** The name of the worker cluster's recording, if the scenario ran on a worker. */
  readonly worker?: string;
}

/** Adds `ms` to all of a verdict's times. */
export function shiftVerdict(verdict: TimedVerdict, ms: number): TimedVerdict {
  const { from, to, failedAt, faultAt, availability } = verdict;
  const shift = (at: number) => Math.round(at + ms);
  return {
    ...verdict,
    from: shift(from),
    to: shift(to),
    failedAt: failedAt && shift(failedAt),
    faultAt: faultAt && shift(faultAt),
    availability: availability && {
      measured: shiftSpans(availability.measured, ms),
      outages: shiftSpans(availability.outages, ms),
      partial: shiftSpans(availability.partial, ms),
    },
  };
}
