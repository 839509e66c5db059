import { expect, test } from 'vitest';
import { resolveAppliedLab, selectExistingLab } from '../../src/labs/applied-lab.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { places } from '../../src/places/index.ts';

const desired = { ...parseLab('{}', 'lab.yaml'), ownsHosts: true, machine: { ...getLocalMachine(), name: 'server' } };
const resolveCopy = (copy: string) =>
  resolveAppliedLab({ places, chosen: { source: desired.source } }, copy, desired, {});

test.each(['guests: [server]', 'guests: [local]', 'guests: ['])('a hostile or damaged copy is ignored: %s', (copy) => {
  expect(resolveCopy(copy)).toBeUndefined();
});

test('a stored copy cannot rename or relocate the lab, or name local programs', () => {
  const lab = resolveCopy('{ name: other, directory: /home, clients: { read: /bin/sh } }');

  expect(lab).toMatchObject({ name: 'lolcats', directory: undefined, clients: undefined });
});

test('the stored copy stands in for lab.yaml only while an edit awaits a restart or a rebuild', () => {
  expect(selectExistingLab(resolveCopy('fencing: { port: 1230 }'), desired)).toBe(desired);
  expect(selectExistingLab(resolveCopy('network: { subnet: 10.9.0.0/24 }'), desired).network.subnet).toBe(
    '10.9.0.0/24',
  );
});
