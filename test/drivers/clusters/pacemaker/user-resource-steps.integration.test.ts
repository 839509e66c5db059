import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { buildRecipeChapters } from '../../../../recipes/index.ts';
import { buildClusterChapters } from '../../../../recipes/pacemaker/index.ts';
import { selectRestartChapters } from '../../../../recipes/runs/parts.ts';
import { listChapterSteps } from '../../../../src/model/step.ts';
import { toChangeRecord, formatChange } from '../../../../src/formats/change-output.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { describeChange } from '../../../../src/model/change.ts';
import type { Argv, Host } from '../../../../src/model/host.ts';
import { createTempDirectory } from '../../../cli/process.ts';
import { runTestChapters } from '../../../simulator/run-chapters.ts';
import { lab, createRunningLab, openWorld } from '../../../simulator/world.ts';
import { redactSecrets } from '../../../../src/model/redact.ts';

const renderVirtualIp = (ip: string) =>
  `<configuration><resources><!-- a comment --><primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
<instance_attributes id="address-parameters"><nvpair id="address-ip" name="ip" value="${ip}"/></instance_attributes>
</primitive></resources></configuration>`;

/** Runs `lab up` with `xml` as the `cluster.resources` file and returns the number of changes. */
async function up(directory: string, xml: string): Promise<number> {
  const resources = { path: '/own.xml', name: 'own.xml', text: () => xml, mode: () => 0o644 };
  const { summary, failed } = await openWorld(directory, 40, { ...lab, resources }).up();
  expect(failed).toEqual([]);
  return summary.changed;
}

test('lab up adds user resources, updates them with the file and keeps unmanaged ones', async () => {
  const { directory, sh } = await createRunningLab();
  const resourcesXml = '<resources><primitive id="others" class="ocf" provider="heartbeat" type="Dummy"/></resources>';
  await sh('molly', 'cibadmin --modify --allow-create -o resources --xml-pipe', resourcesXml);
  expect(await up(directory, renderVirtualIp('192.168.77.100'))).toBeGreaterThan(0);
  expect(await up(directory, renderVirtualIp('192.168.77.100'))).toBe(0);
  expect(await up(directory, renderVirtualIp('192.168.77.101'))).toBeGreaterThan(0);
  const { stdout } = await sh('frederick', 'cibadmin -Q');
  expect(stdout).toContain('id="address-ip" name="ip" value="192.168.77.101"');
  expect(stdout).toContain('id="others"');
});

test('restarting a cluster, as a restore does, does not apply an edited file', async () => {
  const { directory, hosts, sh } = await createRunningLab();
  await up(directory, renderVirtualIp('192.168.77.100'));
  await sh('frederick', 'systemctl stop pacemaker');
  const read = () => renderVirtualIp('192.168.77.101');
  const edited = { ...lab, resources: { path: '/own.xml', name: 'own.xml', text: read, mode: () => 0o644 } };

  const { failed } = await runTestChapters(hosts, selectRestartChapters(buildRecipeChapters(edited)));

  expect(failed).toEqual([]);
  expect((await sh('frederick', 'cibadmin -Q')).stdout).toContain('name="ip" value="192.168.77.100"');
});

test('a resource stopped by its configuration is not a failure, and every lab up explains why', async () => {
  const { directory, hosts } = await createRunningLab();
  const ban = (node: string) => `<rsc_location id="not-${node}" rsc="address" node="${node}" score="-INFINITY"/>`;
  const constraints = `<constraints>${ban('molly')}${ban('frederick')}</constraints>`;
  const xml = renderVirtualIp('192.168.77.100')
    .replace('</primitive>', '<operations><op id="m" name="monitor" interval="9s"/></operations></primitive>')
    .replace('</configuration>', `${constraints}</configuration>`);
  await up(directory, xml);
  const resources = { path: '/own.xml', name: 'own.xml', text: () => xml, mode: () => 0o644 };
  const { steps, failed } = await runTestChapters(hosts, buildRecipeChapters({ ...lab, resources }));
  expect(failed).toEqual([]);
  expect(steps.find(({ id }) => id === '11.cluster')).toMatchObject({
    verdict: 'met',
    changes: [
      {
        notice: expect.stringMatching(
          /^address is stopped as configured \(see <rsc_location id="not-molly"[^>]*>, <rsc_location [^>]*>\)$/,
        ),
      },
    ],
  });
});

