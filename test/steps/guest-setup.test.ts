import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { formatChange } from '../../src/formats/change-output.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { ensureGuestSetup } from '../../src/steps/guest-setup.ts';
import { buildUserScriptCommand } from '../../src/steps/user-script.ts';
import type { Change } from '../../src/model/change.ts';
import { describeChange } from '../../src/model/change.ts';
import { createRunningLab, getWorldReaders, type TestWorld } from '../simulator/world.ts';
import { expandChanges } from '../../src/engine/expand.ts';

let [world, directory] = [{} as TestWorld, ''];
/** Sets up a running lab and local files. */
async function setUpLab() {
  world = await createRunningLab();
  directory = mkdtempSync(join(tmpdir(), 'lab-setup-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  write('foo_1.0_all.deb', 'version 1');
  write('motd', 'hello\n');
}

const write = (name: string, text: string) => writeFileSync(join(directory, name), text);
const readMollyFile = async (path: string) => (await world.sh('molly', `cat ${path}`)).stdout;

/** Returns molly's setup step for the given lab.yaml. */
function getSetupStep(yaml: string) {
  const { guests } = parseLab(`guests: {molly: {}, frederick: {}}\n${yaml}`, join(directory, 'lab.yaml'));
  const setup = guests[0]?.setup;
  if (!setup) throw new Error('molly has no setup');
  return ensureGuestSetup('', setup);
}

/**
 * Applies the pending changes as `lab up` does.
 * @returns their descriptions
 */
async function up(yaml: string): Promise<readonly string[]> {
  const changes = await getSetupStep(yaml).plan(getWorldReaders(world.hosts, 'molly'));
  for (const change of changes) await applyToMolly(change);
  return changes.map(describeChange).filter((description) => !description.includes('/cluster-lab/setup'));
}

async function applyToMolly(change: Change): Promise<void> {
  const molly = world.hosts.host('molly');
  if (change.is === 'file') await molly.writeFile(change.path, change.after, change.mode);
  else if (change.is === 'command')
    expect(await molly.run(change.argv, { input: change.input })).toMatchObject({ code: 0 });
  else if (change.is === 'act') await change.act(molly, () => {});
}

const fullSetupYaml = `setup:
  packages: [psmisc, zstd, foo_1.0_all.deb]
  files: [{from: motd, to: /etc/motd.d/lab, mode: 0640}]
  run: [touch /root/one, touch /root/two]
`;

it('does everything once, and then only what is new', async () => {
  await setUpLab();
  expect(await up(fullSetupYaml)).toEqual([
    'write /var/cache/apt/archives/foo_1.0_all.deb',
    expect.stringMatching(/ --reinstall --allow-downgrades zstd \/var\/cache\/apt\/archives\/foo_1.0_all.deb$/),
    'write /etc/motd.d/lab',
    'touch /root/one',
    'touch /root/two',
  ]);
  expect(await readMollyFile('/etc/motd.d/lab')).toBe('hello\n');
  expect(await up(fullSetupYaml)).toEqual([]);

  write('motd', 'good evening\n');
  expect(await up(fullSetupYaml.replace('touch /root/two', 'touch /root/three'))).toEqual([
    expect.stringContaining('may still be using the old version'),
    'write /etc/motd.d/lab',
    'touch /root/three',
  ]);
});

it('reinstalls a package file after a rebuild or a downgrade', async () => {
  await setUpLab();
  const old = 'setup: {packages: [foo_1.0_all.deb]}';
  await up(old);
  write('foo_1.0_all.deb', 'version 1, built again');
  expect(await up(old)).toEqual([
    'write /var/cache/apt/archives/foo_1.0_all.deb',
    expect.stringMatching(/^env .* apt-get install .*foo_1.0_all.deb$/),
  ]);
  write('foo_2.0_all.deb', 'version 2');
  expect((await up('setup: {packages: [foo_2.0_all.deb]}')).at(-1)).toContain('foo_2.0_all.deb');
  expect((await up(old)).at(-1)).toContain('foo_1.0_all.deb');
});

it('backs up an unmanaged version of a file and asks before overwriting an edit', async () => {
  await setUpLab();
  const yaml = 'setup: {files: [{from: motd, to: /etc/motd}]}';
  await world.hosts.host('molly').writeFile('/etc/motd', Buffer.from('of the package\n'), 0o644);
  expect(await up(yaml)).toEqual([
    expect.stringMatching(/^back up \/etc\/motd to \/etc\/motd\.by-hand-/),
    'write /etc/motd',
  ]);

  await world.hosts.host('molly').writeFile('/etc/motd', Buffer.from('edited\n'), 0o644);
  const changes = await getSetupStep(yaml).plan(getWorldReaders(world.hosts, 'molly'));
  expect(changes.at(-1)).toMatchObject({ manualEdit: { file: 'molly:/etc/motd' } });
});

it('shows no diff of a file that only root may read', async () => {
  await setUpLab();
  const step = getSetupStep('setup: {files: [{from: motd, to: /etc/secret, mode: 0600}]}');
  expect(await step.plan(getWorldReaders(world.hosts, 'molly'))).toContainEqual(
    expect.objectContaining({ secret: true }),
  );
});

it.each([
  [0o600, 'setup: {files: [{from: key, to: /root/key}]}', 0o600],
  [0o640, 'setup: {files: [{from: key, to: /root/key}]}', 0o640],
  [0o600, 'setup: {files: [{from: key, to: /root/key, mode: 0644}]}', 0o644],
  [0o600, 'setup: {packages: [key.deb]}', 0o600],
  [0o700, 'fencing: {agent: ./fence_key}', 0o700],
])(
  'a local file with mode %o is a secret in the plan, and stays one in the guest: %s',
  async (localMode, yaml, mode) => {
    await setUpLab();
    for (const name of ['key', 'key.deb', 'fence_key']) {
      write(name, 'PRIVATE');
      chmodSync(join(directory, name), localMode);
    }
    const changes = await getSetupStep(yaml).plan(getWorldReaders(world.hosts, 'molly'));
    const secrets = changes.filter((change) => change.is === 'file' && change.secret);
    expect(secrets).toMatchObject([{ mode }]);
    expect(expandChanges(changes).map(formatChange).join('\n')).not.toContain('PRIVATE');
  },
);

it.each([
  [0o775, '', 0o755],
  [0o700, '', 0o700],
  [0o664, '', 0o644],
  [0o755, ', mode: 0644', 0o644],
])('a file keeps its executable bit unless lab.yaml sets a mode: %o%s', async (localMode, setting, mode) => {
  await setUpLab();
  write('tool', '#!/bin/sh\n');
  chmodSync(join(directory, 'tool'), localMode);

  await up(`setup: {files: [{from: tool, to: /root/tool${setting}}]}`);

  expect(await world.hosts.host('molly').stat('/root/tool')).toMatchObject({ mode });
});

it('a world-readable fence agent becomes world-executable', async () => {
  await setUpLab();
  write('fence_mine', '#!/bin/sh\n');
  await world.hosts.host('molly').writeFile('/bin/sh', new Uint8Array(), 0o755);
  const changes = await getSetupStep('fencing: {agent: ./fence_mine}').plan(getWorldReaders(world.hosts, 'molly'));
  expect(changes).toContainEqual(expect.objectContaining({ path: '/usr/sbin/fence_mine', mode: 0o755 }));
});

it('reports the line that refers to a missing file', async () => {
  await setUpLab();
  expect(() => getSetupStep('setup:\n  packages: [psmisc, ./bar_1.0_all.deb]')).toThrow(
    /lab.yaml:3:22: setup.packages.1: \/.*\/bar_1\.0_all\.deb does not exist/,
  );
});

it('refuses a file that lab writes itself', () => {
  const yaml = 'guests: {molly: {}}\nsetup: {files: [{from: motd, to: /etc/hostname}]}';
  expect(() => buildRecipeChapters(parseLab(yaml, 'lab.yaml'))).toThrow(
    'lab.yaml:2:34: setup.files cannot overwrite a file that is managed by lab',
  );
});

it.each([
  ['#!/bin/bash\nshopt -q expand_aliases || echo bash "$0"', /^bash \//],
  ['#!/usr/bin/env node\nconsole.log(process.version)', /^v\d/],
  ['[ "$0" = sh ] && echo sh', /^sh$/],
])('runs a script with its shebang interpreter: %j', async (text, expectedOutput) => {
  const run = (script: string) => {
    const { argv, input } = buildUserScriptCommand(script);
    return execa(argv[0], argv.slice(1), { input, reject: false });
  };
  expect((await run(text)).stdout).toMatch(expectedOutput);
  const failing = text.replace(/\n.*|^[^#].*/, '\nexit 3').replace(/(node\n)exit 3/, '$1process.exit(3)');
  expect(await run(failing)).toMatchObject({ exitCode: 3 });
});

const renderSetupYaml = (name: string) =>
  'setup:\n' +
  '  files: [{from: motd, to: /etc/foo.conf}]\n' +
  `  run: [{command: touch /root/told, files: [${name}]}, touch /root/other]`;

it.each(['motd', '/etc/foo.conf'])('reruns a command when the file that it refers to as %s changes', async (name) => {
  await setUpLab();
  await up(renderSetupYaml(name));
  expect(await up(renderSetupYaml(name))).toEqual([]);
  write('motd', 'version 2\n');
  expect(await up(renderSetupYaml(name))).toEqual(['write /etc/foo.conf', 'touch /root/told']);
  await world.sh('molly', 'rm /etc/foo.conf');
  expect(await up(renderSetupYaml(name))).toEqual(['write /etc/foo.conf', 'touch /root/told']);
  expect(await up(renderSetupYaml(name))).toEqual([]);
});

it('warns that a service may still be using the old version if no command refers to a changed file', async () => {
  await setUpLab();
  const yaml = 'setup: {files: [{from: motd, to: /etc/foo.conf}]}';
  expect(await up(yaml)).toEqual(['write /etc/foo.conf']);
  write('motd', 'version 2\n');
  const [reported = ''] = await up(yaml);
  expect(reported).toMatch(/^\/etc\/foo.conf has changed, but a running service may still be using the old version/);
  const hinted = reported.slice(reported.indexOf('{'), reported.lastIndexOf('}') + 1);
  expect(getSetupStep(`${yaml.slice(0, -1)}, run: [${hinted}]}`)).toBeDefined();
});

it('rejects a command that refers to a file not copied to the guest', async () => {
  await setUpLab();
  expect(() => getSetupStep(renderSetupYaml('mtod'))).toThrow(
    /lab.yaml:4:\d+: .*"mtod" is not listed in setup\.files.*\n.*\/etc\/foo.conf/,
  );
});

it('says so if a command is listed twice but runs only once', async () => {
  await setUpLab();
  const plan = async (yaml: string) =>
    JSON.stringify(await getSetupStep(yaml).plan(getWorldReaders(world.hosts, 'molly')));

  expect(await plan('setup: {run: [sync, "true", sync]}')).toContain('`sync` is repeated in setup.run');
  expect(await plan('setup: {run: [sync, "true", "sync # again"]}')).not.toContain('is repeated');
});
