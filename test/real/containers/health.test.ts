import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type BrokenLab, expectCommandsAgree, expectHealthy } from '../../health/broken-labs.ts';
import { CheckedLab } from './checked-lab.ts';
import { address, buildPacemakerLab, primitive, renderNvpairs, web } from './configurations.ts';

/* Every command that judges health, on each kind of broken lab. test/health/cman.integration.test.ts covers cman. */

const lab = new CheckedLab('health', '');
const run = async (line: string) => {
  const { exitCode, stdout, all } = await lab.runLine(line);
  return { code: exitCode, stdout, output: all };
};
const files = buildPacemakerLab({
  resources: `<group id="site">${address()}${web()}</group>`,
  constraints: '<rsc_location id="at-first" rsc="site" node="molly" score="1"/>',
});

const inMolly = (script: string) => () => lab.sh('molly', `${script} && crm_resource --wait`);

const addFailingDevice =
  `cibadmin --create --scope resources --xml-text '<primitive id="feed" class="stonith" type="fence_dummy">` +
  `<instance_attributes id="feed-a"><nvpair id="feed-h" name="pcmk_host_list" value="frederick"/>` +
  `</instance_attributes></primitive>'`;

const addLevel = (devices: string) =>
  `cibadmin --create --scope configuration --xml-text '<fencing-topology>` +
  `<fencing-level id="level" target="frederick" index="1" devices="${devices}"/></fencing-topology>'`;

async function loseNodeWithoutFencing(): Promise<void> {
  await lab.mustRun('fault', 'silent-fencing');
  await lab.sh('frederick', 'pkill -KILL -x corosync');
  await lab.sh('molly', `timeout 60 sh -c 'until crm_mon -1 | grep -q UNCLEAN; do sleep 0.2; done'`);
}

const brokenLabs: readonly BrokenLab[] = [
  {
    name: 'a fail count without a failed operation',
    damage: inMolly('attrd_updater --node frederick --name fail-count-web#start_0 --update INFINITY'),
    message: 'web failed on frederick and can no longer run there',
    isRepairedByUp: true,
  },
  {
    name: 'a ban from every node',
    damage: inMolly('crm_resource -Q --ban -r site -N molly && crm_resource -Q --ban -r site -N frederick'),
    message: 'site is not running on any',
  },
  {
    name: 'an unmanaged group',
    damage: inMolly('crm_resource -r site --meta --set-parameter is-managed -v false'),
    message: 'site is unmanaged, so it will not fail over',
  },
  {
    name: 'a failed device in a fencing level',
    damage: inMolly(`${addFailingDevice} && ${addLevel('feed,fence-frederick')}`),
    message: 'every fencing level for frederick needs a device that has failed',
    breaksFencing: true,
  },
  {
    name: 'a failed device in a level outside the CIB',
    damage: inMolly(`${addFailingDevice} && stonith_admin --register-level frederick --index 1 --device feed`),
    message: 'feed is not running',
    breaksFencing: true,
    repair: inMolly(
      'stonith_admin --deregister-level frederick --index 1 && crm_resource --delete -r feed -t primitive',
    ),
  },
  {
    name: 'a fencing level whose device was deleted',
    damage: inMolly(addLevel('gone')),
    message: 'every fencing level for frederick includes a device that cannot fence it',
    breaksFencing: true,
  },
  {
    name: 'a dead cluster daemon',
    damage: () => lab.sh('frederick', 'systemctl stop pacemaker'),
    message: 'missing from the cluster: frederick',
    isRepairedByUp: true,
  },
  {
    name: 'a pending fencing',
    damage: loseNodeWithoutFencing,
    message: 'fencing of frederick is pending',
    // These commands first wait for a fence request to time out.
    skipped: ['fence-test', 'doctor'],
    isRepairedByUp: true,
  },
  {
    name: 'a failing cluster.health',
    damage: () => lab.sh('frederick', 'touch /run/behind'),
    message: 'frederick is unhealthy: still syncing',
    repair: () => lab.sh('frederick', 'rm /run/behind'),
    // replication.test.ts covers the two minutes for which these commands wait.
    skipped: ['up', 'check'],
  },
];

beforeAll(async () => {
  lab.write({
    ...files,
    'lab.yaml': files['lab.yaml']?.replace('resources: resources.xml', '$&, health: health.sh') ?? '',
    'health.sh': '#!/bin/sh\n[ ! -e /run/behind ] || { echo still syncing >&2; exit 1; }\n',
  });
  await lab.mustRun('up');
  await lab.mustRun('snapshot', 'save', 'healthy');
});
afterAll(() => lab.mustRun('destroy', '--yes'));

const restore = () => lab.mustRun('snapshot', 'restore', 'healthy', '--yes');

test.for(brokenLabs)('with $name, the commands agree, and their fix repairs the lab', async (broken) => {
  await restore();

  await expectCommandsAgree(run, broken, { canCheck: true });
});

test.for([
  ['a resource that is disabled', 'crm_resource -r address --meta --set-parameter target-role -v Stopped'],
  ['a resource that was moved', 'crm_resource -Q --ban -r site -N molly'],
  ['a node in standby', 'crm_standby --node molly --update on'],
])('%s is only a warning', async ([, script = '']) => {
  await restore();

  await inMolly(script)();

  await expectHealthy(run);
  expect((await run('lab status')).output).toMatch(/^warning: /m);
});

test('if the cluster cannot be read, lab status and lab wait say why', async () => {
  await restore();
  for (const node of ['molly', 'frederick']) await lab.sh(node, 'rm /usr/sbin/cibadmin');
  const reason = /cannot tell whether the cluster is healthy: .*cibadmin/;

  const waited = await run('lab wait --within 15s');

  expect(waited.output).toMatch(reason);
  expect(waited.code).toBe(1);
  expect((await run('lab status')).output).toMatch(reason);
});

