import { describe, expect, test } from 'vitest';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { groupIntoBatches } from '../../../src/experiment/check/batch-queue.ts';
import { createOrderedListenerFactory } from '../../../src/experiment/check/ordered-listener.ts';
import { computeClusterCount, listPossibleWorkers } from '../../../src/experiment/check/worker-count.ts';
import type { ClusterService } from '../../../src/experiment/clusters/services.ts';
import { listScenarioTargets } from '../../../src/experiment/check/cluster-scenario-runner.ts';
import type { CheckRun, CheckInfoEvent } from '../../../src/experiment/check/check-run.ts';
import { clusterScenarios } from '../../../src/experiment/check/scenarios/cluster.ts';
import { serviceScenarios } from '../../../src/experiment/check/scenarios/service.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import type { LabContext } from '../../../src/labs/context.ts';
import { createSandboxPlace } from '../../../src/places/sandbox/place.ts';

describe('parallel work', () => {
  function createListeners() {
    const printed: string[] = [];
    const progress: string[] = [];
    const createListener = createOrderedListenerFactory({
      onEvent: (event) => void printed.push((event as CheckInfoEvent).message),
      onProgress: (text) => void progress.push(text),
    });
    return { printed, progress, first: createListener(), second: createListener(), third: createListener() };
  }
  const note = (message: string) => ({ event: 'note', message }) as const;

  test('prints a line as soon as all earlier work has finished', () => {
    const { printed, first, second, third } = createListeners();

    third.onEvent(note('c'));
    third.end();
    second.onEvent(note('b1'));
    first.onEvent(note('a'));
    expect(printed).toEqual(['a']);

    first.end();
    second.onEvent(note('b2'));
    expect(printed).toEqual(['a', 'b1', 'b2']);

    second.end();
    expect(printed).toEqual(['a', 'b1', 'b2', 'c']);
  });

  test('shows the earliest running job and counts the rest', () => {
    const { progress, second, third } = createListeners();

    third.onProgress('partition');
    second.onProgress('power');
    second.end();

    expect(progress).toEqual(['partition', 'power (and 1 more)', 'partition']);
  });
});

test('batches failback with its power loss, and the two faults that fence both nodes together', () => {
  const listCombinedBatches = (scenarios: typeof clusterScenarios) =>
    groupIntoBatches(Object.entries(scenarios)).flatMap((batch) =>
      batch.length > 1 ? batch.map(([name]) => name).join() : [],
    );

  expect(listCombinedBatches(clusterScenarios)).toEqual(['power,failback', 'pause,corosync-dies']);
  expect(listCombinedBatches(serviceScenarios)).toEqual(['power,failback']);
});

test.for([
  { batches: 12, idle: 1.9, clusters: 1 },
  { batches: 12, idle: 3.2, clusters: 1 },
  { batches: 12, idle: 3.8, clusters: 2 },
  { batches: 12, idle: 16, clusters: 4 },
  { batches: 12, idle: 0.1, clusters: 1 },
  { batches: 3, idle: 16, clusters: 1 },
])('$batches batches and $idle idle CPUs yield $clusters clusters', ({ batches, idle, clusters }) => {
  expect(computeClusterCount(batches, idle)).toBe(clusters);
});

describe('worker clusters', () => {
  function fakeSandboxContext(yaml: string): LabContext {
    const lab = parseLab(`guests: 2\n${yaml}`, 'lab.yaml');
    return { lab, place: createSandboxPlace(lab, {} as never, {} as never), session: {} } as LabContext;
  }

  test('are rejected for VMs, with a reason', () => {
    expect(listPossibleWorkers(fakeSandboxContext('hypervisor: kvm'), undefined)).toEqual([]);
    expect(() => listPossibleWorkers(fakeSandboxContext('hypervisor: kvm'), 2)).toThrow(
      'other labs cannot be cloned while running',
    );
  });

  test.for(['mounts: [{ from: docs, to: /srv/docs, writable: true }]', 'network: { lan: true }'])(
    'are not created by default with %s because they would all write to the same user data',
    (yaml) => {
      expect(listPossibleWorkers(fakeSandboxContext(`hypervisor: container\n${yaml}`), undefined)).toEqual([]);
    },
  );
});

test('a scenario that containers do not support is skipped with a reason', () => {
  const lab = parseLab('guests: 2\nhypervisor: container', 'lab.yaml');
  const run = { tested: { context: { lab } }, canRestore: true } as unknown as CheckRun;
  const service = { id: 'web' } as ClusterService;

  expect(listScenarioTargets(run, assertDefined(clusterScenarios['disk-errors'], 'a scenario'), service)).toBe(
    'requires VMs',
  );
  expect(listScenarioTargets(run, assertDefined(clusterScenarios.power, 'a scenario'), service)).toEqual(['']);
});
