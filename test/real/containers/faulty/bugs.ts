/** A bug in the `faulty` agent, the scenario that detects it, and the expected verdict and message. */
export type AgentBug = readonly [bug: string, scenario: string, verdict: 'failed' | 'warning', message: RegExp];

/** Bugs for the `web` resource. Comments cite the fix for the same bug in ClusterLabs/resource-agents. */
export const webBugs: readonly AgentBug[] = [
  // anything, f8ac38c45
  ['stop-does-not-wait', 'start-stop', 'failed', /stop returned 0, but 2 processes are still running \(faultyd\)/],
  // pgsql, a50c254e2
  ['probe-needs-data', 'inactive-resource', 'failed', /probe returned 2 .*"the data is not mounted"/],
  // Route, 588ce0a32
  ['probe-and-stop-need-device', 'inactive-resource', 'failed', /probe returned 1 .*"there is no such device"/],
  // mysql, f02c72748
  ['stop-fails-if-dead', 'undetected-crash', 'failed', /stop returned 1 .*"cannot signal the server/],
  // mysql, ff9ea316c
  ['no-sigkill', 'hangs', 'warning', /stop timed out after 30.0 s, so the cluster would fence/],
  // mysql, 42a016eb5
  [
    'stop-needs-data',
    'missing-files',
    'failed',
    /with \/srv\/web \(parameter "data"\) missing, stop returned 0, but 2 processes/,
  ],
  // apache, d5cff19d0
  ['judges-before-sigkill', 'hangs', 'failed', /stop returned 1 .*although the server had exited/],
  ['busy-mount-fails', 'mount-busy', 'failed', /stop returned 1/],
  ['leaves-workers', 'main-process-dies', 'failed', /stop returned 0, but 1 process is still running/],
  ['stale-pid-file-blocks-start', 'killed', 'failed', /did not clean up the following|after stop, start returned 1/],
  [
    'monitor-trusts-file',
    'killed',
    'failed',
    /monitor returned 0, although none of the resource's processes were running/,
  ],
  ['dead-is-not-configured', 'killed', 'warning', /monitor returned 6 .*will not restart the resource/],
  ['stopped-is-an-error', 'start-stop', 'failed', /after stop, monitor returned 1 .*expected 7/],
  ['second-start-fails', 'start-twice', 'failed', /when the resource was already running, start returned 1/],
  ['second-start-restarts', 'start-twice', 'warning', /the second start terminated the server/],
  ['second-start-duplicates', 'start-twice', 'failed', /the second start launched a second server \(faultyd/],
  ['second-start-loses-server', 'start-twice', 'failed', /immediately after start, monitor returned 7/],
  ['second-stop-fails', 'stop-twice', 'failed', /stop returned 7/],
  [
    'start-does-not-wait',
    'start-stop',
    'warning',
    /start action returned before the server was listening on port 7001/,
  ],
  ['start-hides-failure', 'port-in-use', 'warning', /start returned 0, although the server exited immediately/],
  ['leaves-address', 'start-stop', 'failed', /did not clean up the following: address 192.168.77.100/],
  ['leaves-route', 'start-stop', 'failed', /did not clean up the following: route blackhole 198.51.100.0/],
  ['leaves-rule', 'start-stop', 'failed', /did not clean up the following: routing rule .*203.0.113.0/],
  ['leaves-mount', 'start-stop', 'failed', /did not clean up the following: mount \/mnt\/web/],
  ['hung-counts-as-stopped', 'hangs', 'failed', /stop returned 0, but 2 processes are still running/],
  ['monitor-misses-hang', 'hangs', 'warning', /monitor action did not detect that the server was hung/],
  [
    'trusts-pid-file',
    'pid-reused',
    'warning',
    /monitor reported the resource as running and stop killed an unrelated process/,
  ],
  ['broken-meta-data', 'meta-data', 'failed', /malformed XML/],
];

/** Bugs for the promotable `db` resource. */
export const dbBugs: readonly AgentBug[] = [
  // redis, 0ad037141
  ['dead-keeps-score', 'killed', 'failed', /still has a promotion score of 10/],
  ['second-promote-fails', 'promote-demote', 'failed', /when the instance was already promoted, promote returned 1/],
  ['demote-does-not-wait', 'promote-demote', 'failed', /immediately after demote, monitor returned 8/],
  ['starts-promoted', 'stop-promoted', 'failed', /immediately after start, monitor returned 8/],
  ['demote-waits-for-dead', 'promoted-dies', 'failed', /demote timed out after 15.0 s/],
];
