import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scopeLabToHost } from '../../../src/config/lab.ts';
import { filterLabToNodes } from '../../../src/config/nodes.ts';
import { Journal } from '../../../src/engine/journal.ts';
import { executeRun } from '../../../src/engine/scheduler.ts';
import { $ } from '../../../src/model/change.ts';
import type { EngineEvent, Failure } from '../../../src/model/event.ts';
import type { Step } from '../../../src/model/step.ts';
import { ensureInitServiceState } from '../../../src/drivers/clusters/cman/init-service.ts';
import { getWorldReaders } from '../../simulator/world.ts';
import {
  getCookbookLab,
  createRedHatWorld,
  createRunningGuests,
  renderGuestClusterConf,
  dom0ClusterConf,
  type TestWorld,
} from '../../simulator/red-hat/world.ts';
import { fenceDaemonChapter } from '../../../recipes/cman/7-fence-daemon.ts';
import { fenceTestChapter } from '../../../recipes/cman/8-fence-test.ts';
import { buildRecipeChapters } from '../../../recipes/index.ts';
import { destroyChapter } from '../../../recipes/runs/destroy.ts';
import { runTestChapters } from '../../simulator/run-chapters.ts';
import { formatHints } from '../../../src/model/hint.ts';

/* The recipes must report each typical cman failure with its cause and a suggested fix. */

const confPath = 'etc/cluster/cluster.conf';

/** Runs steps against a world and returns the failures. */
async function collectFailures(world: TestWorld, ...steps: readonly Step[]): Promise<readonly Failure[]> {
  const failed: Failure[] = [];
  const journal = new Journal(join(world.directory, 'journal.jsonl'));
  await executeRun({
    lab: 'lolcats',
    where: 'simulated',
    chapters: [{ id: '9', title: 'The cluster', steps }],
    hosts: world.hosts,
    journal,
    evidenceStore: journal,
    timeoutScale: async () => 1,
    emit: (event: EngineEvent) => {
      if (event.event === 'step' && event.failure) failed.push(event.failure);
    },
  });
  return failed;
}

const startCmanStep = (on: string) => ({
  ...ensureInitServiceState(on, $`service cman start`),
  id: `9.cman-${on}`,
  on,
  after: [],
});

async function createWorldWithConf(release: string, text: string | undefined): Promise<TestWorld> {
  const world = await createRunningGuests(release);
  writeFileSync(world.at('dom0', confPath), dom0ClusterConf);
  if (text !== undefined) for (const guest of ['molly', 'frederick']) writeFileSync(world.at(guest, confPath), text);
  return world;
}

test.each([
  ['no cluster.conf', 'rhel5', undefined, /Starting c\w+/],
  [
    'a hostname that is not in cluster.conf',
    'rhel5',
    renderGuestClusterConf().replaceAll('molly', 'felix'),
    /Starting cman/,
  ],
  ['no quorum', 'rhel6', renderGuestClusterConf(1, '<cman expected_votes="2"/>'), /Waiting for quorum/],
])('%s: reports the failed stage', async (_, release, text, hint) => {
  const world = await createWorldWithConf(release, text);
  const [failure] = await collectFailures(world, startCmanStep('molly'));
  expect(failure?.message).toContain('command failed on molly with exit code 1: service cman start');
  expect(formatHints(failure?.hint)).toMatch(/^failed at: /);
  expect(formatHints(failure?.hint)).toMatch(hint);
});

test('reports an invalid configuration', async () => {
  const world = await createWorldWithConf('rhel6', renderGuestClusterConf().replace('<totem', '<tottem'));
  writeFileSync(world.at('molly', 'etc/sysconfig/cman'), 'CONFIG_VALIDATION="FAIL"\n');
  const [failure] = await collectFailures(world, startCmanStep('molly'));
  expect(formatHints(failure?.hint)).toMatch(/Starting cman.*fails to validate/s);
});

test('cman does not start while NetworkManager is running', async () => {
  const world = await createWorldWithConf('rhel6', renderGuestClusterConf());
  await world.sh('molly', 'chkconfig NetworkManager on');
  const [failure] = await collectFailures(world, startCmanStep('molly'));
  expect(formatHints(failure?.hint)).toMatch(/Checking Network Manager/);
});

test('neither a stale lock nor an interrupted start counts as running', async () => {
  const world = await createWorldWithConf('rhel5', renderGuestClusterConf());
  await world.sh('molly', 'touch /var/lock/subsys/cman');
  expect(await collectFailures(world, startCmanStep('molly'), startCmanStep('frederick'))).toEqual([]);
  expect((await world.sh('molly', 'cman_tool nodes')).stdout).toMatch(/ M .*molly/);
  rmSync(world.at('molly', 'var/lock/subsys/cman'));
  const journal = new Journal(join(world.directory, 'journal.jsonl'));
  const verdicts: string[] = [];
  await executeRun({
    lab: 'lolcats',
    where: 'simulated',
    chapters: [{ id: '9', title: '', steps: [startCmanStep('molly')] }],
    hosts: world.hosts,
    journal,
    evidenceStore: journal,
    timeoutScale: async () => 1,
    emit: (event: EngineEvent) => {
      if (event.event === 'step') verdicts.push(event.verdict);
    },
  });
  expect(verdicts).toEqual(['change']);
});

