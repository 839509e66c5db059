import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { destroy } from '../../../recipes/runs/destroy.ts';
import { down } from '../../../recipes/runs/down.ts';
import { tree } from '../../cli/process.ts';
import { course, dom0Tree } from '../trees.ts';
import { recipes } from '../../../recipes/index.ts';
import { readLab } from '../../../src/drivers/read-lab.ts';
import type { Lab } from '../../../src/config/lab.ts';
import { documentLab, freshWorld, install, labThatIsUp, type TestWorld } from './world.ts';

// http://ayanami.example/rhel5/os is test/document's and storage.test.ts's.
test.each(['http://ayanami.example/lvm', 'http://ayanami.example/rhel6'])(
  'the cookbook’s dom0 becomes a lab with %s, and a second run changes nothing',
  { tags: 'slow' },
  async (location) => {
    const world = await freshWorld({}, documentLab(location));
    const first = await world.up();
    expect(first.failed.map(({ id, failure }) => `${id}: ${failure?.message}`)).toEqual([]);
    expect(first.summary).toMatchObject({ failed: 0, later: 0 });
    const before = readFileSync(world.at('', 'state.json'));
    const second = await world.up();
    expect(second.summary).toMatchObject({ changed: 0, later: 0, failed: 0 });
    expect(readFileSync(world.at('', 'state.json'))).toEqual(before);

    // cman of RHEL 6 starts with settings of RHEL 5, although ccs_config_validate refuses them.
    const conf = world.at('molly', 'etc/cluster/cluster.conf');
    const old = readFileSync(conf, 'utf8')
      .replace('<cluster ', '<cluster alias="cats" ')
      .replace(/ *<totem.*\n/, '');
    for (const guest of ['molly', 'frederick']) writeFileSync(world.at(guest, 'etc/cluster/cluster.conf'), old);
    expect((await world.up()).failed).toEqual([]);
    expect(readFileSync(conf, 'utf8')).toMatch(/alias="cats"[^]*<totem/);
  },
);

test('a wrong fencing key in a guest is right again after lab down and lab up', async () => {
  const world = await labThatIsUp();
  const key = '/etc/cluster/fence_xvm.key';
  writeFileSync(world.at('molly', key), 'another key');
  expect((await world.up()).failed.map(({ failure }) => failure?.message)).toEqual([
    `molly runs, and is not as lab.yaml says: ${key} differs`,
  ]);

  expect((await course(world.hosts, [down(documentLab())])).failed).toEqual([]);
  expect((await world.up()).failed).toEqual([]);

  expect(readFileSync(world.at('molly', key))).toEqual(readFileSync(world.at('dom0', key)));
}, 60_000);

test('destroy leaves the cookbook’s dom0 as it was', async () => {
  const [world, before] = await Promise.all([labThatIsUp(), freshWorld()]);
  const { steps, failed } = await course(world.hosts, [destroy(documentLab())]);
  expect(failed).toEqual([]);
  const done = steps.filter(({ verdict }) => verdict === 'change').map(({ id }) => id);
  expect(done.indexOf('destroy.cman-molly')).toBeGreaterThanOrEqual(0);
  expect(done.indexOf('destroy.cman-molly')).toBeLessThan(done.indexOf('destroy.domains-dom0'));
  expect((await world.sh('dom0', 'xm list')).stdout).not.toMatch(/molly|frederick/);
  expect(await world.sh('dom0', 'pidof fence_xvmd')).toMatchObject({ code: 1 });
  const { '/var/run/cluster-lab': _, ...left } = dom0Tree(world.at('dom0', ''));
  expect(left).toEqual(dom0Tree(before.at('dom0', '')));
  // dom0Tree leaves out the logs, and the fencing test has written one.
  expect(Object.keys(tree(world.at('dom0', ''))).filter((path) => path.includes('fence_xvmd.log'))).toEqual([]);
}, 60_000);

/** The cookbook's lab with a change in its lab.yaml. */
const labWith = (from: string | RegExp, to: string) => readLab(documentLab().source.replace(from, to), 'lab.yaml');

test.each(['key: /etc/cluster/lolcats.key', 'address: 225.0.0.13'])(
  'with fencing: {%s}, the cluster itself can fence a guest',
  { tags: 'slow' },
  async (setting) => {
    const world = await freshWorld({}, labWith(/$/, `fencing: {${setting}}`));

    expect((await world.up()).failed).toEqual([]);

    expect(await world.sh('molly', 'fence_node frederick')).toMatchObject({ code: 0 });
  },
);

test.each([
  ['an element that the schema does not know', '<clusternodes>', '<gulm/><clusternodes>'],
  [
    'an option of the user’s own agent',
    '</fencedevices>',
    '<fencedevice agent="a" name="a" my_rack="7"/></fencedevices>',
  ],
])('a running cluster of RHEL 6 takes a new cluster.conf with %s', { tags: 'slow' }, async (_, from, to) => {
  const world = await labThatIsUp(documentLab('http://ayanami.example/rhel6'));
  const edited = readFileSync(world.at('molly', 'etc/cluster/cluster.conf'), 'utf8').replace(from, to);
  writeFileSync(world.at('molly', 'etc/cluster/cluster.conf'), edited.replace('version="41"', 'version="42"'));
  expect(await world.sh('molly', 'ccs_config_validate')).toMatchObject({ code: 1 });

  expect((await world.up()).failed).toEqual([]);

  expect((await world.sh('frederick', 'cman_tool status')).stdout).toContain('Config Version: 42');
});

/** Runs `lab up --yes`. @returns the hints of the steps that failed */
async function hintsOf({ hosts }: TestWorld, lab: Lab, adopt: readonly string[] = []) {
  const { steps } = await course(hosts, recipes({ ...lab, adopt }), { consent: async () => true });
  return steps.flatMap(({ failure }) => (failure ? [failure.hint ?? failure.message] : []));
}

test(
  'an adopted quorum disk of another cluster: the command in the hint lets lab up finish',
  { tags: 'slow' },
  async () => {
    const lab = labWith('stack: cman', 'stack: cman, tieBreaker: quorum-disk');
    const world = await freshWorld({}, lab);
    expect(await hintsOf(world, lab)).toEqual([]);
    await world.sh('molly', 'mkqdisk -c /dev/xvdb -l catlols', 'y\n');
    await course(world.hosts, [down(lab)]);
    await world.sh('dom0', 'setfattr -x user.cluster-lab /guests/quorum.dsk');

    const [hint = ''] = await hintsOf(world, lab, ['/guests/quorum.dsk']);
    const [, guest = '', command = ''] = /lab ssh (\S+) -- (mkqdisk .*)/.exec(hint) ?? [];
    await world.sh(guest, command, 'y\n');

    expect(await hintsOf(world, lab)).toEqual([]);
  },
);

test('lab clones somebody’s default image, and leaves their /etc/xen/Default with its other uuid', async () => {
  const lab = documentLab();
  const world = await freshWorld({}, lab, 0);
  await install(world, 'http://ayanami.example/rhel5/os');
  const theirs = readFileSync(world.at('dom0', 'etc/xen/Default'), 'utf8');
  expect(theirs).not.toContain(lab.image.uuid);

  expect(await hintsOf(world, lab, ['/guests/default.img'])).toEqual([]);

  expect(readFileSync(world.at('dom0', 'etc/xen/Default'), 'utf8')).toBe(theirs);
});
