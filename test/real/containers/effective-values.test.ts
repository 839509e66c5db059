import { afterAll, beforeAll, expect, test } from 'vitest';
import { CheckedLab } from './checked-lab.ts';
import { buildPacemakerLab, primitive, renderNvpairs } from './configurations.ts';

/* Configurations whose meaning depends on templates, defaults, rules and patterns, on a running cluster. */

const lab = new CheckedLab('effective', '');

const template = `<template id="units" class="systemd" type="web">
  <operations><op id="units-monitor" name="monitor" interval="1s"/></operations></template>`;
const onMolly = `<instance_attributes id="on-molly" score="2">
  <rule id="is-molly" score="INFINITY"><expression id="name" attribute="#uname" operation="eq" value="molly"/></rule>
  <nvpair id="molly-state" name="state" value="/run/job-of-molly"/></instance_attributes>`;
const resources =
  template +
  primitive('web', 'template="units"', { monitor: 'interval="20s"', meta: 'target-role=Started' }) +
  primitive('job', 'class="ocf" provider="heartbeat" type="Dummy"', { parameters: 'state=/run/job', more: onMolly });
const defaults = `<rsc_defaults><meta_attributes id="for-addresses">
  <rule id="is-address" score="INFINITY"><rsc_expression id="agent" type="IPaddr2"/></rule>
  <nvpair id="address-threshold" name="migration-threshold" value="1"/></meta_attributes></rsc_defaults>`;

function writeLab(properties = '') {
  const files = buildPacemakerLab({ resources, properties });
  const xml = (files['resources.xml'] ?? '').replace('</configuration>', `${defaults}$&`);
  lab.write({ ...files, 'resources.xml': xml });
}

function upWithProperty(name: string, value: string) {
  writeLab(`${name}=${value}`);
  return lab.run('up', '--yes');
}

beforeAll(async () => {
  writeLab();
  await lab.mustRun('up');
});
afterAll(() => lab.mustRun('destroy', '--yes'));

test('a unit from a template is killed, and restarts in place when its own monitor notices', async () => {
  const { exitCode, all, results, findings } = await lab.check('web', '--only', 'crash', '--jobs', '1');

  expect(findings, all).toEqual([]);
  expect(results).toMatchObject([{ scenario: 'crash', verdict: 'passed' }]);
  expect(exitCode).toBe(0);
});

test('an agent whose parameters come from a rule is probed and tested', async () => {
  const { exitCode, all, results, findings } = await lab.check('job', '--only', 'standby,start-stop');

  expect(findings, all).toEqual([]);
  expect(results.map(({ scenario }) => scenario)).toEqual(expect.arrayContaining(['standby', 'start-stop']));
  expect(exitCode).toBe(0);
});

test('a property that Pacemaker would ignore is refused as invalid input', async () => {
  const { exitCode, all } = await upWithProperty('fence-remote-without-quorum', 'true');

  expect(all).toMatch(/resources\.xml:\d+: the guests' Pacemaker \S+ ignores fence-remote-without-quorum/);
  expect(exitCode, all).toBe(2);
});

test('if the file disables fencing, the hints name it, and following them enables fencing', async () => {
  const fix = 'apply resources.xml once it sets fencing-enabled to true';

  expect((await upWithProperty('fencing-enabled', 'false')).all).toContain(fix);
  expect((await lab.run('doctor')).all).toContain(fix);

  await upWithProperty('fencing-enabled', 'true');
  await lab.mustRun('doctor');
});

test('a resource that overrides a default target-role, and waits for an attribute, is not healthy', async () => {
  const needsNetwork = `<rsc_location id="needs-network" rsc-pattern="^w[[:alpha:]]b"><rule id="down" score="-INFINITY">
    <expression id="no-ping" attribute="pingd" operation="not_defined"/></rule></rsc_location>`;
  const create = (scope: string, xml: string) => `cibadmin --create --scope ${scope} --xml-text '${xml}'`;
  const stopByDefault = create('rsc_defaults', renderNvpairs('meta_attributes', 'for-all', 'target-role=Stopped'));
  await lab.sh('molly', `${stopByDefault} && ${create('constraints', needsNetwork)} && crm_resource --wait`);

  const { healthy, problems, warnings } = JSON.parse(await lab.mustRun('status', '--json')) as Record<string, unknown>;

  expect(healthy).toBe(false);
  expect(JSON.stringify(problems)).toMatch(/web is not running on any guest .*needs-network/);
  expect(JSON.stringify(warnings)).toContain('job is stopped as configured (see job has target-role=Stopped)');
});
