import { expect, test } from 'vitest';
import { fenceVirtdDriver } from '../../src/drivers/fencing/fence-virtd/index.ts';
import type { CommandChange } from '../../src/model/change.ts';
import type { HostReader } from '../../src/model/host.ts';
import type { PackageSpec } from '../../src/steps/package-names.ts';
import { isStockPackageFile, buildPackageInstallHint, planPackageInstall } from '../../src/steps/packages.ts';
import { formatHints } from '../../src/model/hint.ts';

const [, virtd = ''] = fenceVirtdDriver.packages;

/** A host with this os-release(5). Its package manager prints `queryOutput`. */
const createFakeHost = (release: string, queryOutput: string, files: readonly string[] = [], whichOutput = '') =>
  ({
    name: 'host',
    readFile: async () => Buffer.from(release),
    stat: async (path: string) => (files.includes(path) ? {} : undefined),
    read: async ([program]: readonly string[]) => ({ stdout: program === 'which' ? whichOutput : queryOutput }),
  }) as unknown as HostReader;

const planCommands = async (host: HostReader, ...names: readonly PackageSpec[]) =>
  (await planPackageInstall(host, names)).map((change) => 'argv' in change && (change.why ?? change.argv.join(' ')));

/* Output from dpkg 1.21, rpm 4.18 and pacman 6.0. */
test.each([
  ['ID=ubuntu\nID_LIKE=debian\n', '', /^env .*apt-get install .* attr qemu-utils iproute2$/],
  [
    'ID=fedora\n',
    'attr-2.5.2\nno package provides qemu-img\nno package provides iproute\n',
    /^dnf .* qemu-img iproute$/,
  ],
  ['ID="opensuse-leap"\nID_LIKE="suse opensuse"\n', 'no package provides qemu-tools\n', /^zypper .* qemu-tools$/],
  ['ID=manjaro\nID_LIKE=arch\n', 'qemu-img\n', /^pacman .* qemu-img$/],
])('missing packages are installed on %j', async (release, queryOutput, expected) => {
  const last = (await planCommands(createFakeHost(release, queryOutput), 'attr', 'qemu-utils', 'iproute2')).at(-1);
  expect(last).toMatch(expected);
});

test.each([
  ['ID=elementary\nID_LIKE=ubuntu\n', '', 'apt-get update && apt-get install qemu-utils'],
  ['ID=linuxmint\nID_LIKE="ubuntu debian"\n', '', 'apt-get update && apt-get install qemu-utils'],
  ['ID="rocky"\nID_LIKE="rhel centos fedora"\n', 'no package provides qemu-img\n', 'dnf install qemu-img'],
  ['ID=centos\nID_LIKE=rhel\n', 'no package provides qemu-img\n', 'dnf install qemu-img'],
  ['ID="sles"\n', 'no package provides qemu-tools\n', 'zypper install qemu-tools'],
  ['ID=mabox\nID_LIKE=manjaro\n', 'qemu-img\n', 'pacman -S qemu-img'],
])('on %j, the manual install commands cover the missing packages', async (release, queryOutput, expected) => {
  const hint = await buildPackageInstallHint(createFakeHost(release, queryOutput), ['qemu-utils']);
  expect(hint).toBe(expected);
});

test('no install command is suggested if nothing is missing', async () => {
  expect(await buildPackageInstallHint(createFakeHost('ID=debian\n', 'installed attr, \n'), ['attr'])).toBe('');
});

test('a package counts as installed if another one provides it', async () => {
  const queryOutput = 'installed qemu-system-x86-hwe, qemu-system-x86 (= 1:10.2), qemu-kvm\nconfig-files attr, \n';
  const missing = (await planCommands(createFakeHost('ID=ubuntu\n', queryOutput), 'qemu-system-x86', 'attr')).at(-1);
  expect(missing).toMatch(/ attr$/);
  expect(missing).not.toContain('qemu');
});

test('a program installed without its package is kept', async () => {
  const qemu = ['/usr/bin/qemu-system-x86_64'];
  expect(await planCommands(createFakeHost('ID=debian\n', 'installed attr, \n', qemu), 'qemu-system-x86')).toEqual([]);
});

test('a program from a half-installed package does not count as installed', async () => {
  const host = createFakeHost('ID=debian\n', 'unpacked qemu-system-x86, \n', ['/usr/bin/qemu-system-x86_64']);
  expect((await planCommands(host, 'qemu-system-x86')).at(-1)).toMatch(/ qemu-system-x86$/);
});

test('an existing program still needs its additional packages', async () => {
  const queryOutput = 'fence-virtd-4.10.0\nno package provides fence-virtd-libvirt\nfence-virtd-multicast-4.10.0\n';
  const host = createFakeHost('ID=fedora\n', queryOutput, ['/usr/sbin/fence_virtd']);
  expect((await planCommands(host, virtd)).at(-1)).toMatch(/^dnf .* fence-virtd-libvirt$/);
});

test('apt never removes a package from a host, and the conflicting package is reported', async () => {
  const install = (await planPackageInstall(createFakeHost('ID=debian\n', ''), ['mmdebstrap'])).at(-1) as CommandChange;
  expect(install.argv).toContain('--no-remove');
  const stdout =
    'The following packages will be REMOVED:\n' +
    '  their-bootstrap\n' +
    '  manager\n' +
    'The following NEW packages will be installed:\n' +
    '  mmdebstrap\n';
  expect(formatHints(install.explain?.({ argv: install.argv, code: 100, stdout, stderr: '' }))).toBe(
    'installing the required packages would remove their-bootstrap manager; ' +
      'to proceed anyway, run on the host: apt-get update && apt-get install mmdebstrap',
  );
});

