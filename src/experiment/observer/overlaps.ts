import type { TopLevelResource } from '../clusters/inspection.ts';
import type { VirtualIpOverlap, ClusterSample } from '../history/fault-history.ts';
import { listGuestsHoldingResource } from '../history/samples.ts';

/* Uses listener events to catch a virtual IP that appears on a second guest between samples. Does no I/O. */

/** The address events received from one guest. Times are epoch milliseconds on the local clock. */
export interface AddressAcquisitionLog {
  /** The start of uninterrupted listening, or Infinity if the listener is not running. */
  readonly since: number;
  /** When the guest last acquired each address. */
  readonly at: ReadonlyMap<string, number>;
}

/** Events from two guests that are closer together than this may have arrived out of order. */
const skewMs = 1000;

/**
 * Finds the guests that acquired a resource's virtual IP while another guest still held the resource.
 * @param sample - must have been taken after the events in the window
 * @param addressLogs - keyed by guest name
 * @param isInWindow - returns whether to consider an event at the given time
 */
export function findVirtualIpOverlaps(
  { id: resource, primitives }: TopLevelResource,
  sample: ClusterSample,
  addressLogs: ReadonlyMap<string, AddressAcquisitionLog>,
  isInWindow: (at: number) => boolean,
): readonly VirtualIpOverlap[] {
  const holders = listGuestsHoldingResource(sample, resource).flatMap((guest) => addressLogs.get(guest) ?? []);
  const addresses = primitives.flatMap(({ agent }) => (typeof agent === 'object' ? (agent.address ?? []) : []));
  return addresses.flatMap((address) => {
    const heldSince = Math.min(...holders.map(({ since, at }) => Math.max(since, at.get(address) ?? 0)));
    return [...addressLogs].flatMap(([guest, { at }]) => {
      const acquiredAt = at.get(address) ?? 0;
      return isInWindow(acquiredAt) && acquiredAt > heldSince + skewMs ? { resource, guest } : [];
    });
  });
}
