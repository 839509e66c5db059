import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ClusterView } from '../../../src/drivers/clusters/view.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import type { ExperimentRunner } from '../../../src/experiment/run/experiment.ts';
import { type FaultTestOptions, runFaultTest } from '../../../src/experiment/run/run-fault-test.ts';
import { HistoryRecorder } from '../../../src/experiment/run/history-recorder.ts';
import { getClusterInspector, ClusterUnderTest } from '../../../src/experiment/observer/cluster-under-test.ts';
import * as evidence from '../../../src/experiment/observer/evidence/collect.ts';
import * as faults from '../../../src/experiment/faults/inject.ts';
import { checkHistory } from '../../../src/experiment/verdict/checkers/all.ts';
import { createTempDirectory } from '../../cli/process.ts';
import { readOperation, writeOperation } from '../client-operations.ts';
import { buildClusterSample, type ScriptedState } from '../verdict/scripted-history.ts';
import type { RequestSource } from '../../../src/experiment/clients/request-source.ts';
import type { LabContext } from '../../../src/labs/context.ts';

/** Fakes a cluster that has no resources and is always healthy. */
function fakeHealthyCluster(): ClusterUnderTest {
  const lab = parseLab('guests: 2\nhypervisor: container', 'lab.yaml');
  const context = { lab, session: {}, timeoutScale: () => Promise.resolve(1) } as LabContext;
  const view = { online: [] } as unknown as ClusterView;
  const cluster = new ClusterUnderTest(context, getClusterInspector(lab, 'lab check'), view, []);
  cluster.view = () => Promise.resolve(view);
  cluster.observer.sample = () => Promise.resolve(buildClusterSample('--'));
  cluster.observer.waitForChange = () => Promise.resolve();
  return cluster;
}

/**
 * Records a fault, with clients whose final read lacks a write.
 * @param states - the cluster's state before and during the fault. It is healthy by default
 */
async function recordFault(
  states: { before?: ScriptedState; during?: ScriptedState },
  options: Partial<FaultTestOptions> = {},
  injection: { noEffect?: string; isUnseen?: true } = {},
) {
  const steps: string[] = [];
  const logStep = <T>(step: string, result: T) => {
    steps.push(step);
    return Promise.resolve(result);
  };
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(faults, 'reinjectResourceFault').mockImplementation(() => logStep('inject', injection));
  vi.spyOn(faults, 'clearAllFaults').mockImplementation(() => logStep('clear', [] as never));
  vi.spyOn(evidence, 'collectViolationEvidence').mockImplementation(() => logStep('evidence', {}));
  const cluster = fakeHealthyCluster();
  let now = Date.now();
  cluster.observer.sample = () => {
    const state = steps.includes('inject') ? states.during : states.before;
    now += 1000;
    return Promise.resolve(buildClusterSample(steps.includes('clear') ? '--' : (state ?? '--'), now));
  };
  const runner = {
    directory: createTempDirectory(),
    log() {},
    logRepair() {},
    events: () => [],
  } as unknown as ExperimentRunner;
  const source: RequestSource = {
    measure(_, isFinal) {
      const operations = [writeOperation(1, 0, 1), isFinal ? readOperation(2) : readOperation(2, 1)];
      return logStep(isFinal ? 'final read' : 'read', { clients: { operations, began: 0, maxDowntimeMs: 1000 } });
    },
    stop: () => Promise.resolve(),
  };
  const history = await runFaultTest(cluster, runner, {
    faults: [['standby', 'a']],
    isRepeat: true,
    source,
    ...options,
  });
  return { steps, types: checkHistory(history).map(({ type }) => type) };
}

test('reads the clients’ data after the failover and again after the recovery', async () => {
  expect(await recordFault({})).toEqual({
    steps: ['inject', 'read', 'clear', 'final read', 'evidence'],
    types: ['lost-writes'],
  });
});

test('records no recovery from a fault that is kept for repetition', async () => {
  expect(await recordFault({}, { shouldKeepFault: () => true })).toEqual({ steps: ['inject', 'read'], types: [] });
});

test('after a violation, collects evidence before clearing the fault, and records through to the end', async () => {
  expect(await recordFault({ during: ['--', { unclean: ['a'] }] })).toEqual({
    steps: ['inject', 'evidence', 'clear', 'final read', 'evidence'],
    types: ['fencing', 'lost-writes'],
  });
});

test('a fault that has no effect is an error, not a pass', async () => {
  await expect(recordFault({}, { source: undefined }, { noEffect: 'a is still online' })).rejects.toThrow(
    'a is still online',
  );
});

test('a fault that has no effect does not hide lost writes', async () => {
  expect((await recordFault({}, {}, { noEffect: 'a is still online' })).types).toContain('lost-writes');
});

test('a fault that the cluster does not notice is recorded as a violation', async () => {
  const { steps, types } = await recordFault(
    {},
    { source: undefined },
    { noEffect: 'a is still online', isUnseen: true },
  );

  expect(steps.slice(0, 2)).toEqual(['inject', 'clear']);
  expect(types).toHaveLength(1);
});

test('injects no fault into an unhealthy cluster', async () => {
  expect(await recordFault({ before: '-O' })).toEqual({ steps: ['evidence'], types: ['unhealthy'] });
});

describe('a cluster that must stay healthy for 5 s before a fault', () => {
  /** Returns the cluster, and a function that counts the samples, one per second, that a wait takes. */
  function fakeService() {
    const cluster = fakeHealthyCluster();
    Object.assign(cluster, { inspection: { ...cluster.inspection, stabilityWindowMs: 5000 } });
    let samples = 0;
    const script = { state: '--' as ScriptedState };
    cluster.observer.sample = () => Promise.resolve(buildClusterSample(script.state, Date.now() + 1000 * ++samples));
    async function countSamples(): Promise<number> {
      const before = samples;
      expect(await new HistoryRecorder(cluster).waitUntilStillHealthy()).toBe(true);
      return samples - before;
    }
    return { cluster, script, countSamples };
  }

  test('is watched for that long only once', async () => {
    const { countSamples } = fakeService();

    expect([await countSamples(), await countSamples()]).toEqual([6, 1]);
  });

  test('is watched again if it has changed in between', async () => {
    const { script, countSamples } = fakeService();
    await countSamples();

    script.state = ['--', { failed: ['the unit has restarted'] }];

    expect(await countSamples()).toBe(6);
  });

  test('is watched again after lab has acted on it', async () => {
    const { cluster, countSamples } = fakeService();
    await countSamples();

    await new HistoryRecorder(cluster).watchDuring(Promise.resolve());

    expect(await countSamples()).toBe(6);
  });
});

test('remembers the servers when restoring the cluster', () => {
  const cluster = fakeHealthyCluster();
  cluster.observer.endpoints = [
    { resources: ['web'], server: 'nginx', programs: ['nginx'], protocol: 'tcp', ports: [80] },
  ];

  expect(cluster.forCleanup().observer.endpoints).toEqual(cluster.observer.endpoints);
});
