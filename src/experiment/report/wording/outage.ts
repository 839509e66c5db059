import { formatElapsed, joinWithAnd } from '../../../util/text.ts';
import { actionsByState, type LoggedClusterEvent } from '../../history/events.ts';
import { getOutagePhases, listScenarioOutages, outlastsFault } from '../../verdict/measure.ts';
import { findPhaseBoundaries, type OutagePhases } from '../../verdict/outage-phases.ts';
import type { ScenarioRecord } from '../../history/record.ts';
import type { FailoverSettings } from '../../history/cluster-state.ts';

/** Where the time of a scenario's longest outage went. */
export interface OutageBreakdown {
  /** For example, `detection 7.3 s (token 3.2 s, consensus 3.8 s), fencing 2.4 s, start 2.1 s`. */
  readonly breakdown?: string;
  /** Set if a phase depends on a value that `lab` chose. */
  readonly caveat?: string;
}

const phaseNames = { detectMs: 'detection', fenceMs: 'fencing', startMs: 'start' } as const;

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

/** Names the values that `lab` chose and that an outage's phases depend on. */
function describeCaveat(settings: FailoverSettings, phases: OutagePhases, detection?: LoggedClusterEvent) {
  const chosen = [
    ...(phases.detectMs && detection?.state === 'lost' ? settings.defaultKeys : []),
    ...(phases.fenceMs && settings.labFenceDelayMs ? ['the fence device'] : []),
  ];
  return chosen.length > 0 ? `lab chose ${joinWithAnd(chosen)}, so production would differ` : undefined;
}

/** No setting controls this phase, so name the agent action that took longest. */
function explainStart(events: readonly LoggedClusterEvent[], end: number): string | undefined {
  const actions = events.flatMap(({ at, guest, resource = '', state }, n) => {
    const action = actionsByState[state];
    const next = events.slice(n + 1).find((event) => event.guest === guest && event.resource === resource);
    return action === undefined ? [] : { name: `${resource} ${action}`, ms: (next?.at ?? end) - at };
  });
  const [slowest] = actions.toSorted((a, b) => b.ms - a.ms);
  return slowest && `slowest action: ${slowest.name}, ${formatElapsed(slowest.ms)}`;
}

/** Describes the phases of a scenario's longest outage, and the setting behind the longest phase. */
export function describeOutage(record: ScenarioRecord): OutageBreakdown {
  const [outage] = listScenarioOutages(record);
  if (outage && outlastsFault(outage)) return { breakdown: 'the service did not recover until the fault was cleared' };
  const phases = outage && getOutagePhases(outage);
  const { settings } = record;
  if (!outage?.history.rule || !phases || !settings) return {};
  const { detection, fencing } = findPhaseBoundaries(outage.history.rule, outage.events);
  const explanations = {
    detectMs: explainDetection(settings, detection),
    fenceMs: explainFencing(settings, fencing),
    startMs: explainStart(outage.events, outage.to),
  };
  const keys = (Object.keys(phaseNames) as (keyof OutagePhases)[]).filter((key) => phases[key] !== undefined);
  const [longest = 'startMs'] = keys.toSorted((a, b) => (phases[b] ?? 0) - (phases[a] ?? 0));
  const setting = explanations[longest];
  const parts = keys.map((key) => {
    const phase = `${phaseNames[key]} ${formatElapsed(phases[key] ?? 0)}`;
    return key === longest && setting !== undefined ? `${phase} (${setting})` : phase;
  });
  return { breakdown: parts.join(', '), caveat: describeCaveat(settings, phases, detection) };
}
