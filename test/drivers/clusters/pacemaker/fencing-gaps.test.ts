import { expect, test } from 'vitest';
import { parseCrmMon } from '../../../../src/drivers/clusters/pacemaker/crm-mon.ts';
import { readConfigDifferences } from '../../../../src/drivers/clusters/pacemaker/resource-file/differences.ts';
import { detectFencingGap } from '../../../../src/drivers/clusters/pacemaker/fencing/gaps.ts';
import { createFencingContext } from '../../../../src/drivers/clusters/pacemaker/fencing/steps.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { renderXmlElement as xml } from '../../../../src/formats/xml.ts';
import type { Argv, HostReader } from '../../../../src/model/host.ts';

const lab = parseLab('guests: [node1, node2]\nhypervisor: container', 'lab.yaml');

interface Device {
  readonly id: string;
  readonly hosts: string;
  /** The banned node, by constraint ID. */
  readonly bans?: Readonly<Record<string, string>>;
  readonly disabled?: 'itself' | 'by its parent';
}

/** Fakes a two-node cluster. Like Pacemaker's, its fencers omit disabled and banned devices. */
function fakeCluster(devices: readonly Device[]) {
  const bans = devices.flatMap(({ id: rsc, bans = {} }) =>
    Object.entries(bans).map(([id, node]) => ({ id, rsc, node })),
  );
  const primitives = devices.map(({ id, hosts, disabled }) =>
    xml('primitive', { id, class: 'stonith', type: 'fence_dummy' }, [
      xml('instance_attributes', {}, [
        xml('nvpair', { name: hosts.includes(':') ? 'pcmk_host_map' : 'pcmk_host_list', value: hosts }),
      ]),
      xml('meta_attributes', {}, disabled === 'itself' ? ['<nvpair name="target-role" value="Stopped"/>'] : []),
    ]),
  );
  const locations = bans.map((ban) => xml('rsc_location', { ...ban, score: '-INFINITY' }));
  const cib = xml('cib', {}, [
    xml('configuration', {}, [xml('resources', {}, primitives), xml('constraints', {}, locations)]),
  ]);
  const status = xml('pacemaker-result', {}, [
    '<nodes><node name="node1" online="true"/><node name="node2" online="true"/></nodes>',
    ...devices.map(({ id, disabled }) => {
      const role = disabled ? 'Stopped' : 'Started';
      return xml('resource', { id, resource_agent: 'stonith:x', role, target_role: role }, ['<node name="node1"/>']);
    }),
    xml(
      'bans',
      {},
      bans.map(({ rsc, node }) => xml('ban', { resource: rsc, node, weight: -1_000_000 })),
    ),
  ]);
  const on = (name: string) => {
    const usable = devices.filter(({ disabled, bans = {} }) => !disabled && !Object.values(bans).includes(name));
    const read = async (argv: Argv) => {
      const listed = usable.filter(({ hosts }) => hosts.split(/[ :;]/).includes(argv.at(-1) ?? ''));
      const stdout = { cibadmin: cib, crm_mon: status }[argv[0]] ?? listed.map(({ id }) => id).join('\n');
      return { argv, code: 0, stdout, stderr: '' };
    };
    return { name, read } as Partial<HostReader> as HostReader;
  };
  return { on, host: on('node1'), state: parseCrmMon(status) };
}

const readGaps = async (...devices: readonly Device[]) =>
  (await readConfigDifferences(fakeCluster(devices), lab, [])).fencingGaps;

const first: Device = { id: 'ipmi-node1', hosts: 'node1', bans: { ban1: 'node1' } };
const second: Device = { id: 'ipmi-node2', hosts: 'node2', bans: { ban2: 'node2' } };

test('devices that are banned from their own targets leave no gap', async () => {
  expect(await readGaps(first, second)).toEqual([]);
});

test.each<[string, Partial<Device>]>([
  ['remove target-role=Stopped from ipmi-node2', { disabled: 'itself' }],
  ['set target-role=Started in ipmi-node2', { disabled: 'by its parent' }],
  ['replace node1 with node2 in the host list of ipmi-node2', { hosts: 'node1' }],
  ['replace nod2 with node2 in the host list of bmc', { id: 'bmc', hosts: 'nod2', bans: {} }],
  ['replace NODE2.example with node2 in the host list of bmc', { id: 'bmc', hosts: 'NODE2.example', bans: {} }],
  ['replace old-name with node2 in the host list of bmc', { id: 'bmc', hosts: 'old-name' }],
  ['set node=node2 in ban2', { bans: { ban2: 'node1' } }],
  ['set score=0 in extra', { bans: { ban2: 'node2', extra: 'node1' } }],
  ['set score=0 in extra', { id: 'pdu', hosts: 'node1 node2', bans: { extra: 'node1' } }],
  ['remove the constraint cli-ban-x', { bans: { ban2: 'node2', 'cli-ban-x': 'node1' } }],
  ['add a fence device for node2', { id: 'bmc', hosts: 'node3', bans: {} }],
  ['add a fence device for node2', { id: 'pdu-node1', hosts: '', bans: { ban2: 'node1' } }],
])('the other node’s device is not blamed: %s', async (fix, overrides) => {
  expect(await readGaps(first, { ...second, ...overrides })).toEqual([
    { node: 'node2', message: expect.not.stringContaining(first.id) as string, fix },
  ]);
});

test('each node gets its own cause, including a forgotten device', async () => {
  expect(await readGaps({ ...first, disabled: 'itself' })).toMatchObject([
    { node: 'node1', message: 'ipmi-node1 is disabled, so the cluster cannot fence node1' },
    { node: 'node2', message: 'the cluster has no device that can fence node2' },
  ]);
});

test('swapped host lists are corrected without touching the bans', async () => {
  expect(await readGaps({ ...first, hosts: 'node2' }, { ...second, hosts: 'node1' })).toMatchObject([
    { fix: 'replace node2 with node1 in the host list of ipmi-node1' },
    { fix: 'replace node1 with node2 in the host list of ipmi-node2' },
  ]);
});

test.each<[string, Device]>([
  [`cibadmin --modify --xml-text '<rsc_location id="ban2" node="node2"/>'`, { ...second, bans: { ban2: 'node1' } }],
  [
    "crm_resource --resource pdu --set-parameter pcmk_host_map --parameter-value 'node1:1,2;node2:3,4'",
    { id: 'pdu', hosts: 'node1:1,2;ndoe2:3,4' },
  ],
])('lab up and lab doctor suggest %s', async (command, device) => {
  const cluster = fakeCluster([first, device]);

  const gap = await detectFencingGap(createFencingContext(cluster, lab, [], cluster.state));

  expect(gap).toMatchObject({ node: 'node2', cause: { fix: { command } } });
});
