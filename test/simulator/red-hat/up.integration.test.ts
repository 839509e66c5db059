import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { stopGuestsChapter } from '../../../recipes/runs/down.ts';
import { runTestChapters } from '../run-chapters.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { getCookbookLab, createRedHatWorld, createRunningRedHatLab } from './world.ts';
import { collectFailureHints } from './failure-hints.ts';

// test/recipes/cman and storage.integration.test.ts cover http://ayanami.example/rhel5/os.
test.each(['http://ayanami.example/lvm', 'http://ayanami.example/rhel6'])(
  'the cookbook’s dom0 becomes a lab with %s, and a second run changes nothing',
  async (location) => {
    const world = await createRedHatWorld({}, getCookbookLab(location));
    const first = await world.up();
    expect(first.failed.map(({ id, failure }) => `${id}: ${failure?.message}`)).toEqual([]);
    expect(first.summary).toMatchObject({ failed: 0, later: 0 });
    const before = readFileSync(world.at('', 'state.json'));
    const second = await world.up();
    expect(second.summary).toMatchObject({ changed: 0, later: 0, failed: 0 });
    expect(readFileSync(world.at('', 'state.json'))).toEqual(before);

    // cman on RHEL 6 starts with RHEL 5 settings even though ccs_config_validate rejects them.
    const conf = world.at('molly', 'etc/cluster/cluster.conf');
    const old = readFileSync(conf, 'utf8')
      .replace('<cluster ', '<cluster alias="cats" ')
      .replace(/ *<totem.*\n/, '');
    for (const guest of ['molly', 'frederick']) writeFileSync(world.at(guest, 'etc/cluster/cluster.conf'), old);
    expect((await world.up()).failed).toEqual([]);
    expect(readFileSync(conf, 'utf8')).toMatch(/alias="cats"[^]*<totem/);
  },
);

/** The cookbook's lab with a change in its lab.yaml. */
const createEditedLab = (from: string | RegExp, to: string) =>
  parseLab(getCookbookLab().source.replace(from, to), 'lab.yaml');

test.each(['key: /etc/cluster/lolcats.key', 'address: 225.0.0.13'])(
  'with fencing: {%s}, the cluster itself can fence a guest',
  async (setting) => {
    const world = await createRedHatWorld({}, createEditedLab(/$/, `fencing: {${setting}}`));

    expect((await world.up()).failed).toEqual([]);

    expect(await world.sh('molly', 'fence_node frederick')).toMatchObject({ code: 0 });
  },
);

test.each([
  ['an element that is not in the schema', '<clusternodes>', '<gulm/><clusternodes>'],
  ['a custom fence agent option', '</fencedevices>', '<fencedevice agent="a" name="a" my_rack="7"/></fencedevices>'],
])('a running RHEL 6 cluster loads a new cluster.conf with %s', async (_, from, to) => {
  const world = await createRunningRedHatLab(getCookbookLab('http://ayanami.example/rhel6'));
  const edited = readFileSync(world.at('molly', 'etc/cluster/cluster.conf'), 'utf8').replace(from, to);
  writeFileSync(world.at('molly', 'etc/cluster/cluster.conf'), edited.replace('version="41"', 'version="42"'));
  expect(await world.sh('molly', 'ccs_config_validate')).toMatchObject({ code: 1 });

  expect((await world.up()).failed).toEqual([]);

  expect((await world.sh('frederick', 'cman_tool status')).stdout).toContain('Config Version: 42');
});

test('after adopting another cluster’s quorum disk, the hinted command lets lab up finish', async () => {
  const lab = createEditedLab('stack: cman', 'stack: cman, tieBreaker: quorum-disk');
  const world = await createRedHatWorld({}, lab);
  expect(await collectFailureHints(world, lab)).toEqual([]);
  await world.sh('molly', 'mkqdisk -c /dev/xvdb -l catlols', 'y\n');
  await runTestChapters(world.hosts, [stopGuestsChapter(lab)]);
  await world.sh('dom0', 'setfattr -x user.cluster-lab /guests/quorum.dsk');

  const [hint = ''] = await collectFailureHints(world, lab, ['/guests/quorum.dsk']);
  const [, guest = '', command = ''] = /lab ssh (\S+) -- (mkqdisk .*)/.exec(hint) ?? [];
  await world.sh(guest, command, 'y\n');

  expect(await collectFailureHints(world, lab)).toEqual([]);
});
