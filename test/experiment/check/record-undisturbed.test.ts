import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { CheckRun } from '../../../src/experiment/check/check-run.ts';
import { recordUndisturbed } from '../../../src/experiment/check/record-undisturbed.ts';
import { SharedMachine } from '../../../src/experiment/check/shared-machine.ts';
import type { ScenarioRecord } from '../../../src/experiment/history/record.ts';
import { readStallMs } from '../../../src/experiment/observer/stall-meter.ts';
import { needsRepeatAlone } from '../../../src/experiment/verdict/disturbance.ts';
import { createTempDirectory } from '../../cli/process.ts';
import { buildClientRun, buildPowerLoss, buildWrites, faultAt } from '../verdict/measured-record.ts';
import { buildRecord } from '../verdict/records.ts';

function buildOutage(seconds: number, overrides = {}, began = faultAt): ScenarioRecord {
  const clients = buildClientRun(buildWrites(`.${'X'.repeat(10 * seconds)}${'.'.repeat(200)}`), began);
  return buildRecord('power', [], { histories: [buildPowerLoss({ clients, ...overrides })] });
}

test.for([
  { seconds: 1, stallMs: 200, repeats: false },
  { seconds: 1, stallMs: 600, repeats: true },
  { seconds: 20, stallMs: 600, repeats: false },
  { seconds: 20, stallMs: 2500, repeats: true },
  { seconds: 0, stallMs: 2500, repeats: false },
  { seconds: 1, stallMs: NaN, repeats: false },
  // The outage is over the limit.
  { seconds: 70, stallMs: 20_000, repeats: true },
])('an outage of $seconds s with a stall of $stallMs ms is repeated: $repeats', ({ seconds, stallMs, repeats }) => {
  expect(needsRepeatAlone(buildOutage(seconds), () => stallMs)).toBe(repeats);
});

test('a scenario on a starved machine is repeated, even if the stall is unknown', () => {
  expect(needsRepeatAlone(buildOutage(1, { cpuPressure: 0.9 }), () => NaN)).toBe(true);
});

test('a failure that starvation cannot explain is never thrown away', () => {
  const record = { ...buildOutage(1), violations: [{ type: 'inconclusive', detail: 'no answer' }] } as const;

  expect(needsRepeatAlone(record, () => 5000)).toBe(false);
});

const renderPressure = (stallMs: number) => `some avg10=0.00 total=9000000\nfull avg10=0.00 total=${1000 * stallMs}\n`;

test('the stall time is unknown if the cgroup is gone, or the kernel does not report it', () => {
  const path = join(createTempDirectory(), 'cpu.pressure');
  expect(readStallMs(path)).toBeNaN();

  writeFileSync(path, 'some avg10=0.00 total=9000000\n');
  expect(readStallMs(path)).toBeNaN();
});

test('a disturbed scenario is repeated once the other clusters have paused, and they wait for it', async () => {
  const path = join(createTempDirectory(), 'cpu.pressure');
  writeFileSync(path, renderPressure(0));
  const machine = Object.assign(new SharedMachine(), { hasWorkers: true });
  const place = { capabilities: { workers: { cloning: { locateCpuPressure: () => Promise.resolve(path) } } } };
  const log: string[] = [];
  const repeatAsked = Promise.withResolvers<string>();
  const listener = { onProgress: repeatAsked.resolve };
  const run = { shared: { machine }, tested: { context: { place } }, runner: { logRepair() {} }, listener };
  const otherCluster = (async () => {
    await machine.runShared(() => repeatAsked.promise.then(() => log.push('the other scenario ends')));
    await machine.runShared(() => Promise.resolve(log.push('the next one begins')));
  })();
  const repeated = buildOutage(1);

  const record = await recordUndisturbed(run as unknown as CheckRun, (isRepeat) => {
    log.push(isRepeat ? 'repeat' : 'first try');
    writeFileSync(path, renderPressure(2000));
    return Promise.resolve(isRepeat ? repeated : buildOutage(3, {}, Date.now() - 1000));
  });
  await otherCluster;

  expect(record).toBe(repeated);
  expect(log).toEqual(['first try', 'the other scenario ends', 'repeat', 'the next one begins']);
});
