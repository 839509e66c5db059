import { expect, test } from 'vitest';
import type { Lab } from '../../../../src/config/lab.ts';
import { initialCibFile, planCibUpdate } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import { listUnappliedParts } from '../../../../src/drivers/clusters/pacemaker/diagnosis/problems.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { decodeText } from '../../../../src/model/change.ts';

const withDisk = parseLab('hypervisor: kvm', 'lab.yaml');
const withFile: Lab = {
  ...withDisk,
  resources: { name: 'web.xml', path: '/web.xml', mode: () => 0o644, text: () => '' },
};

/** Returns a new cluster's CIB after lab has applied these parts. Each is empty, as a resource file may be. */
function buildCib(parts: readonly string[]): string {
  let cib = initialCibFile.text;
  for (const part of parts) {
    const [write] = planCibUpdate(part, '<configuration/>', cib);
    if (write?.is === 'file') cib = decodeText(write.after);
  }
  return cib;
}

const listMessages = (lab: Lab, parts: readonly string[]) =>
  listUnappliedParts(lab, buildCib(parts)).map(({ message }) => message);

test.for<[string[], string[]]>([
  [['fencing'], ['the shared disk has not been set up', 'web.xml has not been applied']],
  [['fencing', 'storage'], ['web.xml has not been applied']],
  [['fencing', 'storage', 'resources'], []],
])('a cluster that has received %j lacks %j', ([parts, messages]) => {
  expect(listMessages(withFile, parts)).toEqual(messages);
});

test('a cluster does not lack what lab.yaml does not ask for', () => {
  expect(listMessages(parseLab('storage: none', 'lab.yaml'), ['fencing'])).toEqual([]);
});

test('a cluster that the user has built lacks nothing', () => {
  expect(listMessages(withFile, [])).toEqual([]);
});
