import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, test } from 'vitest';
import type { Guest } from '../../../../src/config/lab.ts';
import { renderXlGuestUnit } from '../../../../src/drivers/hypervisors/xen-xl/guest-unit.ts';
import { command } from '../../../../src/model/change.ts';
import { runLab } from '../../../cli/in-process.ts';
import { createTempDirectory } from '../../../cli/process.ts';
import { lab } from '../../../simulator/world.ts';

describe('before it starts a guest, the unit', () => {
  /** Runs ExecStartPre= with an xl that prints `listing`, in which DIR stands for the disk's directory. */
  async function runGuard(listing: string, xlExitCode = 0) {
    const directory = createTempDirectory();
    symlinkSync('molly.img', join(directory, 'link'));
    writeFileSync(join(directory, 'listing'), listing.replaceAll('DIR', directory.replaceAll('/', '\\/')));
    writeFileSync(join(directory, 'xl'), `#!/bin/sh\ncat ${directory}/listing; exit ${xlExitCode}`, { mode: 0o755 });
    const guest = { ...(lab.guests[0] as Guest), disk: join(directory, 'molly.img') };
    const line = /^ExecStartPre=(.*)/m.exec(renderXlGuestUnit(lab, guest, command(['true'])))?.[1] ?? '';
    const words = (line.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? []).map((word) =>
      word.startsWith('"') ? (JSON.parse(word) as string).replace(/([$%])\1/g, '$1') : word,
    );
    return execa('env', words, { env: { PATH: `${directory}:${process.env.PATH}` }, reject: false });
  }

  const listDisk = (path: string) =>
    '[{"domid":0,"config":{"c_info":{"name":"Domain-0"}}},' +
    `{"domid":7,"config":{"c_info":{"name":"rescue"},"disks":[{"vdev":"hdc"},{"pdev_path":"${path}"}]}}]`;

  test.each([
    ['plain slashes', 'DIR/molly.img'],
    ['the escaped slashes of Xen 4.21', 'DIR\\/molly.img'],
    ['a doubled slash', 'DIR//molly.img'],
    ['a symlink', 'DIR/link'],
  ])('refuses a disk that another domain names with %s', async (_, path) => {
    expect(await runGuard(listDisk(path))).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/molly.img is used by domain rescue$/),
    });
  });

  test.each([
    ['', 0],
    ['(domain (domid 7))', 0],
    ['[{"domid":7,"config":{"disks":[', 0],
    ['[{"domid":7}]', 0],
    ['[]', 1],
  ])('refuses if xl prints %j and exits with %d', async (listing, code) => {
    expect(await runGuard(listing, code)).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(/^cannot tell/) });
  });

  test('accepts other disks', async () => {
    expect(await runGuard(listDisk('DIR/molly.img.copy'))).toMatchObject({ exitCode: 0, stderr: '' });
  });
});

describe('unit names', () => {
  function createProject(guests: string) {
    const cwd = createTempDirectory();
    mkdirSync(join(cwd, 'sim'));
    const write = (names: string) =>
      writeFileSync(join(cwd, 'lab.yaml'), `name: nm\nhypervisor: xen\ndisks: {}\nguests: [${names}]\n`);
    write(guests);
    const run = (line: string) => runLab([...line.split(' '), '--host', 'simulated:sim'], { cwd });
    return { cwd, write, run, units: join(cwd, 'sim/dom0/etc/systemd/system') };
  }

  test.each(['up --yes', 'up --dry-run'])('lab %s rejects two guests that would share one', async (line) => {
    const { cwd, run } = createProject('db.a, db_a');

    expect(await run(line)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/lab\.yaml:4:16: .*db\.a and db_a would share the systemd unit lab-guest-db_a/),
    });
    expect(existsSync(join(cwd, 'sim/dom0/guests'))).toBe(false);
  });

  test('a guest with a dot keeps its unit, and a clash does not stop lab down or lab destroy', async () => {
    const { run, write, units } = createProject('db.a, web');
    expect(await run('up --yes')).toMatchObject({ code: 0 });
    expect(readFileSync(join(units, 'lab-guest-db_a.service'), 'utf8')).toContain('xl create /etc/xen/db.a');
    write('db.a, web, db_a');

    expect(await run('down')).toMatchObject({ code: 0 });
    expect(await run('destroy --yes')).toMatchObject({ code: 0 });

    expect(readdirSync(units).filter((name) => name.startsWith('lab-'))).toEqual([]);
  });
});
