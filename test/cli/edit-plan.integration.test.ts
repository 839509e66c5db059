import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';
import { runOnTerminal } from './run-on-terminal.ts';

/* The plan for an edit can be read in a terminal of 80 columns. */

const hostArgs = ['--host', 'simulated:world'];

async function createLab(yaml: string): Promise<string> {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), yaml);
  expect((await runLab(['up', ...hostArgs], { cwd })).code).toBe(0);
  return cwd;
}

/** The terminal is wider than `lab` is told, so that it does not wrap the lines that are too long. */
async function showPlan(cwd: string, yaml: string, ...options: readonly string[]) {
  writeFileSync(join(cwd, 'lab.yaml'), yaml);
  const args = ['up', '--dry-run', ...options, ...hostArgs];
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

  const compact = await showPlan(cwd, 'guests: 3');
  const full = await showPlan(cwd, 'guests: 3', '--full');

  expect(compact.lines.join('\n')).toMatch(/~ \/etc\/hosts[^]*diffs of files that lab\sgenerates/);
  expect(compact.lines.join('\n')).not.toContain('+192.168.77.13 node3');
  expect(full.lines.join('\n')).toContain('+192.168.77.13 node3');
});

test.each([[[]], [['--full']]])('a refused plan with the options %j ends with its error and hint', async (options) => {
  const { code, lines } = await showPlan(createTempDirectory(), 'guests: { a: { memory: 500G }, b: {} }', ...options);

  expect(lines.slice(-8).join('\n')).toMatch(/^Failed: Check memory[^]*\n {2}Hint: reduce guests(.|\n {8}|\n\S)*$/m);
  expect(code).toBe(1);
});

test('a refused run ends with its error and hint', async () => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: { a: { memory: 500G }, b: {} }');

  const { stderr } = await runLab(['up', ...hostArgs], { cwd });

  expect(stderr).toMatch(/\nFailed: Check memory.*\n.*\n {2}Hint: reduce guests.*\n$/);
});
