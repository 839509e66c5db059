import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';
import { runOnTerminal } from './run-on-terminal.ts';

/* Without its options, a suggested `lab up` would build the default lab, which has two real VMs. */

const labFile = 'name: mine\nhypervisor: xen\n';

describe.each<{ options: string; variables?: NodeJS.ProcessEnv; nearest?: string }>([
  { options: '--cookbook' },
  { options: '--cookbook --host simulated:world' },
  { options: '--host simulated:world' },
  { options: '--file mine.yaml --host simulated:world' },
  { options: '--name other --host simulated:world' },
  { options: '--file mine.yaml --name other --host simulated:world' },
  { options: '--name other --host simulated:world', nearest: labFile },
  { options: '--host simulated:world', nearest: labFile },
  { options: '', variables: { LAB_FILE: 'mine.yaml', LAB_NAME: 'other', LAB_HOST: 'simulated:world' } },
])('in a lab that is selected with "$options" $variables $nearest', ({ options, variables, nearest }) => {
  let cwd: string;
  const run = (line: string) => runLab(line.trim().split(/ +/), { cwd, ...variables });

  beforeEach(async () => {
    cwd = createTempDirectory();
    writeFileSync(join(cwd, 'mine.yaml'), labFile);
    if (nearest) writeFileSync(join(cwd, 'lab.yaml'), nearest);
    expect(await run(`up ${options}`)).toMatchObject({ code: 0 });
  });

  test('once it is stopped, every command suggests a lab up that starts that lab', async () => {
    for (const command of ['status %', 'ssh % molly -- true', 'fence-test %', 'fence-test % --real molly --yes']) {
      expect(await run(`down ${options}`)).toMatchObject({ code: 0 });

      const { stdout, stderr } = await run(command.replace('%', options));
      const [, suggestion = 'a suggestion'] = /run: lab (up.*)/.exec(stdout + stderr) ?? [];

      // Check this first, or a wrong suggestion would build real VMs.
      if (options !== '') expect(suggestion).toBe(`up ${options}`);
      expect(await run(suggestion)).toMatchObject({ code: 0 });
      expect((await run(`status ${options}`)).stdout).toMatch(/molly .* online/);
    }
  });

  test('lab status fails only once it is destroyed', async () => {
    await run(`down ${options}`);
    expect(await run(`status ${options}`)).toMatchObject({ code: 0 });

    expect(await run(`destroy --yes ${options}`)).toMatchObject({ code: 0 });

    expect(await run(`status ${options}`)).toMatchObject({ code: 1 });
  });
});

test('on a terminal, the command that is suggested instead of a simulated guest’s shell works', async () => {
  const cwd = createTempDirectory();
  await runLab(['up', '--cookbook'], { cwd });
  const { stderr } = await runLab(['ssh', 'molly', '--cookbook'], { cwd });
  const [, suggestion = ''] = /use: lab (.*)/.exec(stderr) ?? [];

  const { code, screen } = await runOnTerminal(suggestion.split(' '), cwd);

  expect(screen).toContain('127.0.0.1 localhost');
  expect(code).toBe(0);
});

test('a command that needs real guests does not suggest the simulator again', async () => {
  const { stderr } = await runLab(['logs', '--cookbook'], { cwd: createTempDirectory() });

  expect(stderr).toMatch(/run: lab up --host sandbox$/m);
});
