import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';

/* Builds OCI images with nothing lab-specific in them. */

/** Installs Debian packages on this machine. */
export async function installPackages(...packages: readonly string[]): Promise<void> {
  const options = ['--yes', '--no-install-recommends', '-o', 'DPkg::Lock::Timeout=600'];
  await execa('apt-get', ['install', ...options, ...packages], { env: { DEBIAN_FRONTEND: 'noninteractive' } });
}

/** Mimics Enterprise Linux: no apt or systemd-networkd, the cluster starts at boot, and root login is disabled. */
const customizeHooks = [
  'chroot "$1" dpkg --purge --force-all apt',
  'rm -rf "$1"/usr/lib/systemd/systemd-networkd* "$1"/usr/lib/systemd/system/systemd-networkd*',
  'echo PermitRootLogin no > "$1"/etc/ssh/sshd_config.d/no-root.conf',
];

/** Builds and caches a Debian root filesystem with the cluster packages. Returns the tarball's path. */
export async function ensureNodeLayer(release: string): Promise<string> {
  const path = join(getLocalMachine().cache, `node-${release}.tar`);
  if (existsSync(path)) return path;
  mkdirSync(getLocalMachine().cache, { recursive: true });
  const stagingPath = `${path}.${process.pid}.tar`;
  await execa('mmdebstrap', [
    '--variant=minbase',
    '--include=systemd,openssh-server,iproute2,corosync,pacemaker,pacemaker-cli-utils,fence-virt',
    '--dpkgopt=force-unsafe-io',
    // A mirror of the next Debian release expires within a week.
    '--aptopt=Acquire::Check-Valid-Until "false"',
    '--skip=cleanup/apt',
    ...customizeHooks.map((hook) => `--customize-hook=${hook}`),
    '--customize-hook=rm -rf "$1"/var/lib/apt "$1"/var/cache/apt',
    release,
    stagingPath,
  ]);
  renameSync(stagingPath, path);
  return path;
}

/** Archives the files that `script` creates in its working directory. Returns the layer's path. */
export async function createLayer(path: string, script: string): Promise<string> {
  const cwd = `${path}.files`;
  mkdirSync(cwd, { recursive: true });
  await execa('sh', ['-ec', `${script}\ntar -cf "$0" .`, path], { cwd });
  rmSync(cwd, { recursive: true });
  return path;
}

/**
 * Assembles an image from layers.
 * @param name - a skopeo(1) image name, such as `oci-archive:/tmp/node.tar`
 */
export async function createOciImage(
  name: string,
  layers: readonly string[],
  ...options: readonly string[]
): Promise<void> {
  if (name.includes('-archive:')) rmSync(name.split(':')[1] ?? '', { force: true });
  const fast = ['--dest-compress-level=1'];
  await execa('skopeo', ['copy', '--quiet', ...fast, ...options, `tarball:${layers.join(':')}`, name]);
}
