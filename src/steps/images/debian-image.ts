import type { PackageArchive } from '../../config/lab.ts';
import { type Change, command, type CommandChange, file } from '../../model/change.ts';
import type { Argv, CommandResult } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import addPackagesScript from './add-packages.sh';
import { createAptProgressParser } from '../apt-progress.ts';
import { listServicePresets } from '../disabled-services.ts';
import { explainAptFailure } from './apt-failure.ts';
import type { ServicesByPackage } from '../../config/guest-content.ts';

/** A file that lab writes into an image. */
interface ImageFile {
  readonly path: string;
  readonly mode: number;
  readonly text: string;
  /** OCI images only: the file is owned by `owner` and is written only if the image contains the file `beside`. */
  readonly only?: { readonly owner: string; readonly beside: string };
}

/** Specifies a Debian image to build with mmdebstrap(1). */
export interface DebianImageSpec {
  /** The Debian release codename, such as bookworm. */
  readonly suite: string;
  readonly archive: PackageArchive;
  readonly packages: readonly string[];
  /**
   * The kernel modules to include in the initrd, or undefined if the image has no kernel. `packages` must include
   * tiny-initramfs, which needs neither udev nor a shell.
   */
  readonly initrdModules?: readonly string[];
  /** Files that lab writes before any package is configured. */
  readonly files: readonly ImageFile[];
  /** Directories that dpkg(1) should not unpack, in addition to `defaultExcludes`. */
  readonly excludedDirectories?: readonly string[];
  /** Units to disable, and units to enable. */
  readonly disable: readonly string[];
  readonly enable: readonly string[];
  /** Units that must never start, not even as a dependency of others. */
  readonly mask?: readonly string[];
  /** Extra commands to run after installation and again whenever packages are added. $1 is the root directory. */
  readonly hooks?: readonly string[];
}

/** A drop-in that skips the `sshd -t` that Debian's unit runs before each start. This saves time on slow guests. */
export const skipSshdConfigTestDropIn = {
  path: '/etc/systemd/system/ssh.service.d/cluster-lab.conf',
  mode: 0o644,
  text: '[Service]\nExecStartPre=\n',
} as const;

/** Units that a lab never needs and that would only compete for CPU time. */
const disabledUnits = [
  'apt-daily.timer',
  'apt-daily-upgrade.timer',
  'dpkg-db-backup.timer',
  'e2scrub_all.timer',
  'e2scrub_reap.service',
  'fstrim.timer',
  'getty@tty1.service',
  'logrotate.timer',
];

/** Units for hardware that VMs do not have. Without KVM, each one delays boot by many seconds. */
const maskedUnits = [
  'ifupdown-pre.service',
  'modprobe@drm.service',
  'modprobe@efi_pstore.service',
  'systemd-pstore.service',
  'systemd-binfmt.service',
];

/** Modules that udev loads for CPU features. Their self-tests dominate the boot time of an emulated VM. */
const slowModules = [
  'aesni_intel',
  'cfg80211',
  'crc32_pclmul',
  'crct10dif_pclmul',
  'ghash_clmulni_intel',
  'pcspkr',
  'sha1_ssse3',
  'sha256_ssse3',
  'sha512_ssse3',
];
const blacklist = slowModules.map((name) => `blacklist ${name}\n`).join('');

/** Kernel module directories for hardware that VMs do not have. */
const unusedModuleDirectories = [
  'sound',
  ...['comedi', 'gpu', 'iio', 'isdn', 'media', 'net/wireless', 'platform', 'staging'].map((name) => `drivers/${name}`),
];

/** Directories excluded from every image: translations and unused kernel modules. */
const defaultExcludes = [
  '/usr/share/locale/*/LC_MESSAGES',
  ...unusedModuleDirectories.map((path) => `*/lib/modules/*/kernel/${path}`),
];

/**
 * Returns the dpkg config file that excludes paths. `--dpkgopt` is slower, as mmdebstrap then filters in Python.
 */
const dpkgConfigFile = ({ excludedDirectories = [] }: DebianImageSpec) => ({
  path: '/etc/dpkg/dpkg.cfg.d/cluster-lab',
  mode: 0o644,
  text: [...defaultExcludes, ...excludedDirectories].map((path) => `path-exclude=${path}/*\n`).join(''),
});

/**
 * Returns the initrd config file, which must exist before the kernel package is configured. mktirfs(8) sources it
 * as a script, so it can override `gzip -9`, which takes two seconds and runs twice per build.
 */
const initrdConfigFile = (modules: readonly string[]) => ({
  path: '/etc/tiny-initramfs/tiny-initramfs.conf',
  mode: 0o644,
  text: `AUTO_MODULES=no\nMICROCODE=no\nINCLUDE_MODULES=${modules.join(',')}\ngzip() { command gzip -1; }\n`,
});

/**
 * mmdebstrap options that create /bin and /lib as symlinks into /usr up front, as Debian 13 does by default. Debian
 * 12 would otherwise install all of Perl just so that the usrmerge package can create them.
 */
