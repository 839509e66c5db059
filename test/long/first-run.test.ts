import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { expectDone, lab, start } from '../real/lab.ts';
import { seed, showSeedOnFailure, soakSize } from '../soak.ts';

/*
 * Interrupts the first `lab up` on a machine without images at a random moment,
 * while several steps run at the same time.
 * Another program reads the cache at the same time.
 */
const plan = fc.sample(
  fc.record({
    by: fc.constantFrom('a mistake in lab.yaml', 'SIGKILL', 'SIGTERM', 'SIGINT SIGINT', 'SIGINT SIGINT SIGINT'),
    after: fc.integer({ min: 1, max: 150 }),
  }),
  { seed, numRuns: soakSize(1, 10) },
);

beforeEach(showSeedOnFailure);

describe(`the first lab up of a machine`, () => {
  it.each(plan)('was ended by $by (signals after $after s), and the next one finishes', async ({ by, after }) => {
    const directory = mkdtempSync(join(tmpdir(), 'labfirst-'));
    const more = { XDG_CACHE_HOME: join(directory, 'cache'), XDG_STATE_HOME: join(directory, 'state') };
    const file = join(directory, 'lab.yaml');
    const withPackage = (name: string) =>
      writeFileSync(
        file,
        `name: first\nhypervisor: kvm\nguests: { one: {} }\ncluster: { stack: none }\nsetup: { packages: [${name}] }\n`,
      );

    // A backup or an indexer reads the files of the build while they change.
    const reads = `while sleep 1; do find ${more.XDG_CACHE_HOME} -type f -exec head -c 1 {} + ; done > /dev/null 2>&1`;
    const other = spawn('sh', ['-c', reads], { stdio: 'ignore' });
    onTestFinished(() => void other.kill());

    if (by.startsWith('SIG')) {
      withPackage('sl');
      const { child, ended } = start(['up', '--file', file], more);
      const timers = by
        .split(' ')
        .map((signal, n) => setTimeout(() => child.kill(signal as NodeJS.Signals), (after + n) * 1000));
      await ended;
      for (const timer of timers) clearTimeout(timer);
    } else {
      withPackage('sll');
      const mistaken = await lab(['up', '--file', file], more);
      expect([mistaken.code, mistaken.stderr]).toEqual([1, expect.stringContaining('has no package sll')]);
      withPackage('sl');
    }

    expectDone(await lab(['up', '--file', file], more));
    expectDone(await lab(['destroy', '--yes', '--file', file], more));
    expect(readdirSync(join(directory, 'cache/lab')).filter((name) => name.includes('.'))).toEqual([]);
    rmSync(directory, { recursive: true });
  });
});
