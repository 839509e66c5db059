import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import type { SimulatorState } from '../../src/places/simulator/state.ts';
import { runTestChapters, snapshotDom0Files } from './run-chapters.ts';

import { createTestWorld, lab, createRunningLab } from './world.ts';

test('a fresh simulated dom0 becomes a lab, and a second run changes nothing', async () => {
  const world = await createTestWorld();
  const first = await world.up();
  expect(first.failed).toEqual([]);
  expect(first.summary).toMatchObject({ failed: 0, later: 0 });
  expect(first.summary.changed).toBeGreaterThan(25);
  const before = readFileSync(world.at('', 'state.json'));
  const second = await world.up();
  expect(second.summary).toMatchObject({ changed: 0, later: 0, failed: 0 });
  expect(readFileSync(world.at('', 'state.json'))).toEqual(before);
}, 60_000);

test('a run that changes nothing costs at most three round trips per host', async () => {
  const world = await createRunningLab();
  await world.up();
  for (const trips of Object.values(world.hosts.roundTrips())) expect(trips).toBeLessThanOrEqual(3);
});

test('destroy stops the cluster first, and leaves dom0 as it was before the first up', async () => {
  const [world, before] = await Promise.all([createRunningLab(), createTestWorld()]);
  writeFileSync(world.at('dom0', 'guests/foreign.img'), 'mine');
  const { steps, failed } = await runTestChapters(world.hosts, [destroyChapter(lab)]);
  expect(failed).toEqual([]);
  const changedIds = steps.filter(({ verdict }) => verdict === 'change').map(({ id }) => id);
  expect(changedIds).toContain('destroy.corosync-molly');
  expect(changedIds.indexOf('destroy.corosync-molly')).toBeLessThan(changedIds.indexOf('destroy.domains-dom0'));
  expect((await world.sh('dom0', 'xl list')).stdout).not.toMatch(/molly|frederick/);
  expect((await world.sh('dom0', 'systemctl is-active lab-fence-lolcats')).stdout).toBe('inactive\n');
  // An unmanaged file has appeared, so the directory stays. It is removed with the last lab that uses it.
  const remaining = snapshotDom0Files(world.at('dom0', ''));
  expect(remaining['/guests/foreign.img']).toBeDefined();
  // The lock directory is removed with the lock, which a real command holds but this test does not.
  const { '/guests': _, '/guests/foreign.img': __, '/run/cluster-lab': ___, ...rest } = remaining;
  expect(rest).toEqual(snapshotDom0Files(before.at('dom0', '')));
  expect((JSON.parse(readFileSync(world.at('', 'state.json'), 'utf8')) as SimulatorState).xattrs).toEqual({
    '/guests': { 'user.cluster-lab-directory': '/guests:made' },
  });
});

test('a sandbox’s base image has no ownership marker, and is used and kept', async () => {
  const world = await createRunningLab();
  await world.sh('dom0', 'setfattr -x user.cluster-lab /guests/default.img');
  const { steps } = await runTestChapters(world.hosts, buildRecipeChapters(lab).slice(0, 5), { dry: true });
  expect(steps.filter(({ verdict }) => verdict !== 'met')).toEqual([]);
  const destroyChanges = (await runTestChapters(world.hosts, [destroyChapter(lab)], { dry: true })).steps.flatMap(
    ({ changes }) => changes,
  );
  const removed = destroyChanges.flatMap((change) =>
    change.is === 'command' && change.argv[0] === 'rm' ? change.argv : [],
  );
  expect(removed).toContain('/guests/molly.img');
  expect(removed).not.toContain('/guests/default.img');
});

test('guests may have upper-case letters and fully qualified hostnames', async () => {
  const named = parseLab('guests: {Molly: {}, frederick.example.com: {}}', 'lab.yaml');
  const world = await createTestWorld(named);
  expect((await world.up()).failed).toEqual([]);
  expect((await world.sh('Molly', 'crm_mon -1')).stdout).toContain('Online: [ frederick.example.com Molly ]');
});
