import { createHash } from 'node:crypto';
import { basename, dirname } from 'node:path';
import type { PackageArchive, Image } from '../../../config/lab.ts';
import { command, getChangeFingerprint } from '../../../model/change.ts';
import {
  addImagePackagesCommand,
  type DebianImageSpec,
  planDebianBootstrap,
} from '../../../steps/images/debian-image.ts';
import { fetchOciImageCommand, computeOciCacheKey, planOciImageUnpack } from '../oci/index.ts';
import { planExt4Image, computeImageCacheKey, type SharedRootfsPaths } from '../../../steps/images/disk-image.ts';
import { type ImageBuildSpec, getCachedImageName } from '../cached-image.ts';
import runInLayerScript from './run-in-layer.sh';
import archiveSpecialFilesScript from './archive-special-files.sh';
import unpackImage from './unpack-image.sh';
import { inUserNamespaceArgv, chownToSandboxArgvs } from '../namespaces.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import type { Argv } from '../../../model/host.ts';
import { describeCommand, sh } from '../../../model/sh.ts';
import type { OciImageSpec } from '../../../steps/images/install-image.ts';

/** libvirt's qemu.conf. QEMU runs as the sandbox's root user, because its other users cannot open /dev/kvm. */
const qemuConfig = 'user = "root"\ngroup = "root"\nnamespaces = []\ncgroup_controllers = []\nremember_owner = 0\n';
/**
 * System calls that are turned into no-ops for libvirt and QEMU. setgroups(2) would drop the group that grants
 * access to /dev/kvm. The others wait for the disk: skipping them speeds up the guests and can lose data only if
 * the underlying machine crashes.
 */
const skippedSyscalls = ['setgroups', 'fsync', 'fdatasync', 'msync', 'sync', 'syncfs', 'sync_file_range'];
const syscallFilterDropIn = `[Service]\nSystemCallFilter=~${skippedSyscalls.map((name) => `${name}:0`).join(' ')}\n`;

/** The key that sandbox hosts use to log in to each other. Only multi-host labs have it, so only they run sshd. */
const sharedKeyPath = '/root/.ssh/id_ed25519';
const requireKeyDropIn = `[Unit]\nConditionPathExists=${sharedKeyPath}\n`;

/** Specifies the sandbox host image: Debian with libvirt, QEMU and fence_virtd but no kernel. All labs share it. */
export function createSandboxImageSpec(packages: readonly string[], archive: PackageArchive): DebianImageSpec {
  const basePackages = ['systemd-sysv', 'dbus', 'procps', 'netbase', 'kmod', 'nftables', 'openssh-server', 'socat'];
  return {
    suite: 'bookworm',
    archive,
    packages: [...new Set([...basePackages, ...packages])],
    files: [
      { path: '/etc/libvirt/qemu.conf', mode: 0o600, text: qemuConfig },
      { path: '/etc/systemd/system/libvirtd.service.d/cluster-lab.conf', mode: 0o644, text: syscallFilterDropIn },
      { path: '/etc/ssh/sshd_config.d/cluster-lab.conf', mode: 0o644, text: `HostKey ${sharedKeyPath}\n` },
      { path: '/etc/systemd/system/ssh.service.d/cluster-lab.conf', mode: 0o644, text: requireKeyDropIn },
      // slirp4netns(1) answers DNS queries at this address.
      { path: '/etc/resolv.conf', mode: 0o644, text: 'nameserver 10.0.2.3\n' },
    ],
    excludedDirectories: ['/usr/share/doc', '/usr/share/man/*'],
    disable: ['libvirt-guests.service', 'fence_virtd.service'],
    enable: [],
    // A user namespace cannot mount these filesystems or set most sysctls.
    mask: ['sys-kernel-debug.mount', 'sys-kernel-tracing.mount', 'systemd-sysctl.service'],
    // Remove the hostname that mmdebstrap(1) copied, or systemd would override the one that lab assigns.
    hooks: ['rm -f "$1"/etc/hostname'],
  };
}

/** Describes how to build the sandbox host's root filesystem. */
export const createSandboxBuildSpec = (image: DebianImageSpec): ImageBuildSpec => ({
  name: getCachedImageName('box', computeImageCacheKey(image)),
  build: (root, work) => planDebianBootstrap(image, { work, root }),
});

/** Specifies an image that the sandbox prepares for its guests. */
export interface GuestImageSpec {
  readonly image: Image;
  /** The OS to install. Undefined if lab does not install the image. */
  readonly system: DebianImageSpec | OciImageSpec | undefined;
  /** Files that the host needs to boot guests (HypervisorDriver.bootFiles). */
  readonly bootFiles: readonly (readonly [string, string])[];
  /** The location of the root filesystem on the host. Set only for containers, which share it. */
  readonly shared?: SharedRootfsPaths;
  /** The user's packages, which are installed in a layer on top of `system`. */
  readonly layer: readonly string[];
}

/**
 * Describes how to build a guest image. The result's `root` directory mirrors the paths on the host.
 * @param processor - the CPU architecture of the machine that runs the guests
 */
