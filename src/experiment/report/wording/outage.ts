import { formatElapsed, joinWithAnd } from '../../../util/text.ts';
import type { LoggedClusterEvent, LoggedAction } from '../../history/events.ts';
import { listScenarioOutages } from '../../verdict/measure.ts';
import {
  outlastsFault,
  type OutagePhases,
  type OutageExplanation,
  type ExplainedOutage,
  explainOutage,
} from '../../verdict/outage-phases.ts';
import type { ScenarioRecord } from '../../history/record.ts';
import type { FailoverSettings } from '../../history/cluster-state.ts';
import { sortByDuration, getDurationMs } from '../../../util/time-span.ts';
import { countOutageRequests } from '../../verdict/outages.ts';

/** Where the time of a scenario's longest outage went. */
export interface OutageBreakdown {
  /** For example, `detection 7.3 s (token 3.2 s, consensus 3.8 s), fencing 2.4 s, start 2.1 s`. */
  readonly breakdown?: string;
  /** Set if a phase depends on a value that `lab` chose. */
  readonly caveat?: string;
}

const phaseNames = { detectMs: 'detection', stopMs: 'stop', fenceMs: 'fencing', startMs: 'start' } as const;

function explainDetection({ tokenMs, consensusMs, monitorMs }: FailoverSettings, event?: LoggedClusterEvent) {
  if (event?.resource === undefined) return `token ${formatElapsed(tokenMs)}, consensus ${formatElapsed(consensusMs)}`;
  const interval = monitorMs[event.resource];
  return interval ? `${event.resource} is monitored every ${formatElapsed(interval)}` : undefined;
}

function explainFencing({ labFenceDelayMs }: FailoverSettings, event?: LoggedClusterEvent): string {
  if (!labFenceDelayMs) return 'your fence device';
  const delayMs = labFenceDelayMs[event?.guest ?? ''];
  return delayMs ? `lab's fence device, pcmk_delay_base ${formatElapsed(delayMs)}` : "lab's fence device";
}

/** Names the values that `lab` chose, and the phases that depend on them. */
function describeCaveat(settings: FailoverSettings, { phases, detection }: OutageExplanation): string | undefined {
  const keys = phases.detectMs && detection?.state === 'lost' ? settings.defaultKeys : [];
  const devices = phases.fenceMs && settings.labFenceDelayMs ? ['the fence device'] : [];
  const affected = [...(keys.length > 0 ? ['detection'] : []), ...(devices.length > 0 ? ['fencing'] : [])];
  if (affected.length === 0) return undefined;
  return `lab chose ${joinWithAnd([...keys, ...devices])}, so ${joinWithAnd(affected)} would differ in production`;
}

/** No setting controls how long the agents take, so name the action that took longest. */
function explainActions(actions: readonly LoggedAction[], end: number): string | undefined {
  const [slowest] = sortByDuration(actions.map((action) => ({ ...action, to: action.to ?? end })));
  return slowest && `slowest action: ${slowest.resource} ${slowest.action}, ${formatElapsed(getDurationMs(slowest))}`;
}

/** Explains a start phase that was mostly spent with some requests succeeding. */
function explainUnsteadiness({ gaps, to, stream }: ExplainedOutage, startMs = 0): string | undefined {
  const from = Math.max(gaps[0]?.to ?? to, to - startMs);
  if (to - from <= startMs / 2) return undefined;
  const { failed, requests } = countOutageRequests(stream, { from, to });
  return failed === 0 ? undefined : `${failed} of ${requests} requests still failed after the first response`;
}

/** Describes the phases of a scenario's longest outage, and the setting behind the longest phase. */
export function describeOutage(record: ScenarioRecord): OutageBreakdown {
  const [outage] = listScenarioOutages(record);
  if (outage?.neverRecovered) {
    const remark = outlastsFault(outage) ? ', although the fault had been cleared' : '';
    return { breakdown: `the service had not recovered when the measurement ended${remark}` };
  }
  if (outage && outlastsFault(outage)) return { breakdown: 'the service did not recover until the fault was cleared' };
  const explanation = outage && explainOutage(outage);
  const { settings } = record;
  if (!outage || !explanation || !settings) return {};
  const { phases, detection, stops, fencing, starts } = explanation;
  const explanations = {
    detectMs: explainDetection(settings, detection),
    stopMs: explainActions(stops, fencing?.at ?? outage.to),
    fenceMs: explainFencing(settings, fencing),
    startMs: explainUnsteadiness(outage, phases.startMs) ?? explainActions(starts, outage.to),
  };
  const keys = (Object.keys(phaseNames) as (keyof OutagePhases)[]).filter((key) => phases[key] !== undefined);
  const [longest = 'startMs'] = keys.toSorted((a, b) => (phases[b] ?? 0) - (phases[a] ?? 0));
  const setting = explanations[longest];
  const parts = keys.map((key) => {
    const phase = `${phaseNames[key]} ${formatElapsed(phases[key] ?? 0)}`;
    return key === longest && setting !== undefined ? `${phase} (${setting})` : phase;
  });
  return { breakdown: parts.join(', '), caveat: describeCaveat(settings, explanation) };
}
