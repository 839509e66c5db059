import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { type Change, command, decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import { type Argv, type HostName, type CommandResult, type HostReader, formatHostName } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { Task } from '../model/step.ts';
import { requireCondition, task } from './task.ts';
import { getDebianPackageName, type PackageSpec, packageNameMappings } from './package-names.ts';
import { createAptProgressParser } from './apt-progress.ts';
import { advise, labCommand, verbatim, joinHints, type Hint } from '../model/hint.ts';

/** A package manager, and the distributions that use it. */
interface PackageManager {
  /**
   * Matches ID or ID_LIKE in os-release(5). ID_LIKE may list only the direct parent: elementary OS lists ubuntu but
   * not debian.
   */
  readonly distributions: RegExp;
  /** The column to use in package-names.ts. Undefined for distributions that use the Debian names. */
  readonly column?: 1 | 2 | 3;
  /** Returns the command that queries which packages are installed. */
  query(names: readonly string[]): Argv;
  isMissing(output: readonly string[], name: string): boolean;
  readonly update?: Argv;
  /**
   * Returns the command that adds an extra package repository, or undefined if none is needed. The command is only
   * shown to the user and is never run.
   * @param release - the contents of os-release(5)
   */
  repository?(release: string): Argv | undefined;
  /** The install command to show in hints. */
  readonly install: Argv;
  /** The non-interactive form of `install`. */
  readonly unattended: Argv;
  /**
   * Flags that prevent other packages from being removed. dnf, zypper and pacman need none, because they reject
   * conflicting packages (verified by testing).
   */
  readonly noRemoveFlags?: readonly string[];
  /** Flags that install a package file even if the same or a newer version is installed. */
  readonly reinstallFlags?: readonly string[];
  /**
   * Explains why `unattended` failed.
   * @param install - the commands that the user can run instead
   */
  explain?(result: CommandResult, install: string): Hint | undefined;
}

const rpm: Pick<PackageManager, 'query' | 'isMissing'> = {
  query: (names) => ['rpm', '-q', '--whatprovides', ...names],
  isMissing: (output, name) => output.includes(`no package provides ${name}`),
};

const managers: readonly PackageManager[] = [
  {
    distributions: /debian|ubuntu/,
    // List all packages, because another package may provide the name:
    // `installed exim4-daemon-light, mail-transport-agent`.
    query: () => ['dpkg-query', '-W', '-f', '${db:Status-Status} ${Package}, ${Provides}\n'],
    isMissing: (output, name) =>
      !output.some((line) => line.startsWith('installed ') && line.split(/[ ,]+/).includes(name)),
    update: ['apt-get', 'update'],
    install: ['apt-get', 'install'],
    unattended: [
      'env',
      'DEBIAN_FRONTEND=noninteractive',
      'apt-get',
      'install',
      '--yes',
      '--no-install-recommends',
      // If another apt-get is running, wait until it has finished (apt.conf(5), since apt 1.9.11).
      '-o',
      'DPkg::Lock::Timeout=300',
      '-o',
      'APT::Get::AutomaticRemove=false',
    ],
    noRemoveFlags: ['--no-remove'],
    reinstallFlags: ['--reinstall', '--allow-downgrades'],
    explain({ stdout }, install) {
      const removed = /^The following packages will be REMOVED:\n((?: .*\n)+)/m.exec(stdout)?.[1];
      if (removed === undefined) return undefined;
      const names = removed.trim().split(/\s+/).join(' ');
      return advise(
        `installing the required packages would remove ${names}; to proceed anyway, run on the host: `,
        verbatim(install),
      );
    },
  },
  {
    // Exclude Amazon Linux and Mageia, which claim to be like Fedora but have different packages and no EPEL.
    distributions: /^(?!.*\bID="?(amzn|mageia)\b).*(fedora|rhel|centos)/,
    column: 1,
    ...rpm,
    // Install EPEL by URL, because Red Hat Enterprise Linux has no epel-release package.
    repository(release) {
      const version = /^VERSION_ID="?(\d+)/m.exec(release)?.[1];
      // `ol` is Oracle Linux.
      const hasEpel = /^ID(_LIKE)?=.*(rhel|centos|"ol")/m.test(release);
      if (!hasEpel || version === undefined) return undefined;
      const address = `https://dl.fedoraproject.org/pub/epel/epel-release-latest-${version}.noarch.rpm`;
      return ['dnf', 'install', address];
    },
    install: ['dnf', 'install'],
    unattended: ['dnf', 'install', '--assumeyes', '--setopt=install_weak_deps=False'],
    explain: ({ stderr }, install) =>
      install.includes('/epel/') && /Unable to find a match|No match for argument/.test(stderr)
        ? advise('to enable EPEL and install the packages, run on the host: ', verbatim(install))
        : undefined,
  },
  {
    distributions: /suse|sles/,
    column: 2,
    ...rpm,
    install: ['zypper', 'install'],
    unattended: ['zypper', '--non-interactive', 'install', '--no-recommends'],
  },
  {
    distributions: /arch|manjaro/,
    column: 3,
    query: (names) => ['pacman', '-T', ...names],
    isMissing: (output, name) => output.includes(name),
    install: ['pacman', '-S'],
    unattended: ['pacman', '-S', '--noconfirm', '--needed'],
  },
];

/**
 * Translates a Debian package name for the distribution. Unknown names pass through unchanged, because lab.yaml may
 * list distribution-specific packages.
 */
function getNativeNames({ column }: PackageManager, spec: PackageSpec): readonly string[] {
  const row = column && findMapping(spec);
  return row ? row[column].split(' ').filter(Boolean) : [getDebianPackageName(spec)];
}

const findMapping = (spec: PackageSpec) => (typeof spec === 'string' ? packageNameMappings[spec] : spec.otherDistros);

/**
 * Installs packages with the host's package manager.
 * @param names - Debian package names
 */
export const ensurePackagesInstalled = (title: string, names: readonly PackageSpec[]): Task =>
  task({ title }, ({ host }) => planPackageInstall(host, names));

/** Checks that packages are present on a user-provided host, where lab does not install any. */
export const requirePackages = (on: HostName, names: readonly PackageSpec[]): Task =>
  requireCondition(`Check that ${on} has the required packages`, async ({ host }) => {
    const installHint = await buildPackageInstallHint(host, names);
    if (installHint === '') return undefined;
    return {
      message: `required packages are missing on ${host.name}`,
      hint: advise(`to install them, run this on ${host.name}: `, verbatim(installHint)),
    };
  });

/** Where to obtain a program or file that the distribution does not package. */
const downloadHints: Readonly<Record<string, string>> = {
  '/usr/bin/mmdebstrap':
    'mmdebstrap (a Perl script, which also needs apt and python3: https://gitlab.mister-muffin.de/josch/mmdebstrap; ' +
    'available from the AUR on Arch Linux)',
  '/usr/bin/umoci': 'umoci (a single binary: https://github.com/opencontainers/umoci/releases)',
  '/usr/share/keyrings/debian-archive-keyring.gpg':
    '/usr/share/keyrings/debian-archive-keyring.gpg ' +
    '(in the package https://packages.debian.org/debian-archive-keyring)',
};

/**
 * Reads which packages a host is missing, and returns their native names and the commands to install them. A
 * program counts as installed even if it did not come from a package or is outside /usr/bin.
 * @param sudo - the command prefix: `sudo ` for a non-root user
 * @throws RefusedError if a program is missing and no package is known to provide it on the host's distribution
 */
async function readMissingPackages(host: HostReader, names: readonly PackageSpec[], sudo = '') {
  const release = decodeText(await host.readFile('/etc/os-release')) ?? '';
  const distribution = release.match(/^ID(_LIKE)?=.*$/gm)?.join(' ') ?? '';
  const distroManager = managers.find(({ distributions }) => distributions.test(distribution));
  const mapped = names.map((name) => ({
    packages: distroManager ? getNativeNames(distroManager, name) : [],
    file: findMapping(name)?.[0] ?? getDebianPackageName(name),
  }));
  const programs = mapped.flatMap(({ file }) => (/bin\//.test(file) ? basename(file) : []));
  const [installed, found] = await Promise.all([
    distroManager && host.read(distroManager.query(mapped.flatMap(({ packages }) => packages))),
    host.read(['which', ...programs]),
  ]);
  const inPath = found.stdout.trim().split('\n');
  // Without a package manager, fall back to checking for files.
  const manager = installed?.code === 127 ? undefined : distroManager;
  const desired = manager ? mapped : mapped.map(({ file }) => ({ file, packages: [] }));
  const output = installed?.stdout.split('\n') ?? [];
  // An interrupted installation leaves programs from half-installed packages behind, so their presence proves
  // nothing.
  const isInterrupted = output.some((line) => /^(unpacked|half-)/.test(line));
  const missing: string[] = [];
  const manualInstalls: string[] = [];
  const isInPath = (file: string) => inPath.some((path) => basename(path) === basename(file));
  const exists = async (file: string) => file.startsWith('/') && (await host.stat(file)) !== undefined;
  const isPresent = await Promise.all(desired.map(async ({ file }) => isInPath(file) || exists(file)));
  for (const [n, { packages, file }] of desired.entries()) {
    const notInstalled = packages.filter((name) => manager?.isMissing(output, name));
    // The program was installed outside the package manager.
    if (isPresent[n] && !isInterrupted && notInstalled.length === packages.length) continue;
    missing.push(...notInstalled);
    if (packages.length === 0 && file) manualInstalls.push(file);
  }
  const notInstalled = [...new Set(missing)];
  const commands = manager
    ? [manager.update, manager.repository?.(release), [...manager.install, ...notInstalled]]
    : [];
  const commandLines = commands.flatMap((argv) => (argv ? sudo + argv.join(' ') : []));
  const installHint = notInstalled.length === 0 ? '' : commandLines.join(' && ');
  if (manualInstalls.length > 0)
    throw new RefusedError(
      `${formatHostName(host.name)} needs ${manualInstalls.join(' ')}, ` +
        'but lab has no package mapping for this distribution',
      joinHints(
        [
          ...(installHint ? [advise('run: ', verbatim(installHint))] : []),
          `install manually: ${manualInstalls.map((file) => downloadHints[file] ?? file).join(', ')}`,
          advise('or use a Debian 12 host: ', labCommand('up', '--host', 'ssh://root@HOST')),
        ],
        '; ',
      ),
    );
  return { manager, missing: notInstalled, installHint };
}

/**
 * Returns the shell commands for the user to install the missing packages, or an empty string if none are missing.
 * @throws RefusedError if a missing program has no known package
 */
export const buildPackageInstallHint = async (
  host: HostReader,
  names: readonly PackageSpec[],
  sudo = '',
): Promise<string> => (await readMissingPackages(host, names, sudo)).installHint;

/**
 * Returns the changes that install the missing packages.
 * @param inGuest - set for a guest, where packages from lab.yaml may replace others. The package files in `files`
 *   are always installed.
 * @throws RefusedError if a missing program has no known package, or if there are package files but no supported
 *   package manager
 */
export async function planPackageInstall(
  host: HostReader,
  names: readonly PackageSpec[],
  inGuest?: { readonly files: readonly string[] },
): Promise<readonly Change[]> {
  const files = inGuest?.files ?? [];
  if (names.length + files.length === 0) return [];
  const { manager, missing, installHint } = await readMissingPackages(host, names);
  if (!manager && files.length > 0)
    throw new RefusedError(
      `cannot install ${files.join(' ')}: no supported package manager found on ${formatHostName(host.name)}`,
      'in lab.yaml, copy the package with setup.files and install it with setup.run',
    );
  if (!manager || missing.length + files.length === 0) return [];
  const reinstallFlags = files.length > 0 ? manager.reinstallFlags : undefined;
  const noRemoveFlags = inGuest ? undefined : manager.noRemoveFlags;
  const install: Argv = [...manager.unattended, ...(reinstallFlags ?? noRemoveFlags ?? []), ...missing, ...files];
  const explain = (result: CommandResult) => manager.explain?.(result, installHint);
  const options = {
    timeoutMs: 1_800_000,
    explain,
    progress: createAptProgressParser,
    installs: [...missing, ...files],
  };
  if (!manager.update) return [command(install, options)];
  // Update the package lists only if the installation fails, because that takes two minutes on an emulated guest.
  // Retry even if the update fails, since the cause may be an unrelated repository.
  const script = `"$@" || { ${manager.update.join(' ')}; "$@"; }`;
  return [command(['sh', '-c', script, 'sh', ...install], { ...options, why: install.join(' ') })];
}

/**
 * Plans the completion of a dpkg run that was interrupted, for example by Ctrl-C. Until then, apt-get refuses to work.
 * Like apt, this detects the interruption from the numbered files in dpkg's journal.
 */
export async function planDpkgRecovery(guest: HostReader): Promise<readonly Change[]> {
  const journal = (await guest.list('/var/lib/dpkg/updates')) ?? [];
  if (!journal.some((name) => /^\d+$/.test(name))) return [];
  const configure = ['DEBIAN_FRONTEND=noninteractive', 'dpkg', '--configure', '--pending'];
  // Exit code 1 means that a package is only half installed, which the next installation repairs (dpkg(1)).
  const argv = sh('env "$@" || [ $? = 1 ]', ...configure);
  return [command(argv, { why: 'finish an interrupted package installation', timeoutMs: 1_800_000 })];
}

/**
 * Checks whether a config file is unchanged from its package, using the digest recorded by dpkg (Conffiles in
 * dpkg-query(1)) or rpm.
 * @param bytes - the contents that the caller read, since a concurrent run could change the file itself
 * @returns `comes` if the package is not installed yet and will provide the file
 */
export async function isStockPackageFile(
  host: HostReader,
  { name, path }: { readonly name: string; readonly path: string },
  bytes: Uint8Array | undefined,
): Promise<boolean | 'comes'> {
  const results = await Promise.all([
    // eslint-disable-next-line lab/no-program-in-string -- This is a dpkg-query(1) format string.
    host.read(['dpkg-query', '-W', '-f', '${db:Status-Status}\n${Conffiles}\n', name]),
    host.read(['rpm', '-q', '--qf', 'installed\n[%{FILENAMES} %{FILEDIGESTS}\n]', name]),
  ]);
  const installed = results.map(({ stdout }) => stdout).find((text) => text.startsWith('installed\n'));
  const lines = results.flatMap(({ stdout }) => stdout.split('\n').map((line) => line.trim().split(' ')));
  const digest = lines.find(([file]) => file === path)?.[1];
  const computeDigest = (algorithm: string) => bytes && createHash(algorithm).update(bytes).digest('hex');
  // Compare digests first, because a package's files already exist while dpkg is still configuring it.
  if (digest !== undefined && [computeDigest('md5'), computeDigest('sha256')].includes(digest)) return true;
  return installed === undefined ? 'comes' : false;
}
