import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { driversFor, guestSystem } from '../../../src/drivers/index.ts';
import { readLab } from '../../../src/drivers/read-lab.ts';
import { sayChange } from '../../../src/model/change.ts';
import { fetchFile } from '../../../src/steps/cloud-image.ts';
import { buildImage } from '../../../src/steps/system-image.ts';

const cloud = `image: {install: {cloud: /srv/cloud.qcow2, sha256: ${'a'.repeat(64)}}}`;

test.each([
  [
    'debian',
    'apt-get install --yes',
    'linux-image-amd64 rsync fence-virt corosync pacemaker ' +
      'pacemaker-cli-utils resource-agents dlm-controld gfs2-utils psmisc',
  ],
  [
    'red-hat-9',
    'dnf --assumeyes',
    'kernel-modules rsync fence-virt corosync pacemaker pacemaker-cli resource-agents dlm gfs2-utils psmisc',
  ],
  [
    'suse',
    'zypper --non-interactive install',
    'kernel-default rsync fence-agents corosync pacemaker pacemaker-cli resource-agents libdlm gfs2-utils psmisc',
  ],
])('a cloud image of %s gets the packages of the cluster', (system, installer, packages) => {
  const lab = readLab(`{guests: {molly: {}}, system: ${system}, ${cloud}}`, 'lab.yaml');
  const { system: image } = guestSystem(lab, lab.image);
  if (!image || 'source' in image) throw new Error('there is nothing to install');

  const changes = buildImage(image, { work: '/build', output: '/guests/default.img', bytes: 1024 });

  expect(changes.map(sayChange)).toContain(`install ${packages} in /build/root`);
  expect(JSON.stringify(changes)).toContain(installer);
});

test.each(['red-hat-9', 'suse'])(
  'SELinux is off in a cloud image of %s, because lab’s files have no labels',
  (system) => {
    const lab = readLab(`{guests: {molly: {}}, system: ${system}, ${cloud}}`, 'lab.yaml');

    const { system: image } = guestSystem(lab, lab.image);

    expect(image?.files).toContainEqual({ path: '/etc/selinux/config', mode: 0o644, text: 'SELINUX=disabled\n' });
  },
);

test('cloud-init gives a guest its address on the card with its MAC', () => {
  const lab = readLab(`{guests: {molly: {address: 192.168.77.20}}, ${cloud}}`, 'lab.yaml');
  const [molly] = lab.guests;
  if (!molly) throw new Error('the lab has no guest');

  const files = driversFor(lab).system.identity(lab, molly);

  const network = files.find(({ path }) => path === '/var/lib/cloud/seed/nocloud/network-config');
  expect(network).toMatchObject({ mode: 0o600 });
  const text = network && 'text' in network ? network.text : '';
  expect(JSON.parse(text.slice(text.indexOf('{')))).toMatchObject({
    config: [{ mac_address: molly.mac, subnets: [{ address: '192.168.77.20/24', gateway: '192.168.77.1' }] }],
  });
});

test(
  'the URL of an image that is nowhere fails with the server’s answer, and not later with a wrong sha256',
  { tags: 'system' },
  async () => {
    const server = createServer((_, response) => response.writeHead(404).end('not here')).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const from = `http://127.0.0.1:${(server.address() as AddressInfo).port}/cloud.qcow2`;
    const [download] = fetchFile({ from, sha256: 'a'.repeat(64) }, '/dev/null');
    if (download?.is !== 'command') throw new Error('the first change is no command');
    const [program, ...args] = download.argv;

    const ran = await execa(program, args, { reject: false, env: { no_proxy: '*' } });

    expect(ran).toMatchObject({ failed: true, stderr: expect.stringContaining('404') });
  },
);
