import { mkdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { devDependencies } from '../../../package.json';
import { listTemplateFiles, templates } from '../../../src/config/templates.ts';
import { installNode, oldestNode } from '../node-versions.ts';
import { createProject } from '../project.ts';

/* The packed package in an empty project, with a real guest. The other packages come from the user's registry. */

/** Each test file fails if the other is using the guest concurrently or has left its directory behind. */
const body = `async () => {
  const lab = await useLab();
  const printed = await lab.guest('molly').$\`mkdir /root/mine && sleep 1 && uname -n\`.text();
  assert.equal(printed, 'molly\\n');
}`;
const imports = "import assert from 'node:assert';\nimport { useLab } from 'cluster-lab';\n";

/** For each framework, a test's source and a command that runs two copies in parallel. */
const frameworks = {
  vitest: [
    `import { test } from 'vitest';\ntest('molly', { timeout: 900_000 }, ${body});`,
    'node_modules/.bin/vitest run --maxWorkers 2 vitest/',
  ],
  jest: [
    `test('molly', ${body}, 900_000);`,
    'NODE_OPTIONS=--experimental-vm-modules node_modules/.bin/jest --maxWorkers 2 --no-cache jest/',
  ],
  node: [`import { test } from 'node:test';\ntest('molly', ${body});`, 'node --test --test-concurrency=2 node/*'],
} as const;

const types = `import { InvalidInputError, openLab, type Status, useLab } from 'cluster-lab';
const status: Status = await (await openLab()).status();
export const name: string = await (await useLab()).guest(status.lab).$\`uname -n\`.text();
// @ts-expect-error This would compile if the types were missing.
export const wrong: number = new InvalidInputError([]).message;
`;

const setups = [
  { manager: 'npm', version: oldestNode, runners: ['vitest', 'node'] },
  { manager: 'pnpm', version: '26', runners: ['jest'] },
] as const;

describe.for(setups)('installed by $manager, on Node $version', ({ manager, version, runners }) => {
  const { directory, write } = createProject();
  let PATH = process.env.PATH ?? '';
  async function runShell(line: string): Promise<string> {
    const inheritedEnv = Object.entries(process.env).filter(
      ([name]) => !/^(VITEST|npm_(package|lifecycle)|NODE_ENV)/.test(name),
    );
    const env = { ...Object.fromEntries(inheritedEnv), PATH, CI: 'true', XDG_STATE_HOME: join(directory, '.state') };
    const { exitCode, all } = await execa('sh', ['-c', line], {
      cwd: directory,
      env,
      extendEnv: false,
      all: true,
      reject: false,
    });
    expect(exitCode, `${line}\n${all.slice(-4000)}`).toBe(0);
    return all;
  }

  beforeAll(async () => {
    PATH = `${await installNode(version)}/bin:${PATH}`;
    mkdirSync(join(directory, 'packed'));
    await execa('npm', ['pack', '--ignore-scripts', '--pack-destination', join(directory, 'packed')]);
    write('package.json', '{ "private": true }');
    write('lab.yaml', 'name: packed\nhypervisor: container\nguests: [molly]\ncluster: { stack: none }\n');
    const dependencies = (['vitest', '@typescript/native', '@types/node'] as const).map(
      (name) => `${name}@${devDependencies[name]}`,
    );
    // pnpm fails unless each install script is approved. This one belongs to a dependency of Jest.
    const add = manager === 'npm' ? 'npm install --no-audit' : 'npx --yes pnpm@12 add --allow-build=@parcel/watcher';
    await runShell(`${add} --prefer-offline ./packed/*.tgz jest@30 @types/fs-extra ${dependencies.join(' ')}`);
  });

  afterAll(async () => {
    await runShell('node_modules/.bin/lab destroy --yes');
    rmSync(directory, { recursive: true });
  });

  test('runs on the expected Node version', async () => {
    expect(await runShell('node --version')).toContain(`v${version}.`);
  });

  test('ships complete type declarations', async () => {
    write('types.mts', types);

    await runShell('node_modules/.bin/tsc --noEmit --strict --module nodenext --target es2022 --types node types.mts');
  });

  test.for([...templates.keys()])('ships the %s template, whose programs are executable', async (name) => {
    await runShell(`mkdir -p templates/${name} && cd templates/${name} && ../../node_modules/.bin/lab init -t ${name}`);

    const isExecutable = (path: string) => (statSync(path).mode & 0o100) !== 0;
    const originals = listTemplateFiles(name);
    const copies = originals.map((path) => join(directory, 'templates', name, basename(path)));
    expect(copies.map(isExecutable)).toEqual(originals.map(isExecutable));
  });

  test('checks a template', async () => {
    const lab = '../node_modules/.bin/lab';
    onTestFinished(async () => {
      await runShell(`cd web && ${lab} destroy --yes`);
    });

    const output = await runShell(`mkdir web && cd web && ${lab} init -t web && ${lab} check --only standby`);

    expect(output).toMatch(/^1 passed/m);
  });

  test.for([...runners])('gives each of two %s test files a fresh guest', async (name) => {
    const [text, command] = frameworks[name];
    for (const file of ['a', 'b']) write(`${name}/${file}.test.mjs`, imports + text);

    expect(await runShell(command)).toMatch(/2 passed|pass 2/);
  });
});