export function createGuestBuildSpec(guestImage: GuestImageSpec, processor: string): ImageBuildSpec {
  const { image, system, bootFiles, shared } = guestImage;
  if (system && 'source' in system)
    return createOciBuildSpec(system, assertDefined(shared, 'the container root filesystem'), processor);
  const contents = JSON.stringify([system && computeImageCacheKey(system), image.path, image.bytes, bootFiles]);
  return {
    name: getCachedImageName('guests', createHash('sha256').update(contents).digest('hex').slice(0, 16)),
    build(root, work) {
      if (shared && system)
        return [
          command(['install', '-d', '-m', '0755', root + shared.directory]),
          emptyHookCommand(root),
          ...planDebianBootstrap(system, { work, root: `${root}${shared.directory}/root` }),
        ];
      if (!system) return [imageDirectoryCommand(image, root)];
      return [
        imageDirectoryCommand(image, root),
        ...planDebianBootstrap(system, { work, root: `${work}/root` }),
        command(sh(archiveSpecialFilesScript, `${work}/root`, root + specialFilesArchive), {
          why: `archive the image's special files to ${root + specialFilesArchive}`,
        }),
        ...planGuestDisk(guestImage, root, work),
      ];
    },
  };
}

const specialFilesArchive = '/special-files.tar';

const imageDirectoryCommand = ({ path }: Image, root: string) =>
  command(['install', '-d', '-m', '0755', root + dirname(path)]);

function planGuestDisk({ image: { path, bytes }, bootFiles }: GuestImageSpec, root: string, work: string) {
  const keep = bootFiles.map(([from, to]) => [from, root + to] as const);
  return planExt4Image({ work, output: root + path, bytes, keep });
}

/**
 * Describes how to add the user's packages to a guest image. For containers, the result is an extra overlay layer
 * that holds only the changed files. For VMs, it is a complete disk.
 * @param base - the lab's copy of the image built from `createGuestBuildSpec`
 * @returns undefined if there are no packages to add
 */
export function createPackageLayerSpec(guestImage: GuestImageSpec, base: string): ImageBuildSpec | undefined {
  const { image, system, shared, layer } = guestImage;
  if (layer.length === 0 || !system || 'source' in system) return undefined;
  const addPackages = (root: string) => addImagePackagesCommand(system, root, layer, image.disabledServices);
  const name = getCachedImageName('packages', basename(base) + getChangeFingerprint(addPackages('/')));
  const from = `${base}/root`;

  const forVms: ImageBuildSpec['build'] = (root, work) => [
    imageDirectoryCommand(image, root),
    command(sh(unpackImage, from + image.path, from + specialFilesArchive, `${work}/root`), { why: `unpack ${base}` }),
    addPackages(`${work}/root`),
    ...planGuestDisk(guestImage, root, work),
  ];
  if (!shared) return { name, build: forVms };

  const forContainers: ImageBuildSpec['build'] = (root, work, machine) => {
    const path = `${shared.directory}/root`;
    const install = addPackages('/tmp');
    // A non-root user's commands already run in a user namespace.
    const sandboxArgv = machine.isRoot ? inUserNamespaceArgv(install.argv) : install.argv;
    return [
      command(['install', '-d', '-m', '0755', root + path, work]),
      ...chownToSandboxArgvs(machine, root).map((argv) =>
        command(argv, { why: `chown ${root} to the sandbox's UID range` }),
      ),
      { ...install, argv: sh(runInLayerScript, from + path, root + path, work, ...sandboxArgv) },
    ];
  };
  return { name, base, build: forContainers };
}

/** libvirtd looks for its hook only at startup. The contents are written later (container/programs.ts). */
const emptyHookCommand = (root: string) => command(['install', '-D', '/dev/null', `${root}/etc/libvirt/hooks/qemu`]);

function createOciBuildSpec(image: OciImageSpec, { directory }: SharedRootfsPaths, processor: string): ImageBuildSpec {
  return {
    name: getCachedImageName('guests', computeOciCacheKey(image)),
    fetch: (work) => fetchOciImageCommand(image, processor, work),
    build(root, work, machine) {
      // A non-root user's commands already run in a user namespace. Root's work directory is under /root, which is
      // inaccessible from inside the namespace, so it is bind-mounted at /tmp.
      const inWorkDirectory = (argv: Argv): Argv =>
        machine.isRoot
          ? sh('mount --bind "$1" /tmp && cd /tmp && shift && exec "$@"', work, ...inUserNamespaceArgv(argv))
          : ['env', '-C', work, ...argv];
      const planConfined = (commands: readonly Argv[]) => [
        ...chownToSandboxArgvs(machine, dirname(work)).map((argv) =>
          command(argv, { why: `chown ${work} to the sandbox's UID range` }),
        ),
        ...commands.map((argv) =>
          command(inWorkDirectory(argv), { why: `${describeCommand(argv)} (in ${work})`, timeoutMs: 1_800_000 }),
        ),
      ];
      return [...planOciImageUnpack(image, { work, to: root + directory, planConfined }), emptyHookCommand(root)];
    },
  };
}
