import { expect, test } from 'vitest';
import {
  getSpanMs,
  isReportedAsFenced,
  listFormerHolders,
  listGuestsByPowerState,
  listGuestsHoldingResource,
  listGuestsThatLostPower,
  takeTrailingSamples,
} from '../../../src/experiment/history/samples.ts';
import { buildClusterSample, simulatePeriods } from '../verdict/scripted-history.ts';

test('a guest holds a resource only if it is fully active', () => {
  expect(listGuestsHoldingResource(buildClusterSample('pAO'), 'web')).toEqual(['b']);
});

test('lists guests by power state', () => {
  expect(listGuestsByPowerState(buildClusterSample('ZAZ'), 'paused')).toEqual(['a', 'c']);
});

test('the former holders are those in the last sample before the fault', () => {
  const { history } = simulatePeriods([{ story: { 0: 'A--', 1: '-A-' } }, { after: 'fault', story: { 0: '--A' } }]);

  expect(listFormerHolders(history, 'web')).toEqual(['b']);
  expect(listFormerHolders({ ...history, periods: [] }, 'web')).toEqual([]);
});

test('a guest has lost power if it is off or has rebooted since the history started', () => {
  const { history } = simulatePeriods([{ story: { 0: 'A-r' } }]);

  expect(listGuestsThatLostPower(history, buildClusterSample('Orr'))).toEqual(['a', 'b']);
  expect(listGuestsThatLostPower(history, buildClusterSample('ZUr'))).toEqual([]);
});

test('a guest counts as fenced once the cluster reports it offline and clean', () => {
  const { history } = simulatePeriods([{ story: { 0: 'A--' } }]);
  const sample = buildClusterSample(['OOO', { lost: ['a', 'b'], unclean: ['b'] }]);

  expect(['a', 'b', 'c'].filter((guest) => isReportedAsFenced(history, sample, guest))).toEqual(['a']);
});

test.for<[string, number, number]>([
  ['AAA', 3, 2000],
  ['A-AA', 2, 1000],
  ['AA-', 0, 0],
])('the states %s end with %i active samples that span %i ms', ([letters, count, ms]) => {
  const samples = Array.from(letters, (letter, n) => buildClusterSample(letter, 1000 * n));

  const trailing = takeTrailingSamples(samples, (sample) => listGuestsHoldingResource(sample, 'web').length > 0);

  expect([trailing.length, getSpanMs(trailing)]).toEqual([count, ms]);
});