test('lab down powers off a node that waits for a fencing, and says so', async () => {
  await restore();
  await loseNodeWithoutFencing();

  const output = await lab.mustRun('down');

  expect(output).toContain('molly was powered off because it could not leave the cluster');
  await lab.mustRun('up');
  await expectHealthy(run);
});

test('a resource starts once its agent is corrected', async () => {
  await restore();
  const setAgent = (agent: string) =>
    lab.write({ 'resources.xml': files['resources.xml']?.replace('class="systemd" type="web"', agent) ?? '' });
  setAgent('class="systemd" type="broken"');
  for (const node of ['molly', 'frederick'])
    await lab.sh(
      node,
      `printf '[Service]\\nExecStartPre=false\\nExecStart=sleep 1d\\n' > /run/systemd/system/broken.service`,
    );
  expect(await lab.run('up')).toMatchObject({ exitCode: 1 });

  setAgent('class="ocf" provider="pacemaker" type="Dummy"');
  await lab.mustRun('up');

  expect(await lab.mustRun('status')).toMatch(/web on (molly|frederick)/);
});

/** Replaces the healthy lab's resources, which may use the agent `moody`. They await `lab up`. */
async function prepareResources(resources: string, constraints = ''): Promise<void> {
  await restore();
  const agent = readFileSync('test/real/containers/moody', 'base64');
  const path = '/usr/lib/ocf/resource.d/heartbeat/moody';
  for (const node of ['molly', 'frederick'])
    await lab.sh(node, `echo ${agent} | base64 -d > ${path}; chmod +x ${path}`);
  lab.write({ 'resources.xml': buildPacemakerLab({ resources, constraints })['resources.xml'] ?? '' });
}

const moodyAgent = 'class="ocf" provider="heartbeat" type="moody"';

function promotableDb(parameters = ''): string {
  const operations = '<op id="db-monitor-promoted" name="monitor" interval="2s" role="Promoted"/>';
  const db = primitive('db', moodyAgent, { parameters, operations, monitor: 'interval="3s" role="Unpromoted"' });
  return `<clone id="db-clone">${renderNvpairs('meta_attributes', 'db-clone-meta', 'promotable=true')}${db}</clone>`;
}

test('expected results: a Stopped monitor, degraded monitors and a score from a constraint all pass', async () => {
  const job = primitive('job', 'class="ocf" provider="heartbeat" type="Dummy"', {
    operations: '<op id="job-monitor-stopped" name="monitor" interval="4s" role="Stopped"/>',
  });
  const limp = primitive('limp', moodyAgent, { parameters: 'degraded=yes' });
  const score = '<rsc_location id="successor" rsc="db-clone" role="Promoted" node="frederick" score="10"/>';
  const warning = /limp is degraded on \w+: the disk is slow/;

  await prepareResources(job + limp + promotableDb('degraded=yes'), score);
  await lab.mustRun('up', '--yes');

  await expect.poll(async () => (await run('lab status')).output, { timeout: 60_000 }).toMatch(warning);
  for (const line of ['lab up', 'lab status', 'lab wait --within 1m', 'lab check --only standby --jobs 1']) {
    const { code, output } = await run(line);
    expect(code, `${line}\n${output}`).toBe(0);
    expect(output, line).toMatch(warning);
    expect(output, line).toContain('db is degraded on molly');
    expect(output, line).not.toMatch(/failed earlier|promotion score/);
  }
});

test('replicas: lab up waits for one that can take over, and the commands agree about one that cannot', async () => {
  const message = 'no db-clone replica can take over from molly';
  const setScore = (score: number) => lab.sh('frederick', `attrd_updater --name master-db --update=${score}`);
  const readStatus = async () => (await run('lab status')).output;
  const startedAt = Date.now();
  await prepareResources(promotableDb());

  expect(await run('lab up --yes')).toMatchObject({ code: 1, output: expect.stringContaining(message) as string });

  expect(Date.now() - startedAt).toBeGreaterThan(60_000);
  expect(await readStatus()).toMatch(/cluster\.accept\nthe cluster is not healthy/);
  expect(await run('lab wait --within 3s')).toMatchObject({ code: 1 });

  const labFile = files['lab.yaml'] ?? '';
  lab.write({
    'lab.yaml': labFile.replace('cluster: {', '$& accept: { no-promotable-replica: it elects later },'),
  });
  expect(await lab.mustRun('up')).toContain(message);
  expect(await run('lab wait --within 30s')).toMatchObject({ code: 0 });
  lab.write({ 'lab.yaml': labFile });

  await setScore(-1);
  await expect.poll(readStatus, { timeout: 30_000 }).toContain('the cluster is not healthy');
  expect(await run('lab wait --within 8s')).toMatchObject({
    code: 1,
    output: expect.stringContaining(message) as string,
  });
  expect(await run('lab doctor')).toMatchObject({ code: 1, output: expect.stringContaining(message) as string });
  expect(await lab.mustRun('wait', 'db', '--promoted')).toBe('molly');

  await lab.mustRun('fault', 'standby', 'frederick');
  expect(await run('lab wait --within 1m')).toMatchObject({ code: 0 });
  await lab.mustRun('fault', 'end');
  await setScore(10);
  await lab.mustRun('wait', '--within', '1m');
  expect(await readStatus()).not.toContain(message);

  await lab.mustRun('fault', 'standby', 'molly');
  expect(await lab.mustRun('wait', 'db', '--promoted', '--not-on', 'molly', '--within', '1m')).toBe('frederick');
});
