import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';
import { otherRelease } from '../release.ts';

/* One lab goes through an edit of each class (src/config/schema/edit-effects.ts). The tests run in order. */

const { directory, start, lab, inGuest, write, changedByUp } = createProject();
const fencing: { port?: number; address?: string } = {};
const settings = { name: 'edits', fencing };
const writeLab = (edit: object = {}) => write('lab.yaml', JSON.stringify({ ...settings, ...edit }));

beforeAll(async () => {
  writeLab();
  // lab.yaml does not name the hypervisor, so a hint that recreates the lab has to.
  await lab('up', '--hypervisor', 'container');
});

afterAll(async () => {
  await lab('destroy', '--yes');
  rmSync(directory, { recursive: true });
});

/** Checks that an edit is refused without side effects, then applies it with the commands from the hint. */
async function applyRefusedEdit(edit: object, effect: string): Promise<void> {
  writeLab(edit);
  const dryRun = await start('up', '--dry-run');
  const run = await start('up');
  for (const refusal of [dryRun, run])
    expect(refusal).toMatchObject({ exitCode: 1, all: expect.stringContaining(effect) });
  expect(await lab('ssh', 'molly', '--', 'uname', '-n')).toBe('molly');

  writeLab();
  expect(await changedByUp()).toEqual([]);

  Object.assign(settings, edit);
  writeLab();
  const [, first = '', second = ''] = /running: \S*lab (.*) && \S*lab (.*)/.exec(run.all) ?? [];
  await lab(...first.replace('destroy', 'destroy --yes').split(' '));
  await lab(...second.split(' '));
}

async function expectConvergedWithFencing(): Promise<void> {
  expect(await changedByUp()).toEqual([]);
  await inGuest('frederick', 'touch /run/before-fencing');
  await lab('fence-test', '--real', 'frederick', '--yes');
  expect(await inGuest('frederick', 'ls /run')).not.toContain('before-fencing');
}

test('a new fencing port applies in place', async () => {
  fencing.port = 1230;
  writeLab();

  expect(await lab('up', '--dry-run')).toContain('fencing.port: 1229 → 1230 (applies in place)');
  await lab('up');

  await expectConvergedWithFencing();
});

test('the cluster can reach the fence daemon as soon as the daemon has a new address', async () => {
  fencing.address = '225.0.0.13';
  writeLab();

  await lab('up', '--only', '7');

  await inGuest('molly', 'stonith_admin --query fence-frederick --timeout 30');
  await lab('up');
  await expectConvergedWithFencing();
});

test("a stopped cluster starts with the fence daemon's new address", async () => {
  await lab('up');
  await lab('down');
  fencing.address = '225.0.0.14';
  writeLab();

  const changed = await changedByUp();

  expect(changed).toContain('9.daemon-settings');
  expect(changed).not.toContain('9.fencing');
  await expectConvergedWithFencing();
});

test('a node with a corrupt CIB file rejoins', async () => {
  await inGuest('frederick', 'systemctl stop pacemaker; truncate --size 900 /var/lib/pacemaker/cib/cib.xml');

  await lab('up');

  expect(await changedByUp()).toEqual([]);
});

test('a new key path applies after a restart', async () => {
  await applyRefusedEdit({ fencing: { ...fencing, key: '/etc/fencing/xvm.key' } }, 'requires a guest restart');

  expect(await inGuest('molly', 'cibadmin --query --scope resources')).toContain('value="/etc/fencing/xvm.key"');
  await expectConvergedWithFencing();
});

test('a new subnet applies after a restart, and the guests keep their data', async () => {
  await inGuest('molly', 'echo kept > /root/data');

  await applyRefusedEdit({ network: { subnet: '10.9.0.0/24' } }, 'requires a guest restart');

  expect(await inGuest('molly', 'cat /root/data; ip -brief address')).toMatch(/^kept[^]* 10\.9\.0\.11\//);
  await expectConvergedWithFencing();
});

test('a new image path applies after a rebuild', async () => {
  await applyRefusedEdit({ image: { path: '/srv/guests/default.img' } }, 'requires rebuilding the lab');

  expect(await lab('sandbox', 'ssh', '--', 'ls', '/srv/guests')).toContain('molly');
  await expectConvergedWithFencing();
});

test('a rebuild is refused without starting a stopped sandbox', async () => {
  await lab('sandbox', 'down');
  writeLab({ guests: { molly: { image: { install: { debian: otherRelease } } }, frederick: {} } });

  for (const flags of [['--dry-run'], []])
    expect(await start('up', ...flags)).toMatchObject({
      exitCode: 1,
      all: expect.stringContaining('requires rebuilding the lab'),
    });
  expect((await start('sandbox', 'status')).exitCode).toBe(1);
  writeLab();
});
