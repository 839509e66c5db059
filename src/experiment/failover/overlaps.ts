import type { Resource } from '../clusters/inspection.ts';
import type { Overlap, Sample } from './history.ts';
import { holdersOf } from './shortfalls.ts';

/* An address may be on a second guest only between two samples. The listeners tell of it. This file does no I/O. */

/** What lab has heard of the addresses of one guest. The times are in milliseconds since 1970, on lab's clock. */
export interface Gains {
  /** Since when lab has heard of each change. Infinity if it does not listen. */
  readonly since: number;
  /** When the guest has last got each address. */
  readonly at: ReadonlyMap<string, number>;
}

/** In milliseconds. Events of two guests that are closer than this may have reached lab in the wrong order. */
const skewMs = 1000;

/**
 * The guests that have got an address of a resource while another guest kept the resource.
 * @param sample it must be read after the gains that count
 * @param heard by the name of the guest
 * @param counts whether a gain at this time counts
 */
export function overlapsOf(
  { id: resource, primitives }: Resource,
  sample: Sample,
  heard: ReadonlyMap<string, Gains>,
  counts: (at: number) => boolean,
): readonly Overlap[] {
  const holders = holdersOf(sample, resource).flatMap((guest) => heard.get(guest) ?? []);
  const addresses = primitives.flatMap(({ agent }) => (typeof agent === 'object' ? (agent.address ?? []) : []));
  return addresses.flatMap((address) => {
    const keptSince = Math.min(...holders.map(({ since, at }) => Math.max(since, at.get(address) ?? 0)));
    return [...heard].flatMap(([guest, { at }]) => {
      const gainedAt = at.get(address) ?? 0;
      return counts(gainedAt) && gainedAt > keptSince + skewMs ? { resource, guest } : [];
    });
  });
}
