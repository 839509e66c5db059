import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import type { HostReader } from '../../src/model/host.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { ensureGuestDomainFile } from '../../recipes/4-guest-definitions.ts';
import { getPrimaryGuest, type Lab } from '../../src/config/lab.ts';
import { getBaseDomainFilePath } from '../../recipes/hosts/base-domain-file.ts';
import { decodeText } from '../../src/model/change.ts';
import { readExistingGuests } from '../../src/steps/domain-file.ts';
import { kvmLab } from '../simulator/kvm-world.ts';
import { createTestWorld, getWorldReaders, lab as xenLab } from '../simulator/world.ts';

test('a file on the host is not treated as a guest if its name is invalid in lab.yaml', async () => {
  const lab = parseLab('guests: {molly: {}}', 'lab.yaml');
  const line = `# This guest belongs to the lab ${lab.name}: node 2, 192.168.77.12, 00:16:3e:00:cf:ff.`;
  const names = ['molly.example.com', 'local', 'dom0', '-rf', 'x;reboot', 'deeper/frederick'];
  const stdout = names.map((name) => `${lab.firstHost.domainFiles}/${name}:${line}\n`).join('');
  const host = { read: async () => ({ code: 0, stdout }) } as unknown as HostReader;
  expect([...(await readExistingGuests(host, lab)).keys()]).toEqual(['molly.example.com']);
});

/** Plans the first guest's domain file on a host whose base domain file the user wrote. */
async function deriveGuest(lab: Lab, base: string | Buffer) {
  const { at, hosts } = await createTestWorld(lab);
  const guest = getPrimaryGuest(lab);
  const path = at('dom0', getBaseDomainFilePath(lab.firstHost, guest.image));
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, base);
  const changes = await ensureGuestDomainFile(lab, guest).plan(getWorldReaders(hosts, 'dom0'));
  return {
    text: changes.map((change) => (change.is === 'file' ? decodeText(change.after) : '')).join(''),
    notices: changes.flatMap((change) => (change.is === 'wait' && change.notice) || []),
  };
}

test.each([
  [xenLab, 'name = "Default"\nkernel = "/boot/vmlinuz"\nnew_state = "/srv/state"\n'],
  [kvmLab, "<domain><name>Default</name><devices><newdev path='/srv/state'/></devices></domain>"],
])('a path in an unknown setting of the base domain file is reported (%#)', async (lab, base) => {
  expect((await deriveGuest(lab, base)).notices).toEqual([expect.stringContaining('inherits the path /srv/state')]);
});

test('a base domain file may be in UTF-16 and have an XML declaration', async () => {
  const xml = '\uFEFF<?xml version="1.0" encoding="UTF-16"?>\n<domain><name>Default</name><devices/></domain>';

  const { text } = await deriveGuest(kvmLab, Buffer.from(xml, 'utf16le'));

  expect(text).toMatch(/^<!-- This guest .*\n<domain><name>molly</);
});

test.each(['', '# empty\n', 'PATH="/bin"\n'])('the base domain file %j is refused', async (base) => {
  await expect(deriveGuest(xenLab, base)).rejects.toThrow(/Default: (is empty|not a Xen domain config file)/);
});