/** Plans the wait for the user resource `address` in a cluster that also has the unmanaged resource `others`. */
async function planWaits(resources: string, failures = '', state = 'S_IDLE') {
  const read = () => renderVirtualIp('192.168.77.100');
  const desired = {
    ...filterLabToNodes(lab),
    resources: { path: '/own.xml', name: 'own.xml', text: read, mode: () => 0o644 },
  };
  const started = listChapterSteps(buildClusterChapters([], desired)).find(({ id }) => id === 'resources.started');
  const resourcesXml = '<resources><primitive id="others"/><primitive id="address"/></resources>';
  const record =
    '<cluster_property_set id="set"><nvpair id="applied" name="lab-resources" value="address"/></cluster_property_set>';
  const nodes = '<node name="molly" online="true"/><node name="frederick" online="true"/>';
  const outputs: Readonly<Record<string, string>> = {
    crmadmin: `Controller on molly in state ${state}: ok`,
    cibadmin: `<cib><configuration><crm_config>${record}</crm_config>${resourcesXml}</configuration></cib>`,
    crm_mon:
      `<pacemaker-result><nodes>${nodes}</nodes><resources>${resources}</resources>` +
      `<failures>${failures}</failures></pacemaker-result>`,
  };
  const host = {
    name: 'molly',
    read: async (argv: Argv) => ({ argv, code: 0, stdout: outputs[argv[0]] ?? '', stderr: '' }),
  } as Partial<Host> as Host;
  if (!started || !('plan' in started)) throw new Error('no such step');
  return (await started.plan({ host, on: () => host })).map(describeChange);
}

test.each(['Starting', 'Stopped'])('lab up waits for a resource that is %s while the cluster is busy', async (role) => {
  const resource = `<resource id="address" role="${role}" managed="true"/>`;
  expect(await planWaits(resource, '', 'S_TRANSITION_ENGINE')).toEqual([
    'wait: the cluster is still starting or stopping resources',
  ]);
});

test('lab up clears failures only for the resources in the file', async () => {
  const stopped = (id: string) => `<resource id="${id}" role="Stopped" managed="true"/>`;
  const failure = (id: string) => `<failure op_key="${id}_start_0" node="molly" exitreason="no disk"/>`;
  const both = [stopped('address') + stopped('others'), failure('address') + failure('others')] as const;
  expect(await planWaits(...both)).toEqual([
    'crm_resource --cleanup --resource address',
    'wait for the cluster to settle',
    expect.stringContaining('address_start_0 on molly: no disk'),
  ]);
  expect(await planWaits(stopped('others'), failure('others'))).toEqual([]);
});

test.each([
  ['fence-molly-spare', 'fence_xvm'],
  ['fence-molly_delayed', 'fence_xvm'],
  ['fence-remote1', 'fence_xvm'],
  ['fence-production', 'fence_dummy'],
])('the fence device %s belongs to the user despite its lab-style prefix', async (id, type) => {
  const { directory, sh } = await createRunningLab();
  const device = `<primitive id="${id}" class="stonith" type="${type}"/>`;
  const xml = `<configuration><resources>${device}</resources></configuration>`;
  await up(directory, xml);
  expect(await up(directory, xml)).toBe(0);
  expect((await sh('molly', 'cibadmin -Q')).stdout).toContain(device);
});

test('a property in the file overrides lab’s value', async () => {
  const { directory, sh } = await createRunningLab();
  const pair = '<nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="stop"/>';
  const xml =
    `<configuration><crm_config><cluster_property_set id="cib-bootstrap-options">${pair}</cluster_property_set>` +
    '</crm_config></configuration>';
  expect(await up(directory, xml)).toBeGreaterThan(0);
  expect(await up(directory, xml)).toBe(0);
  expect((await sh('molly', 'cibadmin -Q')).stdout).toContain(pair);
});

test.each([
  ['a missing file', undefined, /lab\.yaml:2:22: cluster\.resources: .*own\.xml does not exist$/],
  ['malformed XML', '<configuration>\n  <resources>\n</configuration>', /own\.xml:3:\d+: malformed XML/],
  [
    'the wrong root element',
    '\n<resources/>',
    /own\.xml:2:1: the root element must be <configuration> or <cib>, not <resources>/,
  ],
  ['an empty CIB', '\n<cib/>', /own\.xml:2:1: the <cib> element has no <configuration> section/],
])('rejects %s and reports its location', (_, xml, message) => {
  const directory = createTempDirectory();
  if (xml !== undefined) writeFileSync(join(directory, 'own.xml'), xml);
  const desired = parseLab('guests: {molly: }\ncluster: {resources: own.xml}', join(directory, 'lab.yaml'));
  expect(() => buildRecipeChapters(desired)).toThrow(message);
});