test('in a guest, a package from lab.yaml may replace another one', async () => {
  const [install] = await planPackageInstall(createFakeHost('ID=debian\n', ''), ['chrony'], { files: [] });
  expect((install as CommandChange).argv).not.toContain('--no-remove');
});

test('a package file does not count as installed on an unknown distribution', async () => {
  const changes = planPackageInstall(createFakeHost('ID=unknown\n', ''), [], { files: ['/agent.rpm'] });
  await expect(changes).rejects.toThrow('cannot install /agent.rpm');
});

test('dnf on Enterprise Linux: the hint explains where to find additional packages', async () => {
  const release = 'ID="almalinux"\nID_LIKE="rhel centos fedora"\nVERSION_ID="9.6"\n';
  const host = createFakeHost(release, 'no package provides mmdebstrap\n');
  const install = (await planPackageInstall(host, ['mmdebstrap'])).at(-1) as CommandChange;
  const stderr = 'Error: Unable to find a match: mmdebstrap\n';
  expect(formatHints(install.explain?.({ argv: install.argv, code: 1, stdout: '', stderr }))).toContain(
    'dnf install https://dl.fedoraproject.org/pub/epel/epel-release-latest-9.noarch.rpm && dnf install mmdebstrap',
  );
  // The manual install instructions include the same hint.
  expect(await buildPackageInstallHint(host, ['mmdebstrap'], 'sudo ')).toMatch(
    /^sudo dnf .*epel-.* && sudo dnf .* mmdebstrap$/,
  );
});

test('the QEMU package has different names on Enterprise Linux and Debian', async () => {
  const host = createFakeHost('ID="rocky"\nID_LIKE="rhel centos fedora"\n', 'no package provides qemu-kvm\n');
  expect((await planCommands(host, 'qemu-system-x86')).at(-1)).toMatch(/^dnf .* qemu-kvm$/);
});

test('packages in lab.yaml use the distribution’s names', async () => {
  const host = createFakeHost('ID="almalinux"\nID_LIKE="rhel centos fedora"\n', 'no package provides vim-enhanced\n');
  expect((await planCommands(host, 'vim-enhanced')).at(-1)).toMatch(/^dnf .* vim-enhanced$/);
});

test('a program without a known package must already be installed', async () => {
  const refused = /^host needs \/usr\/sbin\/fence_virtd, but lab has no package mapping/;
  await expect(planCommands(createFakeHost('ID=arch\n', ''), 'attr', virtd)).rejects.toThrow(refused);
  expect(await planCommands(createFakeHost('ID=arch\n', '', ['/usr/sbin/fence_virtd']), 'attr', virtd)).toEqual([]);
  await expect(planCommands(createFakeHost('ID=gentoo\n', ''), virtd)).rejects.toThrow(refused);
});

const requiredPackages = ['mmdebstrap', 'debian-archive-keyring', 'slirp4netns'];

test.each([
  ['openSUSE', 'ID="opensuse-tumbleweed"\nID_LIKE="opensuse suse"\n', /^run: sudo zypper install slirp4netns; /],
  ['Arch Linux', 'ID=arch\n', /^run: sudo pacman -S debian-archive-keyring slirp4netns; /],
  [
    'Gentoo',
    'ID=gentoo\n',
    /^install manually: mmdebstrap .*, .*debian-archive-keyring.gpg .*, \/usr\/bin\/slirp4netns/,
  ],
  ['Amazon Linux', 'ID="amzn"\nID_LIKE="fedora"\nVERSION_ID="2023"\n', /^install manually: mmdebstrap /],
])('one message lists everything missing on %s, packages first', async (_, release, expected) => {
  const queryOutput = 'no package provides slirp4netns\ndebian-archive-keyring\nslirp4netns\n';
  const refused = await buildPackageInstallHint(createFakeHost(release, queryOutput), requiredPackages, 'sudo ').catch(
    (error: unknown) => error,
  );
  const { hint } = refused as { hint: string };
  expect(hint).toMatch(expected);
  expect(hint).toContain('install manually: mmdebstrap (a Perl script');
});

test('a program is found anywhere in PATH', async () => {
  const paths = ['/usr/local/bin/mmdebstrap', '/run/current-system/sw/bin/slirp4netns'].join('\n');
  const keyring = ['/usr/share/keyrings/debian-archive-keyring.gpg'];
  expect(await buildPackageInstallHint(createFakeHost('ID=nixos\n', '', keyring, paths), requiredPackages)).toBe('');
  expect(await buildPackageInstallHint(createFakeHost('ID=debian\n', '', keyring, paths), requiredPackages)).toBe('');
});

test('rpm recognises a configuration file shipped by its package', async () => {
  const sha256 = 'b5bb9d8014a0f9b1d61e21e796d78dccdf1352f23cd32812f4850b878ae4944c'; // SHA-256 of "foo\n"
  const host = createFakeHost('ID=fedora\n', `installed\n/etc/fence_virt.conf ${sha256}\n`);
  const file = { name: 'fence-virtd', path: '/etc/fence_virt.conf' };
  expect(await isStockPackageFile(host, file, Buffer.from('foo\n'))).toBe(true);
  expect(await isStockPackageFile(host, file, Buffer.from('edited\n'))).toBe(false);
});
