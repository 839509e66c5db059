import { createHash, hash } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import {
  assertWithinSizeLimit,
  type FileErrorFactory,
  readAtMost,
  readUserText,
  statRegularFile,
  translateFsErrors,
} from '../util/user-files.ts';
import { toInvalidInputError } from './config-errors.ts';
import { reportDirectoryName } from './report-directory.ts';
import { MiB } from './sizes.ts';
import type { ConfigKeyPath, YamlSource } from './yaml-source.ts';
import type { LocalDirectory, LocalDirectoryEntry, LocalFile, ResourceFile } from './guest-content.ts';

/*
 * Files and directories referenced by lab.yaml. They are read lazily, because some commands use the copy of
 * lab.yaml stored on the host, where these files do not exist.
 */

/** Each function takes a key path in lab.yaml and the filename configured there. */
export interface LocalFileResolver {
  readonly file: (path: ConfigKeyPath, configured: string) => LocalFile;
  readonly resourceFile: (path: ConfigKeyPath, configured: string) => ResourceFile;
  readonly directory: (path: ConfigKeyPath, configured: string) => LocalDirectory;
  readonly fileOrDirectory: (path: ConfigKeyPath, configured: string) => LocalFile | LocalDirectory;
}

/**
 * Creates a resolver for the local paths in lab.yaml.
 * @param labFile - the path of lab.yaml, which local paths are relative to
 * @param excludedDirectories - lab's state and cache directories, which are omitted from directory listings
 */
export function createLocalFileResolver(
  labFile: string,
  source: YamlSource,
  excludedDirectories: readonly string[] = [],
): LocalFileResolver {
  const toAbsolute = (configured: string) => resolve(dirname(labFile), configured);
  const getErrorFactory = (path: ConfigKeyPath, absolute: string) => (reason: string) =>
    toInvalidInputError(source, [{ path, message: `${absolute} ${reason}` }]);
  const file = (path: ConfigKeyPath, configured: string) =>
    createLocalFile(toAbsolute(configured), getErrorFactory(path, toAbsolute(configured)));
  const directory = (path: ConfigKeyPath, configured: string) =>
    createLocalDirectory(toAbsolute(configured), excludedDirectories, (absolute) => getErrorFactory(path, absolute));
  return {
    file,
    resourceFile(path, configured) {
      const absolute = toAbsolute(configured);
      let text: string | undefined;
      const read = () => (text ??= readResourceFile(absolute, getErrorFactory(path, absolute)));
      return { ...file(path, configured), text: read };
    },
    directory,
    fileOrDirectory: (path, configured) =>
      (fs.existsSync(`${toAbsolute(configured)}/.`) ? directory : file)(path, configured),
  };
}

/**
 * Reads the `cluster.resources` file, with Unix line endings, because neither bash nor crm accepts others. A lone CR
 * among line feeds is data.
 * @throws InvalidInputError, or the result of `createError`
 */
export function readResourceFile(path: string, createError?: FileErrorFactory): string {
  const text = readUserText(path, 'a resource file', createError);
  return text.replaceAll(text.includes('\n') ? '\r\n' : '\r', '\n');
}

function createLocalFile(path: string, createError: FileErrorFactory): LocalFile {
  let stat: fs.Stats | undefined;
  let bytes: Uint8Array | undefined;
  let digest: string | undefined;
  const statOnce = () => {
    stat ??= statRegularFile(path, createError);
    assertWithinSizeLimit(stat.size, 'a copied file', createError);
    return stat;
  };
  const isLarge = () => statOnce().size > MiB;
  const read = () => {
    statOnce();
    bytes ??= translateFsErrors(createError, () => readAtMost(path, MiB + 1));
    // Files in /proc report a size of 0.
    if (bytes.length > MiB) throw createError('is larger than its reported size');
    return bytes;
  };
  return {
    path,
    name: basename(path),
    read,
    isLarge,
    size: () => statOnce().size,
    mode: () => statOnce().mode & 0o777,
    digest: () =>
      (digest ??= isLarge() ? translateFsErrors(createError, () => hashFile(path)) : hash('sha256', read())),
  };
}

/** The digests computed by this process, each with the file's state at the time. */
const digestCache = new Map<string, { readonly state: string; readonly digest: string }>();

/** Hashes a file in chunks, unless it is unchanged since the last call. */
function hashFile(path: string): string {
  const { ino, size, ctimeNs } = fs.statSync(path, { bigint: true });
  const state = `${ino} ${size} ${ctimeNs}`;
  const cached = digestCache.get(path);
  if (cached?.state === state) return cached.digest;
  const hasher = createHash('sha256');
  const chunk = Buffer.allocUnsafe(Math.min(MiB, Number(size) + 1));
  const descriptor = fs.openSync(path, 'r');
  try {
    for (let length; (length = fs.readSync(descriptor, chunk)) > 0;) hasher.update(chunk.subarray(0, length));
  } finally {
    fs.closeSync(descriptor);
  }
  const digest = hasher.digest('hex');
  digestCache.set(path, { state, digest });
  return digest;
}

function createLocalDirectory(
  path: string,
  excludedDirectories: readonly string[],
  getErrorFactory: (path: string) => FileErrorFactory,
): LocalDirectory {
  const realPath = () =>
    translateFsErrors(getErrorFactory(path), () => {
      if (!fs.statSync(path).isDirectory()) throw getErrorFactory(path)('is not a directory');
      // A guest may have made a mounted directory inaccessible to this user. `entries` checks access itself.
      return fs.realpathSync(path);
    });
  function entries(): readonly LocalDirectoryEntry[] {
    const excluded = excludedDirectories
      .filter((directory) => fs.existsSync(directory))
      .map((directory) => fs.realpathSync(directory));
    return [...walk(realPath(), '.', excluded, getErrorFactory)];
  }
  const toDigestInput = ({ name, mode, content }: LocalDirectoryEntry) => [name, mode, content()];
  const digest = () => hash('sha256', JSON.stringify(entries().map(toDigestInput)));
  return { path, name: basename(path), realPath, entries, digest };
}

/** Yields an entry and everything below it. Never follows symlinks, so it cannot escape the directory. */
function* walk(
  root: string,
  name: string,
  excluded: readonly string[],
  getErrorFactory: (path: string) => FileErrorFactory,
): Generator<LocalDirectoryEntry> {
  const path = join(root, name);
  const createError = getErrorFactory(path);
  // An editor may have removed its temporary file by now.
  const stat = translateFsErrors(createError, () => fs.lstatSync(path, { throwIfNoEntry: false }));
  if (!stat && name.includes('\uFFFD')) throw createError('has a name that is not valid UTF-8');
  if (!stat) return;
  const common = { name, path, mode: stat.mode & 0o777, size: 0 };
  if (stat.isSymbolicLink()) {
    const target = translateFsErrors(createError, () => fs.readlinkSync(path));
    yield { ...common, kind: 'link', content: () => target };
  } else if (stat.isFile()) {
    translateFsErrors(createError, () => fs.accessSync(path, fs.constants.R_OK));
    assertWithinSizeLimit(stat.size, 'a copied file', createError);
    yield {
      ...common,
      kind: 'file',
      size: stat.size,
      content: () => translateFsErrors(createError, () => hashFile(path)),
    };
  } else if (
    stat.isDirectory() &&
    (name === '.' || !(excluded.includes(path) || basename(name) === reportDirectoryName))
  ) {
    yield { ...common, kind: 'directory', content: () => '' };
    for (const child of translateFsErrors(createError, () => fs.readdirSync(path)).sort())
      yield* walk(root, join(name, child), excluded, getErrorFactory);
  }
}
