import { expect, test } from 'vitest';
import { renderXmlElement } from '../../../../src/formats/xml.ts';
import { scopeLabToHost } from '../../../../src/config/lab.ts';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import type { Argv, Host } from '../../../../src/model/host.ts';
import { clusterRunningCheck } from '../../../../src/drivers/clusters/checks.ts';
import { renderFencingCibConfig } from '../../../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { clusterChapter } from '../../../../recipes/pacemaker/9-cluster.ts';

const lab = filterLabToNodes(
  parseLab(
    'guests: {molly: {}, frederick: {}}\nhypervisor: kvm\nfencing: {device: [ipmi, pdu]}\nstorage: none',
    'lab.yaml',
  ),
);
const { cluster, fencing } = getDrivers(lab);
const agents = fencing.agents(lab);
const desired = `<cib>${renderFencingCibConfig(lab, agents)}</cib>`;
const ids = ['fence-molly', 'fence-frederick', 'fence-molly_2', 'fence-frederick_2'];

/** Fakes a node with the given CIB and running fencing resources. */
function fakeGuest({ cib = desired, running = ids, standby = false, options = '' }): Host {
  const resources = ids.map((id) => {
    const state = running.includes(id) ? { role: 'Started' } : { role: 'Stopped' };
    return renderXmlElement('resource', { id, resource_agent: 'stonith:fence_pdu', ...state, managed: 'true' }, [
      renderXmlElement('node', { name: 'molly' }),
    ]);
  });
  const nodes = `<node name="molly" online="true" standby="${standby}"/><node name="frederick" online="true"/>`;
  const sections = `<nodes>${nodes}</nodes><resources>${resources.join('')}</resources>`;
  const statusXml = `<pacemaker-result><summary><cluster_options ${options}/></summary>${sections}</pacemaker-result>`;
  const outputs: Readonly<Record<string, string>> = { cibadmin: cib, crm_mon: statusXml };
  const listDevices = (node = '') => ids.filter((id) => id.startsWith(`fence-${node}`)).join('\n');
  const getOutput = (argv: Argv) => (argv.includes('stonith_admin') ? listDevices(argv.at(-1)) : outputs[argv[0]]);
  const read = async (argv: Argv) => ({ argv, code: 0, stdout: getOutput(argv) ?? '', stderr: '' });
  return { read } as Partial<Host> as Host;
}

/** Returns the `lab doctor` finding for one layer. */
const checkLayer = (layer: string, guest: Host) =>
  cluster
    .checks(scopeLabToHost(lab, lab.firstHost.name), agents)
    .find((check) => check.layer === layer)
    ?.run({ host: guest, on: () => guest });

/** Plans the `lab up` step that waits for the fencing resources. */
async function planWaits(guest: Host) {
  const step = clusterChapter([], lab).steps.find(({ id }) => id === '9.fencing-started');
  if (!step || !('plan' in step)) throw new Error('no such step');
  return step.plan({ host: guest, on: () => guest });
}

test('lab up and lab doctor report every stopped fence device, including a guest’s second one', async () => {
  expect(await planWaits(fakeGuest({}))).toEqual([]);
  expect(await checkLayer('fencing resources', fakeGuest({}))).toMatchObject({ state: 'ok' });
  const guest = fakeGuest({ running: ids.filter((id) => id !== 'fence-molly_2') });
  expect(await planWaits(guest)).toMatchObject([{ problem: 'not started: fence-molly_2' }]);
  const message = 'fence-molly_2 is not running';
  expect(await checkLayer('fencing resources', guest)).toMatchObject({
    cause: { name: 'fencing-resource-stopped', message },
  });
});

test('a fencing resource that no node may run is not an error', async () => {
  const guest = fakeGuest({ standby: true, running: ['fence-molly', 'fence-molly_2'] });
  expect(await planWaits(guest)).toEqual([]);
  expect(await checkLayer('fencing resources', guest)).toMatchObject({ state: 'ok' });
});

test.each([
  [
    'stonith-timeout is missing',
    /<nvpair id="[^"]*stonith-timeout"[^>]*>/,
    '',
    'timeout-too-short',
    /stonith-timeout is 60 s/,
  ],
  [
    'the fallback devices have equal delays',
    /(molly_2-[^"]*delay_base" [^>]*value=)"molly:\d+s"/,
    '$1"molly:0s"',
    'no-delay',
    /both nodes have the same fencing delay/,
  ],
])('lab doctor detects that %s', async (_, from, to, name, expectedText) => {
  const cib = desired.replace(from, to);
  expect(cib).not.toBe(desired);
  const finding = await checkLayer('delays and timeouts', fakeGuest({ cib }));
  expect(finding).toMatchObject({ cause: { name, message: expect.stringMatching(expectedText) } });
});

test('lab doctor reports a manually added external fence device', async () => {
  const cib = desired.replace('</resources>', '<primitive id="cloud" class="stonith" type="fence_aws"/>$&');
  expect(await checkLayer('fencing resources', fakeGuest({ cib }))).toMatchObject({
    cause: { name: 'device-outside', message: expect.stringContaining('cloud (fence_aws)') },
  });
});

test('lab doctor detects a device that targets the wrong BMC in a manually configured cluster', async () => {
  const manualLab = { ...lab, cluster: { ...lab.cluster, stack: 'none' as const } };
  const checks = getDrivers(manualLab).cluster.checks(scopeLabToHost(manualLab, lab.firstHost.name), agents);
  const checkFencingResources = (host: Host) =>
    checks.find(({ layer }) => layer === 'fencing resources')?.run({ host, on: () => host });
  const [mollyBmc, frederickBmc] = lab.guests.map((guest) => `"${String(agents[0].options(lab, guest).ip)}"`);
  const cib = desired.replace(mollyBmc ?? '', frederickBmc ?? '');

  expect(await checkFencingResources(fakeGuest({}))).toMatchObject({ state: 'ok' });
  expect(await checkFencingResources(fakeGuest({ cib }))).toMatchObject({ cause: { name: 'fencing-wrong-target' } });
});

test('a remote node does not mask a missing guest', async () => {
  const view = async () => ({ quorate: true, online: ['molly', 'remote1'], fencing: {} });
  const host = fakeGuest({});

  const finding = await clusterRunningCheck(scopeLabToHost(lab, lab.firstHost.name), view).run({
    host,
    on: () => host,
  });

  expect(finding).toMatchObject({ cause: { name: 'node-missing' } });
});

test.each([
  ['2.1.5', 'stonith'],
  ['3.0.3', 'fencing'],
])('on Pacemaker %s, lab doctor’s fixes set the %s- names, which are in effect', async (release, prefix) => {
  const manual = Object.entries({ 'dc-version': release, 'fencing-enabled': 'no', 'fencing-timeout': '1s' }).map(
    ([name, value]) => renderXmlElement('nvpair', { id: name, name, value }),
  );
  const cib = desired
    .replace(/(?<=name="stonith-timeout" value=")\w+/, '2s')
    .replace('</cluster_property_set>', `${manual.join('')}$&`);
  const guest = fakeGuest({ cib, options: 'stonith-enabled="false"' });
  expect(await checkLayer('fencing resources', guest)).toMatchObject({
    cause: { fix: { command: `crm_attribute --name ${prefix}-enabled --update true` } },
  });
  expect(await checkLayer('delays and timeouts', guest)).toMatchObject({
    cause: { fix: { command: expect.stringContaining(`crm_attribute --name ${prefix}-timeout --update`) } },
  });
});
