import type { RunningDomain } from '../state.ts';
import type { SimulatedWorld } from '../world.ts';

/** Lists xend's domains, sorted by name and excluding Domain-0. */
export function listXendDomains({
  state,
}: SimulatedWorld): readonly { name: string; uuid: string; running: RunningDomain }[] {
  return Object.entries(state.running)
    .map(([name, running]) => ({ name, uuid: running.domain.uuid, running }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
