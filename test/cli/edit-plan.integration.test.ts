import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory, createTestEnvironment } from './process.ts';
import { runOnTerminal } from './run-on-terminal.ts';

/* The plan for an edit can be read in a terminal of 80 columns. */

const program = resolve('lab');
const hostArgs = ['--host', 'simulated:world'];

async function createLab(yaml: string): Promise<string> {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), yaml);
  expect((await runLab(['up', ...hostArgs], { cwd })).code).toBe(0);
  return cwd;
}

/** The terminal is wider than `lab` is told, so that it does not wrap the lines that are too long. */
async function showPlan(cwd: string, yaml: string) {
  writeFileSync(join(cwd, 'lab.yaml'), yaml);
  const args = ['up', '--dry-run', ...hostArgs];
  const { code, screen } = await runOnTerminal(args, cwd, undefined, 'stty columns 80');
  return { code, lines: screen.trimEnd().split('\n') };
}

const edits = [
  ['adding a guest', 'guests: 2', 'guests: 3'],
  ['removing a guest', 'guests: 3', 'guests: 2'],
  ['changing the subnet', 'guests: 2', 'guests: 2\nnetwork: { subnet: 10.1.2.0/24 }'],
] as const;

test.each(['xen', 'kvm'].flatMap((hypervisor) => edits.map((edit) => [hypervisor, ...edit] as const)))(
  'with %s, the plan for %s takes at most 80 lines of 80 columns',
  async (hypervisor, _, before, after) => {
    const cwd = await createLab(`hypervisor: ${hypervisor}\n${before}`);
    if (after.includes('subnet')) await runLab(['down', ...hostArgs], { cwd });

    const { code, lines } = await showPlan(cwd, `hypervisor: ${hypervisor}\n${after}`);

    expect(code).toBe(0);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    expect(lines.length, lines.join('\n')).toBeLessThanOrEqual(80);
  },
);

test('the diffs of generated files need --full', async () => {
  const cwd = await createLab('guests: 2');
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: 3');

  const compact = await runLab(['up', '--dry-run', ...hostArgs], { cwd });
  const full = await runLab(['up', '--full', ...hostArgs], { cwd });

  expect(compact.stdout).toMatch(/~ \/etc\/hosts[^]*diffs\sof\sfiles\sthat\slab\sgenerates/);
  expect(compact.stdout).not.toContain('@@');
  expect(full.stdout).toContain('+192.168.77.13 node3');
});

test.each(['--dry-run', '--full'])('a refused plan with %s ends with its error and hint', async (option) => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: { a: { memory: 500G }, b: {} }');

  const options = { cwd, env: createTestEnvironment(cwd), reject: false };
  const { stdout, exitCode } = await execa(
    'sh',
    ['-c', '"$@" 2>&1', 'sh', program, 'up', option, ...hostArgs],
    options,
  );

  expect(stdout).toMatch(/\nFailed: Check memory.*\n.*\n {2}Hint: reduce guests.*$/);
  expect(exitCode).toBe(1);
});

test('a refused run ends with its error and hint', async () => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: { a: { memory: 500G }, b: {} }');

  const { stderr } = await runLab(['up', ...hostArgs], { cwd });

  expect(stderr).toMatch(/\nFailed: Check memory.*\n.*\n {2}Hint: reduce guests.*\n$/);
});
