import { hash } from 'node:crypto';
import { join } from 'node:path/posix';
import { quoteArgv } from '../../model/quote.ts';
import { sharedConnectionArgv } from '../../hosts/ssh.ts';
import type { SandboxMachine } from '../../config/lab.ts';
import { type Change, command, assignChangesToHost, describeChange, decodeText } from '../../model/change.ts';
import { NotReadyError } from '../../model/errors.ts';
import type { CommandResult, HostReader } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import type { HostReaders, Step, Task } from '../../model/step.ts';
import { task } from '../../steps/task.ts';
import archive from '../../steps/trees/archive.sh';
import createStagingDirectoryScript from './create-staging-directory.sh';
import finishImage from './finish-image.sh';
import {
  inUserNamespaceArgv,
  removeSandboxDirCommand,
  chownToSandboxArgvs,
  inMountNamespaceArgv,
} from './namespaces.ts';
import sendImage from './send-image.sh';
import copyCachedImageScript from './copy-cached-image.sh';
import { typicalRootfsBytes } from '../../steps/images/debian-image.ts';
import { advise, otherLabCommand } from '../../model/hint.ts';

/*
 * The cache can be deleted at any time, so each image is built in the lab's directory and the lab uses only that
 * copy. A second copy goes into the cache to spare later labs the build. No locking is needed: two labs may build
 * the same image concurrently, and each lab verifies what it copies from the cache.
 */

/** Describes how to build a cacheable image. */
export interface ImageBuildSpec {
  /** The image's directory name, from `getCachedImageName`. */
  readonly name: string;
  /** Returns the changes that build the image in `root`, using `work` for temporary files. */
  readonly build: (root: string, work: string, machine: SandboxMachine) => readonly Change[];
  /** Returns a change that runs as the user before `build`. It can run only on the local machine. */
  readonly fetch?: (work: string) => Change;
  /** For a layer that is tied to one build of another image, the directory of the lab's copy of that image. */
  readonly base?: string;
}

/**
 * Returns an image's directory name, such as `box-6ecf8bd892f300b4`. The hash covers the directory layout
 * (image-helpers.sh), so that an image from an older release, which may still be in use, is not mistaken for a
 * corrupt one.
 * @param key - identifies how the image is built
 */
export const getCachedImageName = (kind: string, key: string) =>
  `${kind}-${hash('sha256', `${key} with a digest`).slice(0, 16)}`;

/** An image's paths on one machine. */
export interface ImageLocations {
  readonly machine: SandboxMachine;
  /** The lab's private copy. */
  readonly labCopy: string;
  /** The cached copy, and its temporary path while it is being written. */
  readonly cached: string;
  readonly cacheStaging: string;
}

/** An image that a lab's sandbox needs. */
interface ImageRequest {
  /** Its paths on the machine that runs the sandbox. */
  readonly forSandbox: ImageLocations;
  /** Its paths on the build machine. The same object as `forSandbox` unless that machine cannot build images. */
  readonly forBuild: ImageLocations;
  /**
   * Reads whether the sandbox has already been set up from the image, in which case it keeps what it has.
   * @param host - the machine that runs the sandbox
   */
  readonly isUsed: (host: HostReader) => Promise<boolean>;
}

const hasLabCopy = async (readers: HostReaders, { machine, labCopy }: ImageLocations) =>
  (await readers.on(machine.name).stat(join(labCopy, 'digest'))) !== undefined;

async function hasImage(readers: HostReaders, { forSandbox, isUsed }: ImageRequest): Promise<boolean> {
  const found = await Promise.all([isUsed(readers.on(forSandbox.machine.name)), hasLabCopy(readers, forSandbox)]);
  return found.includes(true);
}

/** Wraps commands to run as root, in a user namespace if necessary. The plan shows them without the wrapper. */
function wrapAsRoot(machine: SandboxMachine, changes: readonly Change[]): readonly Change[] {
  const wrapped = changes.map((change) => {
    if (change.is !== 'command') return change;
    const explain = (result: CommandResult) => explainDiskFull(result) ?? change.explain?.(result);
    return { ...change, argv: inMountNamespaceArgv(machine, change.argv), why: describeChange(change), explain };
  });
  return assignChangesToHost(machine.name, wrapped);
}

const explainDiskFull = ({ stderr }: CommandResult) =>
  /No space left on device|Disk quota exceeded/.test(stderr)
    ? advise(
        'to free up space, run: ',
        otherLabCommand('prune'),
        '; or set "directory" in lab.yaml to a path on a larger disk',
      )
    : undefined;

/** Copies an image from the cache. The files are hard-linked, so they use no extra disk space. */
const planCopyFromCache = ({ machine, cached, labCopy }: ImageLocations) =>
  wrapAsRoot(machine, [
    command(sh(copyCachedImageScript, cached, labCopy), {
      why: `use cached image ${cached}, or discard it if it is corrupt`,
      diskBytes: 0,
    }),
  ]);

/**
 * Stages an image, then finalises and caches it.
 * @param populate - the changes that write the image's files to `<labCopy>.new/root`
 */
