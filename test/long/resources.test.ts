import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { ends, inAnna, labIn, moody, upWith, write, writeLab } from '../real/resources-lab.ts';

/* Files of resources that break their cluster, and their corrections. Each correction takes one run. */

beforeAll(() => writeLab());
beforeEach(() => upWith(''));
afterAll(() => labIn('sandbox', 'destroy'));

/** Looks at the cluster without lab. */
async function expectWhole(): Promise<void> {
  const state = await inAnna('crm_resource --wait; crm_mon -1r');
  expect(state).toContain('Online: [ anna berta ]');
  expect(state).toMatch(/db\s.*Started/);
  expect(state).not.toMatch(/FAILED|Stopped|UNCLEAN|Failed Resource/);
}

const verdict = /the stop of db failed on (anna|berta), so the cluster fence[sd] \1/;

test.each([
  ['probe and stop fail on all guests', { probe_fails_on: 'all', stop: 'fails' }],
  ['probe and stop fail on the first guest', { probe_fails_on: 'anna', stop: 'fails' }],
  ['start and stop fail on all guests', { start_fails_on: 'all', stop: 'fails' }],
])('%s: lab up names the resource, and one run with the corrected file is enough', async (_, options) => {
  expect(await upWith(moody(options), 1)).toMatch(verdict);
  await upWith(moody());
  await expectWhole();
});

test('a second run with the same file names the resource again, and commands correct it', async () => {
  const broken = moody({ probe_fails_on: 'all', stop: 'fails' });
  await upWith(broken, 1);
  expect(await upWith(broken, 1)).toMatch(verdict);
  await upWith('crm -F configure primitive db ocf:pacemaker:moody');
  await expectWhole();
});

test('a correction reaches a cluster that is off before it starts', async () => {
  await upWith(moody({ probe_fails_on: 'all', stop: 'fails' }), 1);
  await ends(0, 'down');
  await upWith(moody());
  await expectWhole();
});

test('if the stop of the earlier resource has a guest fenced, the same run brings the guest back', async () => {
  await upWith(moody({ stop: 'fails' }));
  await upWith(moody().replace('type="moody"', 'type="Dummy"'));
  await expectWhole();
});

test('a file that kept the fence devices from starting is corrected before lab waits for them', async () => {
  const pair = '<nvpair id="all-off" name="stop-all-resources" value="true"/>';
  await upWith(
    `<configuration><crm_config><cluster_property_set id="s">${pair}</cluster_property_set>` +
      '</crm_config></configuration>',
  );
  await upWith(moody());
  await expectWhole();
});

test('a resource whose start fails on one guest can never run there', async () => {
  const there = '<rsc_location id="there" rsc="db" node="berta" score="100"/>';
  expect(await upWith(moody({ start_fails_on: 'berta' }, there), 1)).toContain('db can never run on berta');
  await upWith(moody({}, there));
  await expectWhole();
});

test('a command of setup runs again when its file changes', async () => {
  writeLab({ files: '{ from: cfg, to: /etc/cfg }', run: '{ command: cp /etc/cfg /run/served, files: [cfg] }' });
  for (const version of ['version 1', 'version 2']) {
    write('cfg', version);
    await ends(0, 'up');
    expect(await inAnna('cat /run/served')).toBe(version);
  }
});
