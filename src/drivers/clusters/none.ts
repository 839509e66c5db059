import type { ClusterDriver } from './cluster-driver.ts';
import { stopSteps } from './pacemaker/stop.ts';

/** No cluster software: lab makes the guests, and proves that they can fence each other. */
export const none: ClusterDriver = {
  mostNodes: Infinity,
  rules: ({ cluster, storage = 'none' }) => [
    ...(storage === 'none' ? [] : [{ path: ['storage'], expected: 'none, because GFS2 needs cluster software' }]),
    ...(cluster.tieBreaker === 'none'
      ? []
      : [{ path: ['cluster', 'tieBreaker'], expected: 'none, because there is no cluster to decide about' }]),
  ],
  packages: () => [],
  checks: () => [],
  // People may have made a cluster by hand.
  stop: stopSteps,
};
