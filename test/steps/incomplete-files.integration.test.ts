import { copyFileSync, mkdirSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { getHostPaths } from '../../src/config/paths.ts';
import { loadLabConfig } from '../../src/labs/lab-file.ts';
import { runLab } from '../cli/in-process.ts';
import { createTempDirectory } from '../cli/process.ts';
import { type CookbookStep, runManualCommands, followCookbookUpTo } from '../recipes/cman/manual-setup.ts';
import { openWorld, createPreparedRedHatWorld, type TestWorld } from '../simulator/red-hat/world.ts';
import { runTestChapters, snapshotDom0Files } from '../simulator/run-chapters.ts';
import { lab, createRunningLab } from '../simulator/world.ts';

const paths = getHostPaths(lab);
const hostKey = paths.hostKey({ name: 'molly' });
const cookbookLab = loadLabConfig({ file: resolve('examples/document.yaml') });
const mebibyte = 1024 ** 2;

/** Returns the actions of a user who has this lab.yaml and a shell on the simulated dom0. */
function createUser(world: TestWorld, source: string, flags = '') {
  const cwd = createTempDirectory();
  const at = (path: string) => world.at('dom0', path);
  writeFileSync(join(cwd, 'lab.yaml'), source);
  async function run(line: string, expectedCode = 0) {
    const { code, stdout, stderr } = await runLab([...line.split(' '), '--host', `simulated:${world.directory}`], {
      cwd,
    });
    expect(code, `lab ${line}\n${stdout}${stderr}`).toBe(expectedCode);
    return stdout + stderr;
  }
  async function converge() {
    await run(`up --dry-run${flags}`);
    await run(`up --yes${flags}`);
    expect(await run('up')).toContain('nothing to do');
  }
  /** Expects the dry run and the run to refuse without changing anything. */
  async function expectRefusal(message: string) {
    const readFiles = () => ['/etc', '/guests'].map((path) => snapshotDom0Files(at(path)));
    const before = readFiles();
    expect((await run(`up --dry-run${flags}`, 1)).replaceAll(/\s+/g, ' ')).toContain(message);
    const output = await run(`up --yes${flags}`, 1);
    expect(output).toContain(message);
    expect(readFiles()).toEqual(before);
    return output;
  }
  async function followHint(output: string) {
    runManualCommands(world, 'dom0', ...(/run this on dom0: (.*)/.exec(output)?.[1] ?? 'false').split(' && '));
    if (output.includes('xm shutdown'))
      await expect.poll(async () => (await world.sh('dom0', 'xm list')).stdout).not.toContain('Default');
    if (output.includes('then run: lab down')) await run('down');
    await converge();
  }
  return { world, at, run, converge, expectRefusal, followHint };
}

const openRunningLab = async () => createUser(openWorld((await createRunningLab()).directory, 40, lab), lab.source);

async function openManualLab(step: CookbookStep) {
  const world = await createPreparedRedHatWorld(`typed up to ${step}`, cookbookLab, (fresh) =>
    followCookbookUpTo(fresh, step),
  );
  return createUser(world, cookbookLab.source, ' --adopt all');
}

/** Truncates a file, or removes it if `size` is `missing`. */
const damage = (path: string, size: number | 'missing') =>
  size === 'missing' ? rmSync(path) : truncateSync(path, size);

describe('a running lab', () => {
  test.each([
    [lab.fencing.key, 0, 'is incomplete: it is empty'],
    [paths.authkey, 10, 'is incomplete: it is 10 bytes;'],
    [paths.loginKey, 0, 'is unusable: it is empty'],
    [hostKey, 'missing', 'is unusable: it is missing'],
    ['/guests/molly.img', mebibyte, 'is incomplete: it is 1048576 bytes;'],
    ['/guests/default.img', mebibyte, 'is 1048576 bytes'],
    ['/guests/default.img.kernel', 0, 'is empty'],
    ['/guests/default.img.initrd', 'missing', 'is missing'],
    ['/etc/xen/Default', 0, 'is incomplete'],
  ] as const)('refuses %s (size: %s), and the hint works', async (path, size, message) => {
    const user = await openRunningLab();
    damage(user.at(path), size);

    await user.followHint(await user.expectRefusal(`${path} ${message}`));
  });

  test('restores public keys from their private keys', async () => {
    const user = await openRunningLab();
    const readKeys = () => [paths.loginKey, hostKey].map((path) => readFileSync(user.at(`${path}.pub`), 'utf8'));
    const before = readKeys();
    damage(user.at(`${paths.loginKey}.pub`), 'missing');
    damage(user.at(`${hostKey}.pub`), 20);

    await user.converge();

    expect(readKeys()).toEqual(before);
  });

  test('rebuilds a missing base image without claiming that data is lost', async () => {
    const user = await openRunningLab();
    runManualCommands(user.world, 'dom0', 'rm /guests/default.img');

    expect(await user.run('up')).not.toContain("molly's data");
  });

  test('accepts complete clones that are smaller than the base image', async () => {
    const user = await openRunningLab();
    truncateSync(user.at('/guests/default.img'), 2048 * mebibyte);
    const enlarged = parseLab(lab.source.replace('size: 1G', 'size: 2G'), 'lab.yaml');

    const { steps } = await runTestChapters(user.world.hosts, buildRecipeChapters(enlarged), { dry: true });

    expect(steps.find(({ id }) => id === '4.clone-molly')).toMatchObject({ verdict: 'met' });
  });

  test('checks a base image that the user provides', async () => {
    const user = await openRunningLab();
    const chapters = buildRecipeChapters(parseLab(lab.source.replace('size: 1G', 'install: none'), 'lab.yaml'));
    const planInstall = async () =>
      (await runTestChapters(user.world.hosts, chapters, { dry: true })).steps.find(({ id }) => id === '3.install');
    expect(await planInstall()).toMatchObject({ verdict: 'met' });

    damage(user.at('/guests/default.img'), mebibyte);

    expect((await planInstall())?.failure?.message).toContain('/guests/default.img is incomplete');
  });

  test('ignores backups of domain config files in up and destroy', async () => {
    const user = await openRunningLab();
    for (const name of ['molly~', 'molly.bak', '#molly#', 'molly.~1~', 'molly.orig'])
      copyFileSync(user.at('/etc/xen/molly'), user.at(`/etc/xen/${name}`));
    copyFileSync(user.at('/etc/xen/Default'), user.at('/etc/xen/Default~'));

    await user.converge();
    await user.run('destroy --yes');
  });

  test('says how to move any other copy away', async () => {
    const user = await openRunningLab();
    copyFileSync(user.at('/etc/xen/molly'), user.at('/etc/xen/molly.monday'));

    expect(await user.run('destroy --yes', 1)).toContain('mv -i /etc/xen/molly.monday /root/');
    await user.followHint(await user.expectRefusal('domain molly in /etc/xen/molly.monday'));
  });

  test('protects a domain whose name only looks like a backup', async () => {
    const user = await openRunningLab();
    writeFileSync(user.at('/etc/xen/db-old'), 'name = "db-old"\ndisk = [ "file:/guests/shared.dsk,xvda,w" ]\n');

    expect(await user.run('destroy --yes', 1)).toContain('is used by domain db-old');
  });
});

describe('adoption in the middle of a cookbook step', () => {
  test.each([
    ['machines 1, the image', lab.fencing.key, 0],
    ['machines 1, the image', '/guests/default.img', mebibyte],
    ['machines 4, the copies', '/guests/shared.dsk', 5000],
    ['machines 4, the copies', '/guests/frederick.img', 500 * mebibyte],
  ] as const)('%s: refuses a truncated %s, and the hint works', async (step, path, size) => {
    const user = await openManualLab(step);
    damage(user.at(path), size);

    await user.followHint(await user.expectRefusal(`${path} is `));
  });

  test('refuses a clone that was made before the installation', async () => {
    const user = await openManualLab('machines 1, the image');
    runManualCommands(user.world, 'dom0', 'dd if=/dev/null of=/guests/molly.img bs=1M count=0 seek=10240');

    await user.followHint(await user.expectRefusal('neither a partition table nor an ext filesystem'));
  });

  test('refuses an installation that left no root filesystem', async () => {
    const user = await openManualLab('machines 1, the image');
    writeFileSync(user.at('/guests/default.img'), 'a boot loader', { flag: 'r+' });

    await user.followHint(await user.expectRefusal('no root filesystem found'));
  });

  test('does not clone an image while Default is running on it', async () => {
    const user = await openManualLab('machines 3, the installation');
    runManualCommands(user.world, 'dom0', 'xm create /etc/xen/Default');

    await user.followHint(await user.expectRefusal('a Xen domain named Default already exists'));
  });

  test('reinstalls a base image that was removed after its installation', async () => {
    const user = await openManualLab('machines 3, the installation');
    await user.converge();
    runManualCommands(user.world, 'dom0', 'rm /guests/default.img');

    // virt-install would refuse the name of the domain that the user created.
    await user.followHint(await user.run('up --dry-run', 1));

    expect(readFileSync(user.at('/etc/xen/Default'), 'utf8')).toContain(cookbookLab.image.uuid);
  });

  test.each<[string, (text: string) => string]>([
    ['is empty', () => ''],
    ['is unedited', (text) => text],
    ['has only its new name', (text) => text.replace('Default', 'molly')],
    ['has only its new disk', (text) => text.replace('default.img', 'molly.img')],
    ["is a copy of another guest's", (text) => text.replaceAll(/default/gi, 'frederick').replace('cf:fd', 'cf:ff')],
  ])('finishes a domain config file that %s, despite a backup and a link in auto/', async (_, edit) => {
    const user = await openManualLab('machines 4, the copies');
    const text = edit(readFileSync(user.at('/etc/xen/Default'), 'utf8'));
    for (const name of ['molly', 'molly~']) writeFileSync(user.at(`/etc/xen/${name}`), text);
    mkdirSync(user.at('/etc/xen/auto'), { recursive: true });
    symlinkSync('../molly', user.at('/etc/xen/auto/01-molly'));

    await user.converge();
    await user.run('destroy --yes');
  });
});
