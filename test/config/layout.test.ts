import { expect, test } from 'vitest';
import { getLabLayout, listLayoutEdits } from '../../src/config/layout.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';

const toLayout = (yaml: string) => getLabLayout(parseLab(`hypervisor: container\n${yaml}`, 'lab.yaml'));
const listEditsTo = (yaml: string) => listLayoutEdits(toLayout('guests: [a, b]'), toLayout(yaml));

test.each([
  ['guests: [a, b, c]', ['add guests.c']],
  ['guests: [a]', ['remove guests.b']],
  ['guests: { a: {}, b: { address: 192.168.77.50 } }', ['set guests.b.address to 192.168.77.50']],
  ['guests: [a, b]\nnetwork: { subnet: 10.1.2.0/24 }', ['set network.subnet to 10.1.2.0/24']],
  ['guests: [a, b]\nfencing: { port: 1230 }', ['set fencing.port to 1230']],
  ['guests: [a, b]\nfencing: { device: ipmi }', ['set fencing.device to ipmi']],
  ['guests: [a, b]\nstorage: none', ['remove storage.directory']],
])('%j changes the layout', (yaml, edits) => {
  expect(listEditsTo(yaml)).toEqual(edits);
});

test.each([
  'guests: { a: { memory: 1G }, b: {} }',
  'guests: [a, b]\nsetup: { packages: [curl] }',
  'guests: [a, b]\ncluster: { resources: r.xml }',
])('%j keeps the layout, so snapshots can still be restored', (yaml) => {
  expect(listEditsTo(yaml)).toEqual([]);
});
