/**
 * Commands that no journey runs, although the rest of their code block is run, with the reasons.
 * To exempt an entire block, put a comment above it in the page instead.
 */
export const notRun: Readonly<Record<string, string>> = {
  'npm ci && npm test': '.ci/run runs both before installing any packages; oldest-node.test.ts runs them without root',
  'npm ci': 'would remove the build while other journeys are using it; first-hour runs it before ./lab up',
  'lab fence-test --real frederick --yes': 'test/real/xen/cluster.test.ts runs it',
  'lab prune': 'would remove images that other journeys need; test/real/containers/cache.test.ts runs it',
  'lab up --hosts 2': 'test/real/containers/hosts.test.ts runs it',
  'lab fault delay molly 200ms --jitter 50ms': 'test/real/vms/faults.ts measures such a delay',
};
