import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildRecipeChapters } from '../../../../recipes/index.ts';
import { listVirtualIps } from '../../../../src/drivers/clusters/pacemaker/resource-file/virtual-ips.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { createTempDirectory } from '../../../cli/process.ts';
import {
  colocationXml,
  orderXml,
  primitiveXml,
  resourceSetXml,
  virtualIpXml,
} from '../../../experiment/clusters/cib-fixture.ts';

/* lab.yaml and the resource file are compared before anything is built. */

const toXml = (resources: string, constraints = '') =>
  `<configuration><resources>${resources}</resources>\n<constraints>${constraints}</constraints></configuration>`;

function parseProject(guests: string, resources: string) {
  const directory = createTempDirectory();
  writeFileSync(join(directory, 'own'), resources);
  return parseLab(`guests: ${guests}\ncluster: { resources: own }`, join(directory, 'lab.yaml'));
}

describe.each([
  ['XML', toXml(virtualIpXml('vip', '192.168.77.13'))],
  ['crm syntax', 'primitive vip IPaddr2 \\\n  params cidr_netmask=24 ip="192.168.77.13"\n'],
  ['a pcs script', 'pcs resource create vip ocf:heartbeat:IPaddr2 ip=192.168.77.13 op monitor interval=5s\n'],
])('a virtual IP in %s', (_, resources) => {
  test('is not assigned to a guest', () => {
    const { guests } = parseProject('3', resources);

    expect(guests.map(({ address }) => address)).toEqual(['192.168.77.11', '192.168.77.12', '192.168.77.14']);
  });

  test('is rejected if lab.yaml gives it to a guest', () => {
    const lab = parseProject('{ a: {}, b: { address: 192.168.77.13 } }', resources);

    expect(() => buildRecipeChapters(lab)).toThrow(
      /^own:\d+:\d+: virtual IP 192.168.77.13 is also the address of guest b/,
    );
  });
});

test.each([
  [
    'another agent’s parameter',
    toXml(primitiveXml('vip', 'IPaddr2') + primitiveXml('block', 'portblock', { ip: '10.0.0.1' })),
  ],
  ['a comment', '# pcs resource create vip IPaddr2 ip=10.0.0.1\n'],
  ['the next command', 'pcs resource create vip IPaddr2 ip=$VIP\npcs stonith create bmc fence_ipmilan ip=10.0.0.1\n'],
])('an address in %s is not a virtual IP', (_, text) => {
  expect(listVirtualIps(text)).toEqual([]);
});

test.each([
  ['location', '<rsc_location id="l" rsc="wbe" node="node1" score="1"/>'],
  ['colocation', colocationXml('web', 'wbe')],
  ['order', orderXml('wbe', 'web')],
  ['set', `<rsc_order id="o">${resourceSetXml(['web', 'wbe'])}</rsc_order>`],
])('a %s constraint on an undefined resource is rejected before a new lab is built', (_, constraint) => {
  const lab = parseProject('2', toXml(primitiveXml('web'), constraint));

  expect(() => buildRecipeChapters(lab)).toThrow(/^own:3:\d+: this constraint refers to resource "wbe"/);
});

test('a constraint may name the resources that lab creates', () => {
  const lab = parseProject('2', toXml(primitiveXml('web'), orderXml('shared-storage-clone', 'web')));

  expect(() => buildRecipeChapters(lab)).not.toThrow();
});
