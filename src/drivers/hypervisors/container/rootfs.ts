import { basename } from 'node:path/posix';
import { getPathInImageDirectory } from '../../../config/resolve-lab.ts';
import type { Guest, Image, Lab } from '../../../config/lab.ts';
import { getHostPaths } from '../../../config/paths.ts';
import { type Change, command } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { getParentDirectory } from '../../../steps/ownership.ts';
import type { SharedRootfsPaths } from '../../../steps/images/disk-image.ts';
import { task } from '../../../steps/task.ts';
import { getContainerUnitName, sharedDirectoryName } from './programs.ts';
import wipeContainerScript from './wipe-container.sh';

/* Containers share a read-only root filesystem. The `host` symlink in a container's directory points to it. */

const rootfsDirectory = '/var/lib/cluster-lab-systems';
const ociPrefix = 'oci-';

/** Returns the location of an image's root filesystem, which is named after the Debian release or OCI digest. */
export function getSharedRootfs({ install, path }: Image): SharedRootfsPaths {
  const digest = install.by === 'oci' ? install.digest : undefined;
  const name = 'suite' in install ? install.suite : ociPrefix + (digest?.slice(0, 12) ?? 'unknown');
  return { directory: `${rootfsDirectory}/${name}`, copyDirectory: getPathInImageDirectory(path, `@${name}`) };
}

/** Returns the host directory that holds a container's files. */
export const getContainerDirectory = ({ disk }: Pick<Guest, 'disk'>): string => disk.replace(/\.img$/, '');

/** Returns the name of the root filesystem at a path, such as `bookworm`. */
const getRootfsName = (path: string) => basename(path).replace(/^@/, '');

const readLinkTargets = async (host: HostReader, ...links: readonly string[]) =>
  links.length === 0 ? [] : (await host.read(['readlink', ...links])).stdout.split('\n').filter(Boolean);

/**
 * Plans the directories that a container writes to. Its domain file is written after them, so if that exists, a missing
 * directory has been lost, and replacing it with an empty one requires approval.
 */
async function planWritableDirectories({ host, on }: HostReaders, lab: Lab, guest: Guest): Promise<readonly Change[]> {
  const home = getContainerDirectory(guest);
  const directories = [{ path: `${home}/changes`, contents: `${guest.name}'s files` }];
  // One guest speaks for the shared directory, so that its loss is listed once.
  if (lab.sharedDirectory !== undefined && guest.name === (lab.existing[0] ?? guest.name))
    directories.push({
      path: `${getParentDirectory(home)}/${sharedDirectoryName}/changes`,
      contents: `the files in ${lab.sharedDirectory}`,
    });
  const [domainFile, ...found] = await Promise.all([
    on(guest.host).stat(guest.domainFile),
    ...directories.map(({ path }) => host.stat(path)),
  ]);
  return directories.flatMap(({ path, contents }, n) => {
    const destroys = domainFile && `${contents} (${path} is missing and would be recreated)`;
    return found[n] ? [] : command(['mkdir', '-p', path], { creates: path, destroys });
  });
}

/**
 * Links a new container to its root filesystem. If its OCI image has changed, the container is recreated, because
 * its files depend on the old image. Like a VM, an existing container keeps its Debian release.
 */
export function ensureRootfsLinked(lab: Lab, guest: Guest): Task {
  const { name, image } = guest;
  const home = getContainerDirectory(guest);
  const { directory, copyDirectory } = getSharedRootfs(image);
  return task({ title: `Link ${name} to its OS image`, invalidatesPlan: true }, async (readers) => {
    const { host } = readers;
    const [[found], availableAtStart, directories] = await Promise.all([
      readLinkTargets(host, `${home}/host`),
      host.list(rootfsDirectory),
      planWritableDirectories(readers, lab, guest),
    ]);
    const desired = getRootfsName(directory);
    const target = availableAtStart === undefined || availableAtStart.includes(desired) ? directory : copyDirectory;
    const link = command(sh('mkdir -p "$1/changes" && ln -s "$2" "$1/host"', home, target), {
      why: `link ${home}/host to ${target}`,
      creates: home,
      leavesNoProcess: true,
    });
    if (found === undefined) return [...directories, link];
    const isOci = [getRootfsName(found), desired].some((rootfs) => rootfs.startsWith(ociPrefix));
    if (!isOci || getRootfsName(found) === desired) return directories;
    const destroys = `all files on ${name} (its OS image has changed from ${getRootfsName(found)} to ${desired})`;
    return [
      ...directories,
      command(sh(wipeContainerScript, name, getContainerUnitName(name), home), {
        why: `shut down ${name} and delete its files in ${home}`,
        destroys,
      }),
      link,
    ];
  });
}

/** Removes OCI image copies that no guest or snapshot uses. Every image rebuild leaves one behind. */
export function ensureUnusedRootfsRemoved(lab: Lab): Task {
  const directory = getParentDirectory(lab.image.path);
  const { snapshots } = getHostPaths(lab);
  return task({ title: 'Remove unused OS images' }, async ({ host }) => {
    const [names = [], saved = []] = await Promise.all([host.list(directory), host.list(snapshots)]);
    const desired = lab.guests.map(({ image }) => getSharedRootfs(image).copyDirectory);
    const copies = names.filter((name) => name.startsWith(`@${ociPrefix}`)).map((name) => `${directory}/${name}`);
    const unused = copies.filter((path) => !desired.includes(path));
    if (unused.length === 0) return [];
    const files = await Promise.all(
      saved.map(async (snapshot) =>
        ((await host.list(`${snapshots}/${snapshot}`)) ?? []).map((file) => `${snapshots}/${snapshot}/${file}`),
      ),
    );
    const links = files.flat().filter((path) => path.endsWith('.host'));
    const inSnapshots = await readLinkTargets(host, ...links);
    // A link that could not be read may point to any of the images.
    if (inSnapshots.length < links.length) return [];
    return unused
      .filter((path) => !inSnapshots.includes(path))
      .map((path) => command(sh(removeRootfsScript, path), { why: `rm -rf ${path}` }));
  });
}

/** Renames the directory first, so that a partly deleted root filesystem is never left under its original name. */
const removeRootfsScript =
  'rm -rf --one-file-system "$1.old" && mv -T "$1" "$1.old" && rm -rf --one-file-system "$1.old"';
