import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { $ as local, ProcessOutput } from 'zx/core';
import { createGuestShell } from '../../src/api/guest-shell.ts';
import {
  InvalidInputError,
  DeclinedError,
  InterruptedError,
  type LabEvent,
  type LabOptions,
  openLab,
  RunFailedError,
} from '../../src/index.ts';
import {
  runLabProcess,
  createRunningLabCopy,
  parseJsonLines,
  createTempDirectory,
  snapshotTree,
} from '../cli/process.ts';
import { places } from '../../src/places/index.ts';

const openSimulatedLab = (cwd: string, options: LabOptions = {}) =>
  openLab({ host: `simulated:${join(cwd, 'world')}`, ...options });

test('the plan matches lab up --dry-run --json, and no event contains a secret', async () => {
  const cwd = createTempDirectory();
  const events: LabEvent[] = [];
  const lab = await openSimulatedLab(cwd, { onEvent: (event) => events.push(event) });

  const steps = await lab.plan();

  const dryRun = parseJsonLines(
    (await runLabProcess(['up', '--dry-run', '--json', '--host', 'simulated:world'], { cwd })).stdout,
  );
  const summarize = ({ id, verdict, changes }: { id: string; verdict: string; changes: readonly unknown[] }) =>
    `${id} ${verdict} ${changes.length}`;
  expect(steps.map(summarize)).toEqual(dryRun.slice(0, -1).map(summarize));
  expect(events.filter(({ event }) => event === 'step')).toEqual(steps);
  expect(JSON.stringify(events.filter(({ event }) => event === 'step'))).not.toMatch(/"(after|before)":/);
});

test('destroy asks the callback for approval and changes nothing if it declines', async () => {
  const cwd = await createRunningLabCopy();
  const promptLines: string[] = [];
  const lab = await openSimulatedLab(cwd, { ask: ({ about, details }) => promptLines.push(about, ...details) === 0 });
  const before = snapshotTree(join(cwd, 'world/molly'));

  await expect(lab.destroy()).rejects.toThrow(DeclinedError);

  expect(promptLines.join('\n')).toMatch(
    /^destructive-changes\nlab destroy will remove the following from lolcats:[^]*molly\.img/,
  );
  expect(Object.keys(snapshotTree(join(cwd, 'world/molly')))).toEqual(Object.keys(before));
});

test('up deletes no guest if it cannot get approval', async () => {
  const cwd = await createRunningLabCopy();
  const file = join(cwd, 'one.yaml');
  writeFileSync(file, readFileSync('examples/lab.yaml', 'utf8').replace(/^ +frederick:.*\n/m, ''));
  const lab = await openSimulatedLab(cwd, { file });
  await expect(lab.up()).rejects.toThrow(/confirmation required:\nlab.yaml no longer defines frederick/);
});

test('a failed step throws an error that gives the cause', async () => {
  const cwd = await createRunningLabCopy();
  writeFileSync(join(cwd, 'world/frederick/etc/cluster/fence_xvm.key'), 'of another lab');
  const lab = await openSimulatedLab(cwd);
  const error = await lab.fenceTest().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(RunFailedError);
  expect(String(error)).toContain('keys-differ');
  expect((await lab.doctor()).diagnosis).toMatchObject({ healthy: false, cause: { name: 'keys-differ' } });
});

test('a signal aborts a run and releases the lock', async () => {
  const cwd = createTempDirectory();
  const controller = new AbortController();
  const lab = await openSimulatedLab(cwd, {
    signal: controller.signal,
    onEvent: ({ event }) => event === 'step' && controller.abort(),
  });
  await expect(lab.up()).rejects.toThrow(InterruptedError);
  await expect(lab.status()).rejects.toThrow(InterruptedError);
  expect(await (await openSimulatedLab(cwd)).up({ only: ['0'] })).not.toEqual([]);
});

test('a signal aborts a wait', async () => {
  const lab = await openSimulatedLab(await createRunningLabCopy(), { signal: AbortSignal.timeout(500) });
  await expect(lab.waitFor({ fenced: 'molly' })).rejects.toThrow(InterruptedError);
});

describe('invalid arguments are rejected', () => {
  type Call = (lab: Awaited<ReturnType<typeof openSimulatedLab>>) => unknown;
  test.each<[Call, RegExp]>([
    [(lab) => lab.waitFor({ resource: 'web', noton: 'molly' } as object), /noton[^]*valid options: resource/],
    [(lab) => lab.waitFor({ withinMs: '90s' } as object), /waitFor: withinMs: .*expected number/],
    [(lab) => lab.up({ dryRun: true } as object), /dryRun/],
    [(lab) => lab.fault('toString', 'molly'), /unknown fault "toString"; available faults: move/],
    [(lab) => lab.fault('power'), /wrong number of arguments; this fault takes <guest>/],
    [(lab) => lab.fault('power', 'molly', 'frederick'), /wrong number of arguments; this fault takes <guest>/],
    [
      (lab) => lab.fault('cut', 'molly', { oneway: true }),
      /unknown option "oneway"; available options: forMs, oneWay, network/,
    ],
    [(lab) => lab.snapshots.save(undefined as never), /invalid snapshot name "undefined"\n.*starting with a letter/],
    [(lab) => lab.guest('fred'), /found "fred", expected a guest/],
    [() => openLab({ fille: 'x' } as object), /fille/],
    [() => openLab({ file: 'no-such.yaml' }), /no-such\.yaml/],
  ])('%s', async (call, message) => {
    const result = openSimulatedLab(createTempDirectory()).then(call);
    await expect(result).rejects.toThrow(InvalidInputError);
    await expect(result).rejects.toThrow(message);
  });
});

describe("a guest's $", () => {
  test("pipes to and from the user's zx", async () => {
    const { $ } = (await openSimulatedLab(await createRunningLabCopy())).guest('molly');
    expect(await $`uname -n`.pipe(local`tr a-z A-Z`).text()).toBe('MOLLY\n');
    expect(await local`true`.pipe($`uname -n`).text()).toBe('molly\n');
  });

  test('runs nothing locally with sync', () => {
    const cwd = createTempDirectory();
    const output: unknown = createGuestShell(
      { places },
      'molly',
    )({ sync: true, nothrow: true })`touch ${join(cwd, 'here')}`;
    expect(output).toMatchObject({
      ok: false,
      message: expect.stringContaining('the "sync" option is not supported') as string,
    });
    expect(snapshotTree(cwd)).toEqual({});
  });

  test('rejects with a zx ProcessOutput unless nothrow is set', async () => {
    const { $ } = (await openSimulatedLab(await createRunningLabCopy())).guest('molly');
    await expect($`systemctl is-active nosuch`).rejects.toBeInstanceOf(ProcessOutput);
    expect((await $`systemctl is-active nosuch`.nothrow()).ok).toBe(false);
  });

  test('exits with 255 and the cause if the guest is unreachable', async () => {
    const output = await createGuestShell({ file: 'no-such.yaml', places }, 'molly')`true`.nothrow();
    expect(output.exitCode).toBe(255);
    expect(output.stderr).toMatch(/^lab: no-such\.yaml/);
  });

  test.each([{ env: { A: 'b' } }, { stdio: 'inherit' as const }])(
    'rejects %j and runs nothing locally',
    async (options) => {
      const cwd = createTempDirectory();
      const { $ } = (await openSimulatedLab(cwd)).guest('molly');
      await expect((async () => await $(options)`touch ${join(cwd, 'here')}`)()).rejects.toThrow(
        /the "\w+" option is not supported/,
      );
      expect(snapshotTree(cwd)).toEqual({});
    },
  );
});
