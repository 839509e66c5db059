import { addMarkerToScript } from '../../../formats/ownership-marker.ts';
import { createDaemonDriverBase } from '../systemd-daemon.ts';
import type { FencingDriver } from '../fencing-driver.ts';
import { fenceDaemonChecks } from './checks.ts';
import daemonScript from './daemon.py';
import { getFenceDaemonPaths, renderFenceDaemonUnit, restartFenceDaemonFix } from './unit.ts';

/** The fencing driver for xl. It uses a built-in daemon because fence_virtd has no xl backend. */
export const builtInFenceDaemonDriver: FencingDriver = {
  ...createDaemonDriverBase({
    name: 'the fence daemon',
    restartFix: restartFenceDaemonFix,
    unit: (lab) => getFenceDaemonPaths(lab).unit,
    files: (lab) => [getFenceDaemonPaths(lab).program, getFenceDaemonPaths(lab).unitFile],
  }),
  name: 'fence-daemon',
  rules: ({ fencing: { address } }) =>
    address.includes(':')
      ? [{ path: ['fencing', 'address'], message: 'the xl toolstack requires an IPv4 address' }]
      : [],
  // The xl driver already requires python3.
  packages: [],
  service: (lab) => ({
    ...getFenceDaemonPaths(lab),
    displayName: 'the fence daemon',
    files: [{ path: getFenceDaemonPaths(lab).program, mode: 0o644, text: addMarkerToScript(lab.name, daemonScript) }],
    unitText: async () => renderFenceDaemonUnit(lab),
    timeoutMs: 60_000,
  }),
  checks: fenceDaemonChecks,
};