test('a hung cman start is killed and retried', async () => {
  const world = await createWorldWithConf('rhel5', renderGuestClusterConf());
  const path = world.at('', 'state.json');
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), hangingStart: 'molly' }));
  expect(await collectFailures(world, startCmanStep('molly'))).toEqual([]);
  expect((await world.sh('molly', 'cman_tool status')).stdout).toContain('Active subsystems: 7\n');
});

test('the fence test reports a key mismatch and restarts fence_xvmd in the background', async () => {
  const world = await createWorldWithConf('rhel5', renderGuestClusterConf());
  await world.sh('dom0', 'service cman start');
  writeFileSync(world.at('molly', 'etc/cluster/fence_xvm.key'), Buffer.alloc(4096, 7));
  const [fromMolly, fromFrederick] = fenceTestChapter([], filterLabToNodes(getCookbookLab())).steps.filter(
    (node) => 'run' in node,
  );
  const runVerification = (verification: typeof fromMolly) =>
    verification?.run((name) => world.hosts.host(name), getWorldReaders(world.hosts, 'molly'));
  expect(await runVerification(fromMolly)).toMatchObject({
    passed: false,
    message: 'molly and dom0 have different fencing keys',
  });
  expect(await runVerification(fromFrederick)).toMatchObject({ passed: true });
  const pid = (await world.sh('dom0', 'pidof fence_xvmd')).stdout.trim();
  expect(String(await world.hosts.host('dom0').readFile(`/proc/${pid}/cmdline`))).not.toContain('-f');
});

test('fence_xvmd is never started without its key', async () => {
  const world = await createRedHatWorld();
  const [, service, listening] = fenceDaemonChapter([], scopeLabToHost(getCookbookLab())).steps;
  writeFileSync(world.at('dom0', confPath), dom0ClusterConf);
  for (const step of [service, listening]) {
    const [failure] = step ? await collectFailures(world, step) : [];
    expect(failure?.message).toContain('fencing key /etc/cluster/fence_xvm.key is missing on dom0');
  }
  expect(await world.sh('dom0', 'pidof fence_xvmd')).toMatchObject({ code: 1 });
});

test('an unmanaged cluster on dom0 is left alone', async () => {
  const world = await createRedHatWorld();
  writeFileSync(world.at('dom0', confPath), dom0ClusterConf);
  const [configuration] = fenceDaemonChapter([], scopeLabToHost(getCookbookLab())).steps;
  const [failure] = configuration ? await collectFailures(world, configuration) : [];
  expect(failure?.message).toContain('/etc/cluster/cluster.conf already exists and was not created by lab');
  expect(formatHints(failure?.hint)).toContain('set dom0Cluster to "none"');
});

test('does not stop another cluster’s fence_xvmd on dom0', async () => {
  const world = await createWorldWithConf('rhel5', renderGuestClusterConf());
  await world.sh('dom0', 'service cman start');
  const [preflight] = fenceDaemonChapter([], scopeLabToHost({ ...getCookbookLab(), dom0Cluster: 'none' })).steps;
  const [failure] = preflight ? await collectFailures(world, preflight) : [];
  expect(failure?.message).toContain('dom0 is already running fence_xvmd for its own cluster');
  await world.sh('dom0', 'killall fence_xvmd');
  expect(preflight && (await collectFailures(world, preflight))).toEqual([]);
});

test('the 2006 fence_xvmd requires a cluster on dom0', async () => {
  const world = await createRedHatWorld({ fenceXvmd: 'old' });
  const [preflight] = fenceDaemonChapter([], scopeLabToHost({ ...getCookbookLab(), dom0Cluster: 'none' })).steps;
  const [failure] = preflight ? await collectFailures(world, preflight) : [];
  expect(failure?.message).toContain(
    'does not support -L and -X (added in RHEL 5.2), so it requires a single-node cluster on dom0',
  );
});

test('lab destroy stops the lab’s installer', async () => {
  const cookbook = getCookbookLab();
  const { hosts, sh } = await createRedHatWorld({}, cookbook, 600_000);
  const firstChapters = buildRecipeChapters(cookbook).slice(0, 4);
  const untilInstaller = firstChapters.map((chapter) => ({
    ...chapter,
    steps: chapter.id === '3' ? chapter.steps.slice(0, 1) : chapter.steps,
  }));
  await runTestChapters(hosts, untilInstaller);
  expect((await sh('dom0', 'xm list')).stdout).toContain('Default');

  const { failed } = await runTestChapters(hosts, [destroyChapter(cookbook)]);

  expect(failed).toEqual([]);
  expect((await sh('dom0', 'xm list')).stdout).not.toContain('Default');
});
