import { expect, test } from 'vitest';
import { locateFirstFailure } from '../../../src/experiment/report/browser/cause.ts';
import type { ReportData } from '../../../src/experiment/report/data.ts';

const locate = (data: Partial<ReportData>) =>
  locateFirstFailure({ ms: 90_000, judged: [], actions: [], log: [], wrong: [], ...data } as ReportData)?.at;

test('a failed scenario is marked at its failure, not at the end of the recovery', () => {
  const scenario = { from: 0, failedAt: 30_000, to: 60_000, verdict: 'failed', message: 'web is unreachable' } as const;

  expect(locate({ judged: [scenario] })).toBe(30_000);
});

test('a test that exited with an error is marked at its last line', () => {
  const log = [
    { at: 1000, from: 'test', text: 'order 7 is missing' },
    { at: 2000, from: 'molly', text: 'session closed' },
  ];

  expect(locate({ wrong: ['exit code 1'], log })).toBe(1000);
});

test('lost writes are marked rather than earlier late ones', () => {
  const write = { is: 'write', from: 0, answered: true, by: '' } as const;
  const requests = [
    { ...write, to: 1000, wrong: 'late' },
    { ...write, to: 2000, wrong: 'lost' },
  ] as const;

  expect(locate({ wrong: ['1 acknowledged write lost'], clients: { requests, troubles: [] } })).toBe(2000);
});
