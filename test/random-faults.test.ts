import { expect, test } from 'vitest';
import type { ClusterView } from '../src/drivers/clusters/cluster-driver.ts';
import { readLab } from '../src/drivers/read-lab.ts';
import { randomFault } from '../src/faults/random.ts';

const guests = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'];
const labWith = (line: string) =>
  readLab(`${line}\nguests: {${guests.map((name) => `${name}: {}`).join()}}`, 'lab.yaml');
const bare: ClusterView = {
  quorate: true,
  online: guests,
  fencing: { 'fence-n1': 'n2' },
  fenceDevices: ['fence-n1'],
  runs: new Map([
    ['fence-n1', ['n2']],
    ['dlm', guests],
  ]),
};
const withDatabase: ClusterView = {
  ...bare,
  runs: new Map([...(bare.runs ?? []), ['db', ['n3', 'n4']]]),
  promoted: new Map([['db', ['n4']]]),
};

function series(seed: number, view = withDatabase, line = 'hypervisor: container'): readonly string[] {
  const lab = labWith(line);
  return Array.from({ length: 60 }, (_, n) => randomFault(lab, view, seed, n).words.join(' '));
}

test('a seed gives the same random faults again', () => {
  expect(series(7)).toEqual(series(7));
  expect(series(7)).not.toEqual(series(8));
});

test.each([1, 2, 3, 4])(
  'with seed %i, the first seven faults have each gentle one, at the promoted instance',
  (seed) => {
    expect(series(seed).slice(0, 7)).toEqual(
      expect.arrayContaining(['move db', 'standby n4', 'stop-cluster n4', 'fail-monitor db', 'kill-resource db']),
    );
  },
);

test('the other faults hit the promoted instance most often, but also other guests', () => {
  const hit = series(1).flatMap((words, n) => (n % 3 === 2 ? words.split(' ')[1] : []));
  expect(hit.filter((guest) => guest === 'n4').length).toBeGreaterThan(hit.length / 2);
  expect(new Set(hit).size).toBeGreaterThan(2);
});

test('no fault is aimed at the resources of lab', () => {
  expect(series(1, bare).join()).not.toMatch(/fence-|dlm|move|-resource|-monitor/);
});

test('only machines panic', () => {
  expect(series(1).join()).not.toContain('panic');
  expect(series(1, withDatabase, 'hypervisor: kvm').join()).toContain('panic');
});
