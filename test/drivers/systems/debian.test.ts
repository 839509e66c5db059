import { expect, test } from 'vitest';
import { getDrivers, getGuestImageSpec } from '../../../src/drivers/index.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import type { CommandChange } from '../../../src/model/change.ts';
import { planDebianBootstrap } from '../../../src/steps/images/debian-image.ts';
import { formatHints } from '../../../src/model/hint.ts';

test('a Debian guest’s address is bound to its NIC by MAC address', () => {
  const lab = parseLab('guests: {molly: {address: 192.168.77.20}}', 'lab.yaml');
  const [molly] = lab.guests;
  if (!molly) throw new Error('the lab has no guest');

  const files = getDrivers(lab).system.identity(lab, molly);

  const text = expect.stringMatching(`MACAddress=${molly.mac}\n\n\\[Network\\]\nAddress=192.168.77.20/24\n`) as string;
  expect(files).toContainEqual(expect.objectContaining({ path: '/etc/systemd/network/10-cluster-lab.network', text }));
});

/** Returns the first guest's NIC config file in a lab of the given size. */
function getFirstNicFile(hypervisor: string, guests: number, extraYaml = '') {
  const names = Array.from({ length: guests }, (_, n) => `n${n + 1}: {}`).join(', ');
  const lab = parseLab(`hypervisor: ${hypervisor}\nguests: {${names}}\n${extraYaml}`, 'lab.yaml');
  const [nicFile] = getDrivers(lab).system.identity(lab, assertDefined(lab.guests[0], 'a guest'));
  if (!nicFile || !('text' in nicFile)) throw new Error('the guest has no NIC config file');
  return { ...nicFile, last: assertDefined(lab.guests.at(-1), 'a guest') };
}

test('in a large lab, containers have static neighbour entries but VMs do not', () => {
  const { text, last } = getFirstNicFile('container', 32);
  expect(text.match(/\[Neighbor\]/g)).toHaveLength(31);
  expect(text).toContain(`[Neighbor]\nAddress=${last.address}\nLinkLayerAddress=${last.mac}\n`);
  expect(getFirstNicFile('kvm', 32).text).not.toContain('Neighbor');
});

test('a running container accepts new neighbours but not a new address', () => {
  const { text } = getFirstNicFile('container', 8);
  expect(getFirstNicFile('container', 9).live?.(text)).toBe(true);
  expect(getFirstNicFile('container', 9, 'network: {subnet: 10.1.1.0/24}').live?.(text)).toBe(false);
});

/** Returns the command that installs a lab's base image. */
function getInstallCommand(yaml: string, work = '/work'): CommandChange {
  const lab = parseLab(`guests: {molly: {setup: {packages: [strace]}}}\n${yaml}`, 'lab.yaml');
  const { system: image } = getGuestImageSpec(lab, lab.image);
  if (!image || !('suite' in image)) throw new Error('the lab installs no Debian image');
  const [install] = planDebianBootstrap(image, { work, root: '/root' }).flatMap((change) =>
    change.is === 'command' && change.argv.includes('mmdebstrap') ? change : [],
  );
  if (!install) throw new Error('lab does not run mmdebstrap');
  return install;
}

const getMmdebstrapArgv = (yaml: string, work?: string): readonly string[] => getInstallCommand(yaml, work).argv;

test('the image includes packages common to all guests, but not local files or per-guest packages', () => {
  const included = getMmdebstrapArgv('setup: {packages: [tcpdump, foo_2.0_all.deb]}').find((arg) =>
    arg.startsWith('--include'),
  );

  expect(included?.split(',').slice(-1)).toEqual(['tcpdump']);
});

test('a Debian image is installed from the mirror through the proxy', () => {
  const args = getMmdebstrapArgv('mirror: http://10.0.0.1/debian\nproxy: http://10.0.0.2:3142');

  expect(args.slice(-2)).toEqual(['/root', 'http://10.0.0.1/debian']);
  expect(args).toContain('--aptopt=Acquire::http::Proxy "http://10.0.0.2:3142"');
});

test('image installation uses the host’s apt proxy if lab.yaml sets none', () => {
  expect(getMmdebstrapArgv('').join(' ')).toContain('apt-config shell http_proxy Acquire::http::Proxy');
});

