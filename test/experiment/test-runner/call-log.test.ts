import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listPossibleFaults, readCallLog } from '../../../src/experiment/programs/call-log.ts';
import { openLab } from '../../../src/index.ts';
import { createRunningLabCopy } from '../../cli/process.ts';

test('a test’s library calls are logged like its commands', async () => {
  const cwd = await createRunningLabCopy();
  const path = join(cwd, 'calls');
  const lab = await openLab({ host: `simulated:${join(cwd, 'world')}`, env: { ...process.env, LAB_CALLS: path } });
  const startedAt = Date.now();

  await lab.status();
  await lab.waitFor();
  await lab.fault('power', 'molly');

  const calls = readCallLog(path);
  expect(calls.map(({ text }) => text)).toEqual(['lab wait', 'lab fault power molly']);
  expect(calls[0]?.at).toBeGreaterThan(startedAt - 1);
});

test('every command may inject a fault, except those that only observe', () => {
  const texts = [
    'lab status --json',
    'lab fault power a',
    'lab wait',
    'ssh a pkill db',
    'lab logs a',
    'lab ssh a kill 17',
    'lab ssh a kill 4711',
    'ssh a2 pkill db',
  ];

  expect(listPossibleFaults(texts.map((text, at) => ({ at, from: 'lab', text })))).toEqual([
    { times: [1], mayBePoll: false },
    { times: [3], mayBePoll: true },
    { times: [5, 6], mayBePoll: true },
    { times: [7], mayBePoll: true },
  ]);
});
