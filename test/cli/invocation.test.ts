import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import { openLab } from '../../src/open-lab.ts';
import { runLab } from './in-process.ts';
import { createTestEnvironment, createTempDirectory } from './process.ts';

const clone = resolve('.');
const linkProgram = (cwd: string) => symlinkSync(join(clone, 'lab'), join(cwd, 'lab'));

test('a clone without dist prints the command to run', async () => {
  const cwd = createTempDirectory();
  copyFileSync('lab', join(cwd, 'lab'));
  writeFileSync(join(cwd, 'package.json'), '{"type": "module"}');
  const run = await execa(join(cwd, 'lab'), ['up'], { reject: false });
  expect(run).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringContaining(`cd '${cwd}' && npm ci`) });
});

test('only hints name the program as the user has started it', async () => {
  const cwd = createTempDirectory();
  linkProgram(cwd);
  const env = createTestEnvironment(cwd);
  const { stdout } = await execa('./lab', ['up', '--dry-run', '--full', '--host', 'simulated:world'], { cwd, env });
  expect(stdout).toContain('; lab up writes it again');
  const status = await execa('./lab', ['status', '--host', 'simulated:world'], { cwd, env, reject: false });
  expect(status.stdout).toContain('run: ./lab up --host simulated:world');
});

test('a hint names the symlink through which lab was started', async () => {
  const cwd = createTempDirectory();
  symlinkSync(join(clone, 'lab'), join(cwd, 'mylab'));
  const env = createTestEnvironment(cwd);
  const run = (program: string, PATH?: string) => execa(program, ['list'], { cwd, env: { ...env, PATH } });

  const [byPath, byName] = await Promise.all([run('./mylab', env.PATH), run('mylab', `${cwd}:${env.PATH}`)]);

  expect(byPath.stdout).toMatch(/run: \.\/mylab up$/);
  expect(byName.stdout).toMatch(/run: mylab up$/);
});

describe('a suggested command selects the same lab', () => {
  const file = 'my labs/other.yaml';

  function createProject() {
    const cwd = createTempDirectory();
    mkdirSync(join(cwd, 'my labs'));
    writeFileSync(join(cwd, 'lab.yaml'), 'name: nearest\nguests: 2\n');
    writeFileSync(join(cwd, file), 'name: other\nguests: 2\n');
    return cwd;
  }

  const world = ['--host', 'simulated:world'];
  const ways: readonly [string, readonly string[], Record<string, string>, string][] = [
    ['the current directory', [], {}, ''],
    ['--file', ['--file', file], {}, ` --file '${file}'`],
    ['-f', ['-f', file], {}, ` --file '${file}'`],
    ['--file=', [`--file=${file}`], {}, ` --file '${file}'`],
    ['--name', ['--name', 'nearest', ...world], {}, ' --name nearest --host simulated:world'],
    [
      '--file and --name',
      ['--name', 'b', '-f', file, ...world],
      {},
      ` --file '${file}' --name b --host simulated:world`,
    ],
    ['--host', world, {}, ' --host simulated:world'],
    ['--hypervisor', [...world, '--hypervisor', 'xen'], {}, ' --host simulated:world --hypervisor xen'],
    ['--cookbook', ['--cookbook'], {}, ' --cookbook'],
    ['--cookbook and --host', ['--cookbook', ...world], {}, ' --cookbook --host simulated:world'],
    ['--cookbook despite LAB_HOST', ['--cookbook'], { LAB_HOST: 'ssh://dom0' }, ' --cookbook'],
    ['LAB_FILE', [], { LAB_FILE: file }, ` --file '${file}'`],
    ['LAB_NAME', world, { LAB_NAME: 'b' }, ' --name b --host simulated:world'],
    ['LAB_HOST', [], { LAB_HOST: 'simulated:world' }, ' --host simulated:world'],
    ['LAB_HYPERVISOR', [], { LAB_HYPERVISOR: 'container' }, ' --hypervisor container'],
  ];

  test.each(ways)('with %s', async (_, args, env, options) => {
    const cwd = createProject();
    const select = async (selection: readonly string[], variables = {}) => {
      const { stdout } = await runLab(['status', '--json', ...selection], { cwd, ...variables });
      const { lab, where } = JSON.parse(stdout) as { lab: string; where: string };
      return { lab, where };
    };

    const { stdout } = await runLab(['status', ...args], { cwd, ...env });

    const [, suggested = 'no hint'] = /run: lab up(.*)/.exec(stdout) ?? [];
    expect(suggested).toBe(options);
    const words = (await execa('sh', ['-c', `for word in ${suggested}; do echo "$word"; done`], { lines: true }))
      .stdout;
    expect(await select(words)).toEqual(await select(args, env));
  });

  test('in a subcommand, whose parent parses the options', async () => {
    const cwd = createProject();

    const { stderr } = await runLab(['fault', 'pause', 'node1', '--file', file, ...world], { cwd });

    expect(stderr).toContain(`run: lab up --file '${file}' --host simulated:world`);
  });

  test('with the options of openLab', async () => {
    const cwd = createProject();
    const lab = await openLab({ file: join(cwd, file), host: `simulated:${cwd}/world`, env: { XDG_STATE_HOME: cwd } });

    await expect(lab.fenceTest()).rejects.toMatchObject({
      hint: expect.stringContaining(`run: lab up --file '${join(cwd, file)}' --host simulated:${cwd}/world`),
    });
  });

  test('even if it names another lab', async () => {
    const cwd = createProject();
    const up = (LAB_USER: string) => runLab(['up', '--only', '0', '--file', file, ...world], { cwd, LAB_USER });
    await up('alice');

    const { stderr } = await up('bob');

    const selection = `--file '${file}' --host simulated:world`;
    expect(stderr).toContain(`run: lab up --dry-run --name NEW ${selection}; `);
    expect(stderr).toContain(`run: lab up --adopt other ${selection}\n`);
  });
});
