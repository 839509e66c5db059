import { afterEach, expect, test, vi } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { BatchQueue } from '../../../src/experiment/check/batch-queue.ts';
import { type CheckRun, SharedCheckState } from '../../../src/experiment/check/check-run.ts';
import { ClusterScenarioRunner } from '../../../src/experiment/check/cluster-scenario-runner.ts';
import type { WorkerCluster } from '../../../src/experiment/run/worker-clusters.ts';
import * as workerCount from '../../../src/experiment/check/worker-count.ts';
import { LabError } from '../../../src/model/errors.ts';
import { parseCibResources, unitXml } from '../clusters/cib-fixture.ts';
import { clusterScenarios } from '../../../src/experiment/check/scenarios/cluster.ts';
import { runBatches } from '../../../src/experiment/check/run-batches.ts';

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
    runner: {},
    shared: new SharedCheckState(),
    checkpoint: { name: 'check', awaitRecoveryFromPause: () => Promise.resolve() },
    resetIfDirty: () => Promise.resolve(),
    canRestore: true,
    isSelected: () => testsAgents,
    listener: { onEvent: vi.fn() },
    addGap: (what: string, why: string) => void notTested.push(`${what}: ${why}`),
  } as unknown as CheckRun;
  const selected = ['standby', 'power', 'pause', 'disk-errors'];
  const scenarios = Object.entries(clusterScenarios).filter(([name]) => selected.includes(name));
  const selection = resources.map((resource) => ({ resource, primitives: ['web'] }));
  const queue = new BatchQueue(run, selection, scenarios);
  return { runAll: () => runBatches(run, queue, { isHealthy: true }), run, notTested };
}

/** Makes every scenario pass at once, unless `outcomes` has an error for it, or false for an unhealthy cluster. */
function stubScenarios(outcomes: Readonly<Record<string, Error | false>> = {}) {
  return vi.spyOn(ClusterScenarioRunner.prototype, 'test').mockImplementation((_, [name]) => {
    const outcome = outcomes[name] ?? true;
    return outcome instanceof Error ? Promise.reject(outcome) : Promise.resolve(outcome);
  });
}

/** Gives a run one worker cluster, which cannot be cloned. */
function loseWorker(run: CheckRun): void {
  const cloning = { clone: () => Promise.reject(new LabError('no space left on device')) };
  Object.assign(run.tested.context, { session: {}, place: { capabilities: { workers: { cloning } } } });
  vi.spyOn(workerCount, 'selectWorkerClusters').mockResolvedValue([{ directory: '/nonexistent' } as WorkerCluster]);
}

afterEach(() => vi.restoreAllMocks());

test('after an error, lists the interrupted scenario and the remaining ones as not tested', async () => {
  const { runAll, notTested } = createQueue();
  stubScenarios({ power: new Error('the restore failed') });

  await expect(runAll()).rejects.toThrow('the restore failed');

  expect(notTested).toEqual([
    'scenario power for web: the run was aborted',
    'scenario pause for web: the run was aborted',
  ]);
});

test('lists the remaining scenarios if the cluster was unhealthy before a fault', async () => {
  const { runAll, notTested } = createQueue();
  stubScenarios({ power: false });

  await runAll();

  expect(notTested).toEqual(['scenario pause for web: the run was aborted']);
});

test('announces a service even if the run is aborted before its agents are tested', async () => {
  const { runAll, run, notTested } = createQueue({ testsAgents: true });
  stubScenarios({ power: new Error('the restore failed') });
  loseWorker(run);

  await expect(runAll()).rejects.toThrow('the restore failed');

  expect(run.listener.onEvent).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ resource: 'web' }));
  expect(notTested).toContain('agent scenarios for web: the run was aborted');
});

test('lists nothing after a complete run', async () => {
  const { runAll, notTested } = createQueue();
  stubScenarios();

  await runAll();

  expect(notTested).toEqual([]);
});

test('if no worker starts, the main cluster runs the last batch and is restored after it', async () => {
  const { runAll, run, notTested } = createQueue();
  const steps: string[] = [];
  stubScenarios().mockImplementation((_, [name]) => Promise.resolve(steps.push(name) > 0));
  run.resetIfDirty = () => Promise.resolve(void steps.push('restore'));
  loseWorker(run);

  await runAll();

  expect(steps).toEqual(['disk-errors', 'power', 'pause', 'restore', 'standby', 'restore']);
  expect(notTested).toEqual([]);
});
