import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';
import { captureDryRun, guestsYaml } from './dry-run-output.ts';

/* The compact dry run as the CLI prints it. dry-run-screen.test.ts tests its rules. */

const hostArgs = ['--host', 'simulated:world'];
const cookbookArgs = ['--file', join(process.cwd(), 'examples/document.yaml'), ...hostArgs];

test.each([
  ['cookbook', cookbookArgs],
  ['dom0', hostArgs],
])('the first dry run for a %s matches the golden file', async (name, args) => {
  const screen = await captureDryRun(args);

  await expect(screen.replace(/^[^]*?\(dry\srun\)/, 'Lab lolcats')).toMatchFileSnapshot(`golden/dry-run-${name}.txt`);
});

test.each([
  ['the cookbook', cookbookArgs, undefined, 80],
  ['a dom0', hostArgs, undefined, 80],
  ['a KVM host', [...hostArgs, '--hypervisor', 'kvm'], undefined, 80],
  ['16 guests on a dom0', hostArgs, guestsYaml(16), 120],
])('the first dry run of %s is short, and at most 100 columns wide', async (_, args, text, maxLines) => {
  const lines = (await captureDryRun(args, text)).trimEnd().split('\n');

  expect(lines.length).toBeLessThanOrEqual(maxLines);
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
});

test('--full --only 4 shows every command and file of that chapter, before the earlier ones have run', async () => {
  const { stdout: screen } = await runLab(['up', '--full', '--only', '4', ...cookbookArgs], {
    cwd: createTempDirectory(),
  });

  expect(screen).toContain('$ mv -i /guests/molly.img.lolcats-new /guests/molly.img');
  expect(screen).toContain('+name = "frederick"');
  expect(screen).not.toContain('dd if=');
});

test('a single-chapter dry run ends like the real run if earlier chapters are missing', async () => {
  const cwd = createTempDirectory();

  const plan = await runLab(['up', '--dry-run', '--only', '4', ...cookbookArgs], { cwd });
  const run = await runLab(['up', '--only', '4', ...cookbookArgs], { cwd });

  expect(plan.stderr).toContain('chapter 4 depends on chapters 2 and 3');
  expect(plan).toMatchObject({ code: 2, stderr: run.stderr });
  expect(run.code).toBe(2);
});

test('--full alone changes nothing', async () => {
  const { stdout } = await runLab(['up', '--full', ...cookbookArgs], { cwd: createTempDirectory() });

  expect(stdout).toContain('no changes were made');
});

test('the dry run of a half-built lab summarises what is done, then shows only what remains', async () => {
  const cwd = createTempDirectory();
  await runLab(['up', ...cookbookArgs], { cwd, LAB_INTERRUPT: 'fail:17' });

  const { stdout } = await runLab(['up', '--dry-run', ...cookbookArgs], { cwd });

  expect(stdout).toMatch(
    /\(dry\srun\)\n\nDone: 0 Prerequisites; 1 Fencing key\nThe last run stopped at: Create \/guests\/\w+\.dsk\n/,
  );
  expect(stdout).not.toMatch(/urandom|mkdir -p \/guests|of=\/guests\/default.img/);
  expect(stdout).toContain('of=/guests/shared.dsk');
});

test('--only lists the prerequisite chapters and suggests a working command for them', async () => {
  const cwd = createTempDirectory();

  const premature = await runLab(['up', '--only', '4', ...cookbookArgs], { cwd });
  const prerequisites = await runLab(['up', '--only', '2', '--only', '3', ...cookbookArgs], { cwd });
  const retry = await runLab(['up', '--only', '4', ...cookbookArgs], { cwd });

  expect(premature).toMatchObject({ code: 2, stdout: '' });
  expect(premature.stderr).toMatch(
    /chapter 4 depends on chapters 2 and 3, .* first\n.*lab up --only 2 --only 3 --file .* --host simulated:world\n/,
  );
  expect([prerequisites.code, retry.code]).toEqual([0, 0]);
});
