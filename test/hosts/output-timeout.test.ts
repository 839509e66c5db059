import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { closeTimeoutMs, onOutputEnd } from '../../src/hosts/output-timeout.ts';

/** Blocks the event loop, as a suspend or a busy machine does. */
const stall = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test('output that arrives while lab is stalled is read before the program counts as ended', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'lab-output-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const script = '{ until [ -e stalled ]; do sleep 0.01; done; echo report; touch printed; } &';
  const child = spawn('sh', ['-c', script], { cwd: directory });
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += String(chunk)));
  const outputAtEnd = new Promise((resolve) => onOutputEnd(child, () => resolve(output)));
  await once(child, 'exit');
  await setImmediate();

  writeFileSync(join(directory, 'stalled'), '');
  while (!existsSync(join(directory, 'printed'))) stall(10);
  stall(closeTimeoutMs);

  expect(await outputAtEnd).toBe('report\n');
});