test('an image can be built in a directory whose name contains a space', () => {
  const hook = '--setup-hook=sync-in /home/Ada\\ Lovelace/skeleton /';
  expect(getMmdebstrapArgv('', '/home/Ada Lovelace')).toContain(hook);
});

test.each([
  [
    'a package does not exist',
    'E: Unable to locate package postgres\n',
    'package not found in Debian bookworm: postgres; check setup.packages',
  ],
  [
    'the network needs a proxy',
    'E: Failed to fetch http://deb.debian.org/x  Could not connect\n',
    'set "proxy" (http://HOST:PORT)',
  ],
  ['a package is only virtual', "E: Package 'mail-transport-agent' has no installation candidate\n", 'setup.packages'],
  ['packages conflict', 'E: Unable to correct problems, you have held broken packages.\n', 'setup.packages'],
  [
    'the release has left the mirror',
    "E: The repository 'http://mirror bookworm Release' does not have a Release file.\n",
    '"mirror" to http://archive.debian.org/debian, or choose a newer release with image.install.debian',
  ],
  [
    'the archive key is missing',
    "W: GPG error: NO_PUBKEY 27A9DD98914634CE\nE: The repository 'http://mirror bookworm InRelease' is not signed.\n",
    'update the debian-archive-keyring package',
  ],
  [
    'a login page answers instead of the mirror',
    "E: Failed to fetch http://mirror/InRelease  403  Forbidden\nE: The repository 'http://mirror' is not signed.\n",
    'set "proxy"',
  ],
  ['the mirror is unsigned', "E: The repository 'http://mirror bookworm Release' is not signed.\n", 'set "mirror"'],
  ['the mirror is stale', 'E: Release file for http://mirror/InRelease is expired (invalid since 9d).\n', '"mirror"'],
  ['the clock is slow', 'E: Release file for http://mirror/InRelease is not valid yet (invalid for 9d).\n', 'clock'],
])('suggests a lab.yaml setting if image installation fails because %s', (_, stderr, expectedText) => {
  const { argv, explain } = getInstallCommand('setup: {packages: [postgres]}');
  expect(formatHints(explain?.({ argv, code: 25, stdout: '', stderr }))).toContain(expectedText);
});

test('with an HTTPS mirror, guests trust the local machine’s certificates so that apt works', () => {
  expect(getMmdebstrapArgv('mirror: https://packages.example.org/debian').join('\n')).toMatch(
    /--include=.*\bca-certificates\b[^]*\/usr\/local\/share\/ca-certificates\/\*\.crt[^]*update-ca-certificates/,
  );
  expect(getMmdebstrapArgv('').join('\n')).not.toContain('ca-certificates');
});

const deviceAgents = ['apc-snmp', 'ipmilan', 'redfish', 'virsh'].map((name) => `fence-agents-${name}`);

test.for([
  { release: 'bookworm', device: 'ipmi', expected: ['fence-agents'] },
  { release: 'trixie', device: 'ipmi', expected: deviceAgents },
  { release: 'trixie', device: 'sbd', expected: [...deviceAgents, 'fence-agents-sbd'] },
])('a $release image for $device has the fence agents $expected', ({ release, device, expected }) => {
  const lab = parseLab(`fencing: {device: ${device}}\nimage: {install: {debian: ${release}}}`, 'lab.yaml');

  const { system } = getGuestImageSpec(lab, lab.image);

  const packages = system && 'packages' in system ? system.packages : [];
  expect(packages.filter((name) => name.startsWith('fence-agents'))).toEqual(expected);
});

test('a guest with an underscore in its name resolves, and accepts ssh, under its hostname too', () => {
  const lab = parseLab('guests: [db_1, web]', 'lab.yaml');

  const files = getDrivers(lab).system.identity(lab, assertDefined(lab.guests[0], 'a guest'));

  const texts = Object.fromEntries(files.map((file) => [file.path, 'text' in file ? file.text : '']));
  expect(texts['/etc/hostname']).toBe('db-1\n');
  expect(texts['/etc/hosts']).toContain('\n192.168.77.11 db_1 db-1\n192.168.77.12 web\n');
  expect(texts['/etc/ssh/ssh_config.d/cluster-lab.conf']).toContain(' host db_1,db-1,192.168.77.11,web,');
});
