import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withLabContext } from '../../src/labs/open.ts';
import { recordRestoreDue } from '../../src/api/preflight/outstanding-restore.ts';
import type { Session } from '../../src/labs/session.ts';
import { createLabForExperiment } from './simulated-experiment.ts';

const oweRestore = (locked: Session, snapshot = 'check-1') =>
  withLabContext(locked, (context) => recordRestoreDue(context, { snapshot, command: 'lab check' }));

test('once a check has ended without its restore, no command calls the lab fine', async () => {
  const { state, run, hold } = await createLabForExperiment();
  await hold(oweRestore);

  const exitCodes = { status: 1, 'up --dry-run': 1, up: 1, 'test /bin/true': 3 };
  for (const [command, expected] of Object.entries(exitCodes)) {
    const { code, stdout, stderr } = await run(command);
    expect(stdout + stderr, command).toMatch(/a restore is outstanding: lab check [^]*lab snapshot restore\s+check-1/);
    expect(code, command).toBe(expected);
  }
  expect(JSON.parse((await run('status --json')).stdout)).toMatchObject({
    healthy: false,
    outstandingRestore: { snapshot: 'check-1', command: 'lab check' },
  });
  await expect(hold((locked) => oweRestore(locked, 'check-2'))).rejects.toThrow('a restore is outstanding');
  expect(existsSync(join(state, 'snapshots/check-1'))).toBe(true);
});

test('the suggested command keeps the current state', async () => {
  const { run, hold } = await createLabForExperiment();
  await hold(oweRestore);
  const [, hint = ''] = /instead, run:\s+lab (snapshot delete\s+\S+)/.exec((await run('status')).stdout) ?? [];

  expect(await run(hint)).toMatchObject({ code: 0 });

  for (const command of ['status', 'up']) expect(await run(command)).toMatchObject({ code: 0 });
});

test('nothing is outstanding while the check runs, and a check within it leaves its record alone', async () => {
  const { run, hold } = await createLabForExperiment();

  await hold(async (locked) => {
    await oweRestore(locked);
    await oweRestore(locked, 'check-2');
    expect(await run('status')).toMatchObject({ code: 0 });
    expect(await run('up', locked)).toMatchObject({ code: 0 });
  });

  expect((await run('status --json')).stdout).toContain('"snapshot":"check-1"');
});

test('nothing is outstanding if the snapshot was never completed, or was left by version 2.2', async () => {
  const { state, run, hold } = await createLabForExperiment();
  mkdirSync(join(state, 'snapshots/check-20270109-143019'));

  await hold((locked) => oweRestore(locked, 'check-2'));

  for (const command of ['status', 'up']) expect(await run(command)).toMatchObject({ code: 0 });
});
