import { hash } from 'node:crypto';
import { basename, join } from 'node:path/posix';
import type { SharedRootfsPaths } from '../../../steps/images/disk-image.ts';
import type { Lab } from '../../../config/lab.ts';
import { type OciDigestMap, toSkopeoReference, type OciSource, listOciSources } from '../../../config/oci.ts';
import { command, decodeText } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { Task } from '../../../model/step.ts';
import { task } from '../../../steps/task.ts';
import { removeSandboxDirCommand, inMountNamespaceArgv } from '../namespaces.ts';
import copyRootfsScript from './copy-rootfs.sh';
import type { SandboxPaths } from './paths.ts';

/*
 * Container root filesystems. Those that exist when a lab is created become overlay layers of its sandbox hosts. A
 * running host's layers cannot change, so any that are added later are copied into the image directory.
 */

const getCopyPath = ({ images }: SandboxPaths, { copyDirectory }: SharedRootfsPaths) =>
  join(images, basename(copyDirectory));

/**
 * Finds the sandbox hosts that have a root filesystem neither as a layer nor as a copy.
 * @returns undefined if the layers have not been set up yet
 */
async function findHostsWithoutRootfs(
  host: HostReader,
  sandboxHosts: readonly [SandboxPaths, ...SandboxPaths[]],
  rootfs: SharedRootfsPaths,
) {
  const [{ layers }] = sandboxHosts;
  const names = (await host.list(layers)) ?? [];
  if (names.length === 0) return undefined;
  const owners = [...new Map(sandboxHosts.map((sandboxHost) => [sandboxHost.images, sandboxHost])).values()];
  const [inLayers, copies] = await Promise.all([
    Promise.all(names.map((name) => host.stat(join(layers, name, rootfs.directory)))),
    Promise.all(owners.map((sandboxHost) => host.stat(getCopyPath(sandboxHost, rootfs)))),
  ]);
  return inLayers.some(Boolean) ? [] : owners.filter((_, n) => !copies[n]);
}

/**
 * Returns whether all of a lab's sandbox hosts have a container root filesystem.
 * The host argument is the machine that runs the sandbox.
 */
export const hasContainerRootfs = async (...args: Parameters<typeof findHostsWithoutRootfs>): Promise<boolean> =>
  (await findHostsWithoutRootfs(...args))?.length === 0;

/**
 * Copies a container root filesystem to the sandbox hosts that were created without it.
 * @param labCopy - the lab's copy of the image, which is removed afterwards
 */
export function ensureRootfsCopied(
  title: string,
  sandboxHosts: readonly [SandboxPaths, ...SandboxPaths[]],
  rootfs: SharedRootfsPaths,
  labCopy: string,
): Task {
  const [first] = sandboxHosts;
  const { machine } = first;
  // Stage the copy outside the image directory, where root in the sandbox could replace it with a symlink.
  const staging = `${labCopy}.copy`;
  const from = join(labCopy, 'root', rootfs.directory);
  return task({ title, cleanUp: [removeSandboxDirCommand(machine, staging)] }, async ({ host }) => {
    const [missing = [], inUse] = await Promise.all([
      findHostsWithoutRootfs(host, sandboxHosts, rootfs),
      readImagesInUse(host, first),
    ]);
    // `ensureImageTagsRecorded` no longer runs once a lab has switched from OCI images to Debian.
    const recordChanges =
      inUse && !inUse.includes(basename(labCopy)) ? [recordImagesCommand(first, [...inUse, basename(labCopy)])] : [];
    if (missing.length === 0) return recordChanges;
    const copyChanges = missing.map((sandboxHost) => {
      const to = getCopyPath(sandboxHost, rootfs);
      return command(inMountNamespaceArgv(machine, sh(copyRootfsScript, from, staging, to)), {
        why: `copy ${from} to ${to}`,
      });
    });
    return [...copyChanges, removeSandboxDirCommand(machine, labCopy), ...recordChanges];
  });
}

/**
 * A tag is a symlink whose target is the digest that an OCI image name resolved to at the last `lab up`. It saves
 * other commands from querying the registry. Each lab has its own tags, which are mirrored in the cache.
 */
const getTagFileName = (source: OciSource) =>
  `tag-${hash('sha256', JSON.stringify(toSkopeoReference(source))).slice(0, 16)}`;

/** Reads the digests of a lab's images from the tags in a directory. Untagged images are omitted. */
export async function readImageTagDigests(
  host: HostReader,
  directory: string,
  lab: Pick<Lab, 'guests'>,
): Promise<OciDigestMap> {
  const tags = listOciSources(lab).map(async (source) => {
    const digest = (await host.read(['readlink', join(directory, getTagFileName(source))])).stdout.trim();
    return /^[0-9a-f]{64}$/.test(digest) ? [[source.from, digest] as const] : [];
  });
  return new Map((await Promise.all(tags)).flat());
}

/** Writes the symlink $2 and, unless the cache has been deleted, its copy $3. */
const writeTagScript = 'ln -sfn "$1" "$2" && { ln -sfn "$1" "$3" || [ ! -d "${3%/*}" ]; }';

/** The file that lists the current cache names of the guest images, one per line. */
const imagesInUsePath = ({ systems }: SandboxPaths) => join(systems, 'in-use');

/** Reads the names in `imagesInUsePath`. Returns undefined if the lab has never used an OCI image. */
export const readImagesInUse = async (
  host: HostReader,
  sandboxHost: SandboxPaths,
): Promise<readonly string[] | undefined> =>
  decodeText(await host.readFile(imagesInUsePath(sandboxHost)))?.match(/\S+/g) ?? undefined;

function recordImagesCommand(sandboxHost: SandboxPaths, images: readonly string[]) {
  const write = sh('to=$1 && shift && printf "%s\\n" "$@" > "$to"', imagesInUsePath(sandboxHost), ...images);
  return command(write, { why: `record the images in use: ${images.join(', ')}` });
}

/**
 * Records a lab's tags and the images that it uses.
 * @param images - the images' cache names
 */
export function ensureImageTagsRecorded(
  title: string,
  sandboxHost: SandboxPaths,
  lab: Pick<Lab, 'guests'>,
  images: readonly string[],
): Task {
  const { systems, cache } = sandboxHost;
  return task({ title }, async ({ host }) => {
    const [tags, inUse] = await Promise.all([
      readImageTagDigests(host, systems, lab),
      host.readFile(imagesInUsePath(sandboxHost)),
    ]);
    const tagChanges = listOciSources(lab).flatMap((source) => {
      const { from, digest } = source;
      if (digest === undefined || tags.get(from) === digest) return [];
      const links = [systems, cache].map((directory) => join(directory, getTagFileName(source)));
      return command(sh(writeTagScript, digest, ...links), {
        why: `record that image ${from} resolves to digest ${digest.slice(0, 12)}`,
      });
    });
    if (decodeText(inUse) === images.map((name) => `${name}\n`).join('')) return tagChanges;
    return [...tagChanges, recordImagesCommand(sandboxHost, images)];
  });
}
