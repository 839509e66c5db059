import { expect, test } from 'vitest';
import { findUnmetFaultRequirement } from '../src/experiment/faults/inject.ts';
import { parseLab } from '../src/labs/parse-lab.ts';
import { shrinkFailingSequence } from '../src/experiment/random-faults/shrink.ts';
import {
  pickRandomFault,
  getRandomFaultAvailability,
  type RandomFaultTargets,
} from '../src/experiment/faults/random.ts';
import { clusterScenarios } from '../src/experiment/check/scenarios/cluster.ts';
import { serviceScenarios } from '../src/experiment/check/scenarios/service.ts';
import type { ClusterService } from '../src/experiment/clusters/services.ts';
import { getScenarioName } from '../src/experiment/random-faults/fault-sequence.ts';

const nodes = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
const web = { id: 'web', primitives: [{ id: 'address' }, { id: 'nginx' }] };

function createTargets(
  resources: RandomFaultTargets['resources'] = [web],
  hypervisor = 'container',
): RandomFaultTargets {
  const lab = parseLab(`hypervisor: ${hypervisor}\nguests: {${nodes.map((name) => `${name}: {}`).join()}}`, 'lab.yaml');
  return { nodes, resources, findSkipReason: (fault) => findUnmetFaultRequirement(lab, fault) };
}

const pickFaults = (seed: number, targets = createTargets()) =>
  Array.from({ length: 60 }, (_, n) => pickRandomFault(targets, seed, n).join(' '));

test('the same seed produces the same random faults', () => {
  expect(pickFaults(7)).toEqual(pickFaults(7));
  expect(pickFaults(7)).not.toEqual(pickFaults(8));
});

test.each([1, 2, 3, 4])('with seed %i, the first round targets the resource with each kind of fault once', (seed) => {
  expect(pickFaults(seed).slice(0, 12).toSorted()).toEqual([
    'cut @web',
    'delay @web 500ms',
    'fail-monitor nginx',
    'kill-process @web corosync',
    'kill-resource nginx',
    'loss @web 40%',
    'move nginx',
    'pause @web',
    'power @web',
    'standby @web',
    'stop-cluster @web',
    'stop-process @web corosync',
  ]);
});

test('later rounds also hit other guests', () => {
  expect(pickFaults(1).slice(12).join()).toMatch(/ n\d.* n\d/);
});

test('without a resource, faults target guests, and lab explains why the others are skipped', () => {
  expect(pickFaults(1, createTargets([])).join()).not.toMatch(/@|move|-resource|-monitor/);
  expect(getRandomFaultAvailability(createTargets([])).get('move')).toBe('no resources are running');
});

test('only VMs can panic', () => {
  expect(pickFaults(1).join()).not.toContain('panic');
  expect(getRandomFaultAvailability(createTargets()).get('panic')).toBe('requires VMs');
  expect(pickFaults(1, createTargets([web], 'kvm')).join()).toContain('panic');
});

/** Shrinks the sequence 1 to 20. A sequence that contains all of `needed` fails at the last of them. */
async function shrinkTo(...needed: readonly number[]) {
  let attempts = 0;
  const failsAfter = (sequence: readonly number[]) => {
    attempts++;
    return Promise.resolve(needed.every((n) => sequence.includes(n)) ? sequence.indexOf(20) + 1 : undefined);
  };
  const all = Array.from({ length: 20 }, (_, n) => n + 1);
  return { result: await shrinkFailingSequence(all, failsAfter), attempts };
}

test.each([[[20]], [[1, 20]], [[7, 20]], [[19, 20]], [[2, 11, 20]]])('a run shrinks to %j', async (needed) => {
  const { result, attempts } = await shrinkTo(...needed);

  expect(result).toEqual(needed);
  expect(attempts).toBeLessThan(10 * needed.length);
});

test('a shrunk sequence that fails early is truncated there', async () => {
  const failsAfter = (sequence: readonly string[]) => Promise.resolve(sequence.indexOf('b') + 1 || undefined);

  expect(await shrinkFailingSequence(['a', 'b', 'c', 'd'], failsAfter)).toEqual(['b']);
});

test.for([
  { fences: true, scenarios: clusterScenarios },
  { fences: false, scenarios: serviceScenarios },
])(
  'each random fault gets the accepted risks of the scenario that injects it, with fencing: $fences',
  ({ fences, scenarios }) => {
    const getFault = (name: string) => scenarios[name]?.fault('a', { id: 'web' } as ClusterService, '')[0];
    const faults = Object.keys(scenarios).flatMap((name) => getFault(name) ?? []);

    expect(faults.map((fault) => getFault(getScenarioName(fault, fences)))).toEqual(faults);
  },
);
