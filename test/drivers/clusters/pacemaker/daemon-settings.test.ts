import { expect, test } from 'vitest';
import { filterLabToNodes } from '../../../../src/config/nodes.ts';
import { planCibUpdate } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import {
  ensureFenceDevicesUpdatedInCibFiles,
  ensureFenceDevicesUpdatedInCluster,
  planFenceDeviceUpdate,
} from '../../../../src/drivers/clusters/pacemaker/cluster/daemon-settings.ts';
import { renderFencingCibConfig } from '../../../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import { listOverwrittenFenceEdits } from '../../../../src/drivers/clusters/pacemaker/fencing/checksum.ts';
import { getDrivers } from '../../../../src/drivers/index.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { type Change, decodeText } from '../../../../src/model/change.ts';
import type { HostReaders } from '../../../../src/model/step.ts';

function buildLab(yaml: string) {
  const lab = filterLabToNodes(parseLab(`host: sandbox\nhypervisor: container\n${yaml}`, 'lab.yaml'));
  return [lab, getDrivers(lab).fencing.agents(lab)] as const;
}

const getWrittenCib = ([first]: readonly Change[]) => (first?.is === 'file' ? decodeText(first.after) : undefined);
const buildCib = (yaml: string) =>
  getWrittenCib(planCibUpdate('fencing', renderFencingCibConfig(...buildLab(yaml)))) ?? '';
const update = (cib: string, yaml: string) => getWrittenCib(planFenceDeviceUpdate(...buildLab(yaml), cib));

const twoGuests = 'guests: [a, b]';
const newAddress = 'fencing: { address: 225.0.0.13 }';

test.each([
  [newAddress, 'name="multicast_address" value="225.0.0.13"'],
  ['fencing: { port: 1230 }', 'name="ipport" value="1230"'],
  ['fencing: { key: /etc/cluster/new.key }', 'name="key_file" value="/etc/cluster/new.key"'],
])('%s updates every device', (setting, nvpair) => {
  expect(update(buildCib(twoGuests), `${twoGuests}\n${setting}`)?.split(nvpair)).toHaveLength(3);
});

test.each([
  ['nothing has changed', twoGuests, twoGuests],
  ['a guest is added', twoGuests, 'guests: [a, b, c]'],
  ['another device replaces fence_xvm', twoGuests, `${twoGuests}\nfencing: { device: ipmi }`],
  ['fence_xvm replaces another device', `${twoGuests}\nfencing: { device: ipmi }`, twoGuests],
])('there is no early update if %s', (_, before, after) => {
  expect(update(buildCib(before), after)).toBeUndefined();
});

test("a new guest's device is added later, and the early update is not mistaken for a manual edit", () => {
  const yaml = `guests: [a, b, c]\n${newAddress}`;

  const updated = update(buildCib(twoGuests), yaml) ?? '';

  expect(updated).toContain('225.0.0.13');
  expect(updated).not.toContain('fence-c');
  expect(listOverwrittenFenceEdits(updated, renderFencingCibConfig(...buildLab('guests: [a, b, c]')))).toEqual([]);
});

test('a manually edited device is left to the step that asks for approval', () => {
  const edited = buildCib(twoGuests).replace('value="a:2s"', 'value="a:9s"');

  expect(update(edited, `${twoGuests}\n${newAddress}`)).toBeUndefined();
});

/** Creates readers for guests that have these CIB files and are not running Pacemaker. */
function createStoppedGuests(files: Readonly<Record<string, string | undefined>>): HostReaders {
  const on = (name: string) => ({
    name,
    readFile: async () => (files[name] === undefined ? undefined : Buffer.from(files[name])),
    read: async () => ({ code: 102, stdout: '', stderr: 'crm_mon: Connection to cluster failed' }),
  });
  return { on } as unknown as HostReaders;
}

test('a stopped cluster is updated on the nodes whose CIB file is intact', async () => {
  const guests = 'guests: [a, b, c]';
  const cib = buildCib(guests);
  const step = ensureFenceDevicesUpdatedInCibFiles(...buildLab(`${guests}\n${newAddress}`));

  const changes = await step.plan(createStoppedGuests({ a: cib.slice(0, 900), b: cib, c: undefined }));

  expect(changes).toMatchObject([
    { is: 'file', on: 'b' },
    { is: 'command', on: 'b' },
  ]);
});

test('the guests are not queried unless a fence daemon is about to be reconfigured', async () => {
  const step = ensureFenceDevicesUpdatedInCluster(...buildLab(`${twoGuests}\n${newAddress}`), []);

  expect(await step.plan({} as HostReaders)).toEqual([]);
});
