import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { getErrorMessage } from '../../src/model/errors.ts';
import { seed as firstSeed } from '../seed.ts';
import { anyCommand, labCommand, type SequenceCommand } from './commands.ts';
import { expectConvergence, expectFencingWorks } from './convergence.ts';
import { createModel } from './model.ts';
import type { Platform } from './platform.ts';
import { LabShell } from './shell.ts';

const maxCommands = 50;

/** Returns the seeds of the sequences to run: LAB_TEST_SEQUENCE_COUNT of them, starting from LAB_SEED. */
export const listSeeds = (defaultCount: number): readonly number[] =>
  Array.from({ length: Number(process.env.LAB_TEST_SEQUENCE_COUNT ?? defaultCount) }, (_, n) => firstSeed + n);

/**
 * Runs commands in a new project, then checks that the lab converges.
 * @returns how many commands ran
 */
export async function runCommands(platform: Platform, commands: Iterable<SequenceCommand>): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
  const cwd = join(directory, 'project');
  cpSync(platform.project, cwd, { recursive: true });
  const shell = new LabShell(platform, cwd);
  const model = createModel(platform.config);
  let count = 0;
  try {
    shell.writeConfig(model.config);
    for (const command of commands) {
      if (!command.check(model)) continue;
      await command.run(model, shell);
      count++;
    }
    await expectConvergence(shell, model);
    await expectFencingWorks(shell, model);
    return count;
  } finally {
    shell.writeConfig(model.applied);
    if ((await shell.run(['destroy', '--yes'])).code === 0) rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * Generates a sequence from a seed and runs it. If it fails, shrinks it to a shorter failing sequence.
 * @param shrinkMs - the time limit for shrinking
 * @throws an error with the seed, and the shell commands that reproduce the failure
 */
export async function runSequence(platform: Platform, seed: number, shrinkMs: number): Promise<void> {
  // Most sequences start with a running lab.
  const first = fc.option(fc.constant(labCommand(['up'])), { freq: 4, nil: undefined });
  const commands = fc.commands([anyCommand(platform)], { maxCommands, size: 'max' });
  let failedAt = Infinity;
  const property = fc.property(first, commands, async (up, others) => {
    if (performance.now() > failedAt + shrinkMs) return;
    const count = await runCommands(platform, [...(up ? [up] : []), ...others]).catch((error: unknown) => {
      failedAt = Math.min(failedAt, performance.now());
      throw error;
    });
    if (failedAt === Infinity) process.stdout.write(`  seed ${seed}: ${count} commands\n`);
  });
  await fc.assert(property, { seed, numRuns: 1, plugins: [fc.unbiased()] }).catch((error: unknown) => {
    // The cause is the error of the shortest failing sequence.
    const message = getErrorMessage((error as Error).cause ?? error);
    const report = `${message}\nTo repeat this test: LAB_SEED=${seed} LAB_TEST_SEQUENCE_COUNT=1`;
    // Print the failure now, because Vitest reports errors only after all sequences have run.
    process.stdout.write(`  seed ${seed} failed: ${report}\n`);
    throw new Error(report);
  });
}