function planImageCreation(
  { machine, labCopy, cached, cacheStaging }: ImageLocations,
  populate: readonly Change[],
): readonly Change[] {
  const staging = `${labCopy}.new`;
  return [
    ...wrapAsRoot(machine, [
      command(sh(createStagingDirectoryScript, staging), { why: `create staging directory ${staging}` }),
    ]),
    ...populate,
    ...wrapAsRoot(machine, [
      ...chownToSandboxArgvs(machine, staging).map((argv) =>
        command(argv, { why: `chown ${staging} to the sandbox's UID range` }),
      ),
      command(sh(finishImage, labCopy, cached, cacheStaging), {
        why: `finalise image ${labCopy} and cache it as ${cached}`,
        diskBytes: typicalRootfsBytes,
      }),
    ]),
  ];
}

const planStagingCleanup = ({ machine, labCopy, cacheStaging }: ImageLocations) =>
  [`${labCopy}.new`, cacheStaging].map((path) => removeSandboxDirCommand(machine, path));

/** The file in a layer that records the digest of its base image. */
const baseDigestPath = 'root/digest-of-base';

/** Returns whether the lab's layer belongs to an earlier build of its base, with different package versions. */
async function hasStaleBase({ on }: HostReaders, { forSandbox, isUsed }: ImageRequest, base: string): Promise<boolean> {
  const host = on(forSandbox.machine.name);
  const paths = [join(forSandbox.labCopy, baseDigestPath), join(base, 'digest')];
  const [recordedDigest, baseDigest] = await Promise.all(
    paths.map(async (path) => decodeText(await host.readFile(path))),
  );
  return recordedDigest !== undefined && recordedDigest !== baseDigest && !(await isUsed(host));
}

/** Prefixes a build's progress messages with the reason for the wait. */
function withCacheMissProgress(change: Change): Change {
  if (change.is !== 'command' || !change.progress) return change;
  const { progress } = change;
  return { ...change, progress: (report) => progress((text) => report(`building (not cached yet): ${text}`)) };
}

/** Provides a lab with an image, copying it from a cache if it is intact there and building it otherwise. */
export function ensureCachedImage(title: string, { build, fetch, base }: ImageBuildSpec, request: ImageRequest): Task {
  const { forSandbox, forBuild } = request;
  const allLocations = [...new Set([forSandbox, forBuild])];
  // The step is replanned after a corrupt image is removed. Other labs may populate the cache in the meantime.
  const waitPolicy = { timeoutMs: 0, maxRetries: 5 };
  return task({ title, waitPolicy, cleanUp: allLocations.flatMap(planStagingCleanup) }, async (readers) => {
    if (base !== undefined && (await hasStaleBase(readers, request, base)))
      return [forSandbox.cached, forSandbox.labCopy].map((path) => removeSandboxDirCommand(forSandbox.machine, path));
    if (await hasImage(readers, request)) return [];
    for (const locations of allLocations) {
      if (await hasLabCopy(readers, locations)) return [];
      if (await readers.on(locations.machine.name).stat(locations.cached)) return planCopyFromCache(locations);
    }
    const staging = `${forBuild.labCopy}.new`;
    const { machine } = forBuild;
    const work = join(staging, 'work');
    const fetchChanges = assignChangesToHost(machine.name, fetch ? [fetch(work)] : []);
    const buildChanges = build(join(staging, 'root'), work, machine).map(withCacheMissProgress);
    const recordBase = base === undefined ? [] : [command(['cp', join(base, 'digest'), join(staging, baseDigestPath)])];
    return planImageCreation(forBuild, [...fetchChanges, ...wrapAsRoot(machine, [...buildChanges, ...recordBase])]);
  });
}

/** Device nodes are left out of the archive, because each sandbox host creates its own. */
const deviceExcludes = ['--exclude=./dev/*', '--exclude=./var/lib/*/root/dev/*'];
const packArgs = ['--use-compress-program=gzip -1', '--warning=no-file-changed', ...deviceExcludes, '.'];
/** tar(1) exits with 1 if a file changes, which happens when another lab adds or removes a hard link. */
const packScript = `${archive}pack "$@" || [ $? = 1 ]`;
/** tar(1) runs in a user namespace so that it records file owners as the sandbox sees them. */
const packCommandLine = quoteArgv(inUserNamespaceArgv(sh(packScript, ...packArgs)));

/** Unpacks the archive on stdin into the new directory $1. */
const unpackScript = `${archive}mkdir "$1" && unpack -C "$1" -zf -`;

/**
 * Uploads an image from the local machine to the machine that runs the sandbox.
 * @param build - the step that builds the image
 */
export function ensureImageUploaded(title: string, build: Step, request: ImageRequest): Task {
  const { forSandbox, forBuild } = request;
  const { machine, labCopy } = forSandbox;
  const { login } = machine;
  return task({ title, cleanUp: planStagingCleanup(forSandbox) }, async (readers) => {
    if (!login || (await hasImage(readers, request))) return [];
    if (!(await hasLabCopy(readers, forBuild))) throw new NotReadyError(build.id);
    const receive = sharedConnectionArgv(login, inMountNamespaceArgv(machine, sh(unpackScript, `${labCopy}.new/root`)));
    const upload = command(sh(sendImage, forBuild.labCopy, packCommandLine, ...receive), {
      why: `copy ${forBuild.labCopy} to ${machine.name}`,
      explain: explainDiskFull,
      timeoutMs: 3_600_000,
    });
    return [...planImageCreation(forSandbox, [upload]), removeSandboxDirCommand(forBuild.machine, forBuild.labCopy)];
  });
}