test('passwords in user resources never appear in a plan, regardless of file permissions', async () => {
  const { hosts } = await createRunningLab();
  const pairs = '<nvpair value="hunter2" id="p" name="passwd"/><nvpair id="u" name="login" value="ada"/>';
  const xml = renderVirtualIp('192.168.77.100').replace('</instance_attributes>', `${pairs}</instance_attributes>`);
  const renderPlan = async (mode: number) => {
    const resources = { path: '/own.xml', name: 'own.xml', text: () => xml, mode: () => mode };
    const { steps } = await runTestChapters(hosts, buildRecipeChapters({ ...lab, resources }), { dry: true });
    const changes = steps.flatMap((step) => step.changes);
    // As on stdout.
    return redactSecrets(
      [...changes.map(formatChange), ...changes.map((change) => JSON.stringify(toChangeRecord(change)))].join('\n'),
    );
  };
  const worldReadablePlan = await renderPlan(0o644);
  expect(worldReadablePlan).toContain('name="login" value="ada"');
  expect(worldReadablePlan).not.toContain('hunter2');
  expect(await renderPlan(0o600)).not.toMatch(/hunter2|ada/);
});

test('other cluster stacks do not support user resources', () => {
  expect(() => parseLab('guests: {molly: }\ncluster: {stack: none, resources: own.xml}', 'lab.yaml')).toThrow(
    /lab\.yaml:2:24: cluster\.resources: can be set only if cluster\.stack is "pacemaker"/,
  );
});

test('rejects a file that disables the fencing required by the shared disk, and reports the location', () => {
  const fencingDisabled = '<nvpair id="x" name="stonith-enabled" value="off"/>';
  const set = `<cluster_property_set id="s">\n${fencingDisabled}</cluster_property_set>`;
  const read = () => `<configuration><crm_config>${set}</crm_config></configuration>`;
  const desired = {
    ...filterLabToNodes(lab),
    resources: { path: '/own.xml', name: 'own.xml', text: read, mode: () => 0o644 },
  };
  expect(() => buildRecipeChapters(desired)).toThrow(
    /^own\.xml:2:1: fencing cannot be disabled .*\n {2}remove this line, or set storage to "none"/,
  );
  const { storage: _, ...withoutStorage } = desired;
  expect(() => buildRecipeChapters(withoutStorage)).not.toThrow();
});

test.each([
  [
    'dlm',
    '<group id="locking"><primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/></group>',
    /set storage to "none"/,
  ],
  [
    'dlm-clone',
    '<clone id="dlm-clone"><primitive id="o2cb" class="ocf" provider="ocfs2" type="o2cb"/></clone>',
    /set storage to "none"/,
  ],
  [
    'shared-storage',
    '<primitive id="shared-storage" class="ocf" provider="heartbeat" type="LVM"/>',
    /set storage to "none"/,
  ],
])('rejects %s because lab creates it, and reports its location', (id, resource, hint) => {
  const read = () => `<configuration><resources>\n${resource}</resources></configuration>`;
  const desired = {
    ...filterLabToNodes(lab),
    resources: { path: '/own.xml', name: 'own.xml', text: read, mode: () => 0o644 },
  };
  expect(() => buildRecipeChapters(desired)).toThrow(
    new RegExp(`^own\\.xml:2:\\d+: ID "${id}" is reserved for configuration that lab generates\n.*${hint.source}`),
  );
});

const property = (set: string, id: string, name: string, value: string) =>
  `<configuration><crm_config><cluster_property_set id="${set}"><nvpair id="${id}" name="${name}" value="${value}"/>` +
  '</cluster_property_set></crm_config></configuration>';

test.each([
  ['cib-bootstrap-options', 'no-quorum-policy', 'stop', 'freeze'],
  ['set01', 'no-quorum-policy', 'stop', 'freeze'],
  ['set01', 'stonith-timeout', '777s', expect.stringMatching(/^(?!777)/)],
])(
  'in the set %s, %s applies under any id and reverts when removed from the file',
  async (set, name, value, defaultValue) => {
    const { directory, sh } = await createRunningLab();
    const readValues = async () =>
      (await sh('molly', 'cibadmin -Q')).stdout.match(new RegExp(`(?<=name="${name}" value=")\\w+`, 'g'));
    const xml = property(set, 'option-1', name, value);
    await up(directory, xml);
    expect(await up(directory, xml)).toBe(0);
    expect(await readValues()).toEqual([value]);
    await up(directory, '');
    expect(await readValues()).toEqual([defaultValue]);
  },
);
