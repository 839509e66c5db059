import type { PlaceEntry } from '../labs/place.ts';

/**
 * All places. A lab belongs to the first that accepts its hosts, so an `ssh://` server is used directly if it is a
 * Xen dom0, and otherwise runs a sandbox. Each is loaded only when it is asked.
 */
export const places: readonly PlaceEntry[] = [
  {
    locations: ['local', 'libvirt', 'ssh'],
    load: async () => (await import('./user-hosts/provider.ts')).userHostsProvider,
  },
  { locations: ['sandbox', 'ssh'], load: async () => (await import('./sandbox/provider.ts')).sandboxProvider },
  { locations: ['simulated'], load: async () => (await import('./simulator/provider.ts')).simulatorProvider },
];
