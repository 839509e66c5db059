import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { program } from '../../src/cli/main.ts';
import { pathOfLabNote, writeNote } from '../../src/labs/notes.ts';
import { lab } from './in-process.ts';
import { environmentIn, scratch } from './process.ts';

/*
 * A Debian dom0 whose guests belong to xendomains. Any virsh there starts libvirtd, and systemd then stops these
 * guests. The dom0 of this file is this machine with a few fake programs. real/dom0.test.ts has a real one.
 */

/** Runs everything on this machine, with the two files of a dom0 in the directory of the test. */
const ssh = `#!/bin/bash
case "$*" in *'LocalCommand=echo ready'*) echo ready; exec cat > /dev/null ;; esac
for command; do :; done
exec sh -c "$command" < <(exec sed -u "s,/proc/xen/,$DOM0/,g; s,/run/systemd/system,$DOM0,g" 2> /dev/null)
`;

/** @param units what `systemctl is-active xendomains libvirtd` prints */
function dom0With(units: string) {
  const cwd = scratch();
  const harm = `#!/bin/sh\ntouch "$DOM0/called"\nexit 1\n`;
  const programs = {
    ssh,
    id: '#!/bin/sh\ncase $1 in -u) echo 0 ;; *) echo root ;; esac\n',
    systemctl: `#!/bin/sh\n[ "$2" != xendomains.service ] || cat "$DOM0/units"\n`,
    virsh: harm,
    'apt-get': harm,
  };
  mkdirSync(join(cwd, 'bin'));
  for (const [name, text] of Object.entries(programs)) writeFileSync(join(cwd, 'bin', name), text, { mode: 0o755 });
  writeFileSync(join(cwd, 'capabilities'), 'control_d\n');
  writeFileSync(join(cwd, 'lab.yaml'), 'host: ssh://root@dom0\nguests: { molly: {}, frederick: {} }\n');
  writeFileSync(join(cwd, 'units'), units);
  return {
    cwd,
    run: (line: string) => lab(line.split(' '), { cwd, DOM0: cwd, PATH: `${join(cwd, 'bin')}:${process.env.PATH}` }),
    wasHarmed: () => existsSync(join(cwd, 'called')),
  };
}

const withHost = [
  'up --yes',
  'up --dry-run',
  'status',
  'ssh molly -- true',
  'down',
  'destroy --yes',
  'fault pause molly',
  'wait',
  'watch',
  'forward 0 molly:80',
  'snapshot save one',
  'check',
  'test /bin/true',
  'fence-test',
  'doctor',
  'copy lab.yaml molly:/tmp',
  'console molly',
  'ssh-config',
  'inventory',
  'move molly dom0',
];

/** These commands read no dom0 that lab.yaml names. */
const withoutHost = ['list', 'init', 'sandbox', 'prune', 'disconnect', 'rewrite', 'schema', 'completion'];

test('this file knows each command', async () => {
  const known = new Set([...withHost.map((line) => line.split(' ')[0]), ...withoutHost]);

  const { commands } = await program(() => true);

  expect(new Set(commands.map((command) => command.name()))).toEqual(known);
});

test.for(withHost)(
  'lab %s refuses before any virsh while only xendomains is active',
  { tags: 'slow' },
  async (line) => {
    const dom0 = dom0With('active\ninactive\n');

    const { code, stderr } = await dom0.run(line);

    expect(stderr).toContain('xendomains is active on dom0, and libvirtd is not');
    expect(dom0.wasHarmed()).toBe(false);
    // lab test has an exit code of its own for a lab that it cannot prepare.
    expect(code).toBe(line.startsWith('test') ? 3 : 1);
  },
);

test.for([
  ['activating\ninactive\n', 'xendomains is active on dom0'],
  ['', 'systemd on dom0 does not tell whether xendomains is active'],
])('lab calls no virsh if systemd answers %j', async ([units = '', says]) => {
  const dom0 = dom0With(units);

  const { stderr } = await dom0.run('status');

  expect(stderr).toContain(says);
  expect(dom0.wasHarmed()).toBe(false);
});

test.for(['inactive\ninactive\n', 'active\nactive\n'])('lab uses libvirt if systemd answers %j', async (units) => {
  const dom0 = dom0With(units);

  await dom0.run('status');

  expect(dom0.wasHarmed()).toBe(true);
});

test('lab names the packages that a dom0 lacks, and plans no installation', async () => {
  const { stdout } = await dom0With('inactive\ninactive\n').run('up --dry-run');

  expect(stdout).toContain('dom0 lacks packages, and lab installs none there');
  expect(stdout).not.toContain('DEBIAN_FRONTEND=noninteractive apt-get install');
});

test('lab list calls no virsh on a dom0 on which somebody has started xendomains since lab up', async () => {
  const dom0 = dom0With('active\ninactive\n');
  const where = 'ssh://root@dom0';
  const source = `host: ${where}\nguests: { molly: {} }\n`;
  const note = { name: 'lolcats', where, writtenHost: where, hypervisor: 'xen', isSandbox: false, guests: 1, source };
  await writeNote(pathOfLabNote(note, environmentIn(dom0.cwd)), note);

  const { stdout } = await dom0.run('list --json');

  // On a busy machine, lab list gives up before the answer.
  expect(stdout).toMatch(/xendomains is active on dom0|did not answer in time/);
  expect(dom0.wasHarmed()).toBe(false);
});
