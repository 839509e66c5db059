import { expect } from 'vitest';
import type { Status } from '../../src/index.ts';

/* The expectations for a table of broken labs, whatever they run on. */

/** Runs a shell command line that calls `lab`. `output` combines stdout and stderr, so parse JSON from `stdout`. */
export type LineRunner = (
  line: string,
) => Promise<{ readonly code?: number | null; readonly stdout: string; readonly output: string }>;

export interface BrokenLab {
  readonly name: string;
  readonly damage: () => Promise<unknown>;
  /** What every command must say. */
  readonly message: string;
  readonly breaksFencing?: true;
  readonly isRepairedByUp?: true;
  /** Repairs what no command of lab can. By default, the test runs the fix that `lab status` prints. */
  readonly repair?: () => Promise<unknown>;
  readonly skipped?: readonly string[];
}

const readStatus = async (run: LineRunner) => JSON.parse((await run('lab status --json')).stdout) as Status;

/** Expects every command to call the lab healthy. */
export async function expectHealthy(run: LineRunner): Promise<void> {
  for (const line of ['lab wait --within 3m', 'lab doctor', 'lab fence-test', 'lab up']) {
    const { code, output } = await run(line);
    expect(code, `${line}\n${output}`).toBe(0);
  }
  expect(await readStatus(run)).toMatchObject({ healthy: true });
}

/** Damages a healthy lab, expects every command to report that, and repairs it. */
export async function expectCommandsAgree(
  run: LineRunner,
  broken: BrokenLab,
  { canCheck = false } = {},
): Promise<void> {
  const { message, breaksFencing, isRepairedByUp, skipped = [] } = broken;
  async function expectReport(line: string, expectedCode: number): Promise<void> {
    if (skipped.includes(line.split(' ')[0] ?? '')) return;
    const { code, output } = await run(`lab ${line}`);
    expect(output.replace(/\s+/g, ' '), line).toContain(message);
    expect(code, `${line}\n${output}`).toBe(expectedCode);
  }

  await broken.damage();

  const { healthy, problems = [] } = await readStatus(run);
  expect(healthy).toBe(false);
  expect(problems.map((problem) => problem.message).join()).toContain(message);
  expect((await run('lab status')).output).toMatch(/^the cluster is not healthy$|^to bring .* online/m);
  await expectReport('wait --within 5s', 1);
  await expectReport('fence-test', breaksFencing ? 1 : 0);
  // The doctor may name a deeper cause instead.
  if (!skipped.includes('doctor')) expect(await run('lab doctor')).toMatchObject({ code: 1 });
  if (isRepairedByUp) {
    const { code, output } = await run('lab up');
    expect(code, output).toBe(0);
    await expectHealthy(run);
    await broken.damage();
  } else {
    await expectReport('up', 1);
    if (canCheck) await expectReport('check --only standby --jobs 1', 1);
  }

  const fix = (await readStatus(run)).problems?.[0]?.fix?.replace(/^.*?, run: /, '') ?? '';
  if (broken.repair) await broken.repair();
  else expect(await run(fix), fix).toMatchObject({ code: 0 });
  await expectHealthy(run);
}