const mergedUsrOptions = [
  '--setup-hook=cd "$1" && for name in bin sbin lib lib64; do mkdir -p usr/$name && ln -s usr/$name; done',
  '--setup-hook=printf "Package: usrmerge\\nPin: version *\\nPin-Priority: -1\\n" > "$1"/etc/apt/preferences.d/lab',
];

/** The PATH for mmdebstrap(1). It includes the sbin directories and avoids pyenv's slow-starting `python3`. */
const debianPath = 'PATH=/usr/sbin:/usr/bin:/sbin:/bin';

/** Runs a command with the host's apt proxy in its environment, because mmdebstrap ignores the host's apt.conf. */
const hostProxyScript = 'eval "$(apt-config shell http_proxy Acquire::http::Proxy)"; export http_proxy; exec "$@"';

const bootedGuestHint =
  'this image is built without booting it; to install a package in the running guests instead, ' +
  'move it from setup.packages to guests.NAME.setup.packages in lab.yaml';

/** The estimated size of a root filesystem, used until it has been built. */
export const typicalRootfsBytes = 900 * 1024 ** 2;

export interface BuildDirectories {
  /** A temporary directory that is private to this build. */
  readonly work: string;
  /** The target directory for the new root filesystem. */
  readonly root: string;
}

/** Returns the scripts to run after installing packages. $1 is the root directory. */
const listPostInstallHooks = (image: DebianImageSpec) => [
  // systemctl fails if any of these units is not installed.
  `chroot "$1" systemctl disable ${[...disabledUnits, ...image.disable].join(' ')} || true`,
  `chroot "$1" systemctl mask ${[...maskedUnits, ...(image.mask ?? [])].join(' ')}`,
  ...(image.enable.length > 0 ? [`chroot "$1" systemctl enable ${image.enable.join(' ')}`] : []),
  // Remove the SSH host keys and machine ID, which must be unique to each clone.
  'rm -f "$1"/etc/ssh/ssh_host_* && : > "$1"/etc/machine-id',
  ...(image.hooks ?? []),
];

/** Wraps a command that downloads and installs packages into an image. */
function packageInstallCommand({ archive, suite }: DebianImageSpec, argv: Argv, why: string): CommandChange {
  const withProxy = archive.proxy === undefined ? sh(hostProxyScript, ...argv) : argv;
  const explain = ({ stderr }: CommandResult) => explainAptFailure(stderr, suite);
  return command(['env', debianPath, ...withProxy], {
    timeoutMs: 1_800_000,
    why,
    explain,
    progress: createAptProgressParser,
  });
}

/** Returns the command that adds packages to a root filesystem created by `planDebianBootstrap`. */
export function addImagePackagesCommand(
  image: DebianImageSpec,
  root: string,
  packages: readonly string[],
  disabledServices?: ServicesByPackage,
): CommandChange {
  const presets = listServicePresets(packages, disabledServices).flatMap(({ path, text }) => [path, text]);
  const names = packages.join(' ');
  const script = sh(addPackagesScript, root, names, ...presets, '--', ...listPostInstallHooks(image));
  const argv: Argv = ['unshare', '--mount', '--pid', '--kill-child', ...script];
  const install = packageInstallCommand(image, argv, `apt-get install ${names}`);
  return { ...install, explain: (result) => install.explain?.(result) ?? bootedGuestHint };
}

/** Returns the changes that create a Debian root filesystem with mmdebstrap(1). */
export function planDebianBootstrap(image: DebianImageSpec, { work, root }: BuildDirectories): readonly Change[] {
  const skeleton = `${work}/skeleton`;
  const newFiles = [
    ...(image.initrdModules ? [initrdConfigFile(image.initrdModules)] : []),
    { path: '/etc/modprobe.d/cluster-lab.conf', mode: 0o644, text: blacklist },
    dpkgConfigFile(image),
    // A placeholder, because openssh-server would spend seconds generating a key that a hook removes anyway.
    { path: '/etc/ssh/ssh_host_rsa_key', mode: 0o644, text: '' },
    ...image.files,
  ];
  return [
    command(['rm', '-rf', '--one-file-system', work]),
    ...newFiles.map(({ path, mode, text }) => file(skeleton + path, mode, text)),
    // These files are world-readable in the image, even those declared with mode 0600.
    command(['chmod', '-R', 'u=rwX,go=rX', skeleton]),
    packageInstallCommand(
      image,
      [
        'mmdebstrap',
        '--verbose',
        '--variant=minbase',
        '--dpkgopt=force-unsafe-io',
        '--dpkgopt=force-confold',
        ...(image.archive.proxy === undefined ? [] : [`--aptopt=Acquire::http::Proxy "${image.archive.proxy}"`]),
        `--include=${image.packages.join(',')}`,
        // mmdebstrap applies shell word splitting to this hook.
        `--setup-hook=sync-in ${skeleton.replace(/[\s'"\\]/g, '\\$&')} /`,
        ...(image.suite === 'bookworm' ? mergedUsrOptions : []),
        ...listPostInstallHooks(image).map((hook) => `--customize-hook=${hook}`),
        image.suite,
        root,
        ...(image.archive.mirror === undefined ? [] : [image.archive.mirror]),
      ],
      `run mmdebstrap (${image.suite}, ${image.packages.length} packages) in ${root}`,
    ),
  ];
}
