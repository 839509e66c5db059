import { afterEach, expect, test, vi } from 'vitest';
import { parseLab } from '../../../src/drivers/parse-lab.ts';
import { BatchQueue } from '../../../src/experiment/check/batch-queue.ts';
import type { CheckRun } from '../../../src/experiment/check/check-run.ts';
import { ClusterScenarioRunner } from '../../../src/experiment/check/cluster-scenario-runner.ts';
import { runBatchesInParallel } from '../../../src/experiment/check/parallel-batches.ts';
import type { WorkerCluster } from '../../../src/experiment/run/worker-clusters.ts';
import { LabError } from '../../../src/model/errors.ts';
import { parseCibResources, unitXml } from '../clusters/cib-fixture.ts';
import { clusterScenarios } from '../../../src/experiment/check/scenarios/cluster.ts';

/** Creates a queue with three scenarios for a service in containers, and one scenario that needs VMs. */
function createQueue({ testsAgents = false } = {}) {
  const resources = parseCibResources(unitXml('web', 'nginx'));
  const notTested: string[] = [];
  const run = {
    tested: {
      context: { lab: parseLab('guests: [a, b]\nhypervisor: container', 'lab.yaml') },
      nodes: ['a', 'b'],
      resources,
      running: resources,
      inspection: { fences: true },
      observer: { expectations: [], endpoints: [] },
      initialView: { online: [] },
    },
    options: {},
    canRestore: true,
    isSelected: () => testsAgents,
    listener: { onResource: vi.fn() },
    addGap: (what: string, why: string) => void notTested.push(`${what}: ${why}`),
  } as unknown as CheckRun;
  const selected = ['standby', 'power', 'pause', 'disk-errors'];
  const scenarios = Object.entries(clusterScenarios).filter(([name]) => selected.includes(name));
  const selection = resources.map((resource) => ({ resource, primitives: ['web'] }));
  return { queue: new BatchQueue(run, selection, scenarios), run, notTested };
}

const stubScenarios = () => vi.spyOn(ClusterScenarioRunner.prototype, 'test').mockResolvedValue(true);
afterEach(() => vi.restoreAllMocks());

test('after an error, lists the interrupted scenario and the remaining ones as not tested', async () => {
  const { queue, run, notTested } = createQueue();
  stubScenarios().mockResolvedValueOnce(true).mockRejectedValueOnce(new Error('the restore failed'));

  await expect(queue.runOn(run)).rejects.toThrow('the restore failed');
  queue.end(run);

  expect(notTested).toEqual([
    'scenario power for web: the run was aborted',
    'scenario pause for web: the run was aborted',
  ]);
});

test('lists the remaining scenarios if the cluster was unhealthy before a fault', async () => {
  const { queue, run, notTested } = createQueue();
  stubScenarios().mockResolvedValueOnce(true).mockResolvedValueOnce(false);

  await queue.runOn(run);
  queue.end(run);

  expect(notTested).toEqual(['scenario pause for web: the run was aborted']);
});

test('announces a service even if the run is aborted before its agents are tested', async () => {
  const { queue, run, notTested } = createQueue({ testsAgents: true });
  stubScenarios().mockRejectedValueOnce(new Error('the restore failed'));
  queue.prioritizeGuestLoss();

  await expect(queue.runOn(run)).rejects.toThrow('the restore failed');
  queue.end(run);

  expect(run.listener.onResource).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ resource: 'web' }));
  expect(notTested).toContain('agent scenarios for web: the run was aborted');
});

test('lists nothing after a complete run', async () => {
  const { queue, run, notTested } = createQueue();
  stubScenarios();

  await queue.runOn(run);
  queue.end(run);

  expect(notTested).toEqual([]);
});

test('a cluster can leave the last batch to another', async () => {
  const { queue, run } = createQueue();
  const runScenario = stubScenarios();

  await queue.runOn(run, true);

  expect(runScenario.mock.calls.map(([, [name]]) => name)).toEqual(['standby', 'power']);
  expect(queue.countPending(run)).toBe(1);
});

test('if no worker starts, the main cluster runs the last batch and must be restored again', async () => {
  const { queue, run, notTested } = createQueue();
  stubScenarios();
  const fullDisk = { run: () => Promise.reject(new LabError('no space left on device')) };
  const sandbox = { state: '/nonexistent', machine: { name: 'local' } };
  Object.assign(run.tested.context, { session: {}, sandbox, hosts: { host: () => fullDisk } });
  Object.assign(run, { checkpoint: { name: 'check' }, restoreEarly: () => (run.isRestored = true) });

  await runBatchesInParallel(run, queue, [{ sandbox } as WorkerCluster]);
  queue.end(run);

  expect(notTested).toEqual([]);
  expect(run.isRestored).toBe(false);
});
