import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { dirname } from 'node:path';
import { readCached } from './read-cache.ts';

/** A mount point and the real directory that backs it. */
export interface MountPoint {
  readonly at: string;
  root(): string;
}

/**
 * Real paths known to be directories rather than symlinks. Most paths share a prefix, so this avoids most lstat(2)
 * calls.
 */
const directoryCache = new Set<string>();

/** Call this whenever a symlink may have replaced a directory: before each command and after a removal. */
export const clearDirectoryCache = (): void => directoryCache.clear();

/**
 * One machine's files, stored in a real directory that symlinks cannot escape. Mounts are emulated by redirecting
 * paths under a mount point to another directory. Written files are stamped with the simulated time, in whole
 * seconds.
 */
export class FileTree {
  readonly root: string;
  readonly #clock: () => number;
  readonly #mounts: () => readonly MountPoint[];
  /** Whether a file must stay invisible for now, even though it exists. */
  readonly #isHidden: (path: string) => boolean;

  constructor(
    root: string,
    clock: () => number,
    mounts: () => readonly MountPoint[] = () => [],
    isHidden: (path: string) => boolean = () => false,
  ) {
    this.root = root;
    this.#clock = clock;
    this.#mounts = mounts;
    this.#isHidden = isHidden;
  }

  /** Returns a file's path on the real machine, following symlinks. `keepLink` leaves the last one unresolved. */
  realPath(path: string, keepLink = false): string {
    const [directory, name] = splitPath(path.replace(/\/+$/, ''));
    // `.` and `..` are never symlinks, and an unresolved trailing `..` would escape the tree.
    if (!keepLink || ['', '.', '..'].includes(name)) return this.#locate(this.#resolve(path, 0));
    return this.#locate(`${this.#resolve(directory, 0)}/${name}`);
  }

  /** Resolves all symlinks in a path, like `readlink -m`. */
  canonicalize(path: string): string {
    return this.#resolve(path, 0) || '/';
  }

  /** Resolves links, `.` and `..`. The root is ''. */
  #resolve(path: string, links: number): string {
    if (path === '' || path === '/') return '';
    const [directory, name] = splitPath(path);
    const parent = this.#resolve(directory, links);
    if (name === '' || name === '.') return parent;
    if (name === '..') return parent.slice(0, Math.max(0, parent.lastIndexOf('/')));
    const location = this.#locate(`${parent}/${name}`);
    if (!isLink(location)) return `${parent}/${name}`;
    if (links >= 40) throw new Error(`${path}: Too many levels of symbolic links`);
    const target = readlinkSync(location);
    return this.#resolve(target.startsWith('/') ? target : `${parent}/${target}`, links + 1);
  }

  /** Maps a canonical path to its real path. If several mounts cover it, the last one wins. */
  #locate(path: string): string {
    const mount = this.#mounts().findLast(({ at }) => path === at || path.startsWith(`${at}/`));
    return mount ? mount.root() + path.slice(mount.at.length) : this.root + path;
  }

  stat(path: string): Stats | undefined {
    if (this.#isHidden(path)) return undefined;
    return ignoreMissing(() => {
      const stat = lstat(this.realPath(path, true));
      return stat?.isSymbolicLink() ? lstat(this.realPath(path)) : stat;
    });
  }

  has(path: string): boolean {
    return this.stat(path) !== undefined;
  }

  isDirectory(path: string): boolean {
    return this.stat(path)?.isDirectory() ?? false;
  }

  /** Reads a file. Returns undefined if it does not exist. */
  read(path: string): Buffer | undefined {
    if (this.#isHidden(path)) return undefined;
    return ignoreMissing(() => {
      const realPath = this.realPath(path);
      // Missing files are common, and checking first is much faster than catching an exception.
      return readCached(`read ${realPath}`, () => (existsSync(realPath) ? readFileSync(realPath) : undefined));
    });
  }

  readText(path: string): string | undefined {
    return this.read(path)?.toString();
  }

  /** Lists a directory's entries in sorted order. Returns undefined if it does not exist. */
  list(path: string): readonly string[] | undefined {
    const names = ignoreMissing(() => {
      const realPath = this.realPath(path);
      return readCached(`list ${realPath}`, () => (existsSync(realPath) ? readdirSync(realPath).sort() : undefined));
    });
    return names?.filter((name) => !this.#isHidden(path === '/' ? `/${name}` : `${path}/${name}`));
  }

  makeDirectory(path: string, mode = 0o755): void {
    if (this.isDirectory(path)) return;
    if (path === '/') {
      mkdirSync(this.root, { recursive: true });
      return;
    }
    this.makeDirectory(dirname(path));
    mkdirSync(this.realPath(path));
    chmodSync(this.realPath(path), mode);
  }

  /**
   * Writes a file atomically by renaming a temporary file. A symlink at `path` is replaced, not followed. The
   * temporary file is kept outside the tree, because on a real machine the shell removes it even if lab is killed.
   */
  write(path: string, bytes: Uint8Array | string, mode = 0o644, midway?: () => void): void {
    this.makeDirectory(dirname(path));
    const content = Buffer.from(bytes);
    const temporary = `${this.root}.${process.pid}.tmp`;
    if (midway) {
      writeFileSync(temporary, content.subarray(0, content.length / 2), { mode: 0o600 });
      midway();
    }
    writeFileSync(temporary, content, { mode: 0o600 });
    chmodSync(temporary, mode);
    this.#stamp(temporary);
    renameSync(temporary, this.realPath(path, true));
  }

  remove(path: string): void {
    rmSync(this.realPath(path, true), { recursive: true, force: true });
    clearDirectoryCache();
  }

  link(path: string, target: string): void {
    this.makeDirectory(dirname(path));
    this.remove(path);
    symlinkSync(target, this.realPath(path, true));
  }

  append(path: string, text: string): void {
    this.write(path, (this.readText(path) ?? '') + text);
  }

  /** Sets a file's timestamps to the simulated time. */
  touch(path: string): void {
    this.#stamp(this.realPath(path));
  }

  #stamp(realPath: string): void {
    utimesSync(realPath, this.#clock(), this.#clock());
  }

  /** Stamps hand-edited files with the simulated time. They are recognised by their fractional timestamps. */
  restampEditedFiles(directory: string): void {
    for (const name of this.list(directory) ?? []) {
      const path = `${directory}/${name}`;
      const stat = ignoreMissing(() => lstat(this.realPath(path, true)));
      if (stat?.isDirectory()) this.restampEditedFiles(path);
      else if (stat?.isFile() && stat.mtimeMs % 1000 !== 0) this.touch(path);
    }
  }
}

/** Splits a path into its directory and last component. */
function splitPath(path: string): readonly [directory: string, name: string] {
  const slash = path.lastIndexOf('/');
  return [path.slice(0, Math.max(0, slash)), path.slice(slash + 1)];
}

function lstat(realPath: string): Stats | undefined {
  return readCached(realPath, () => lstatSync(realPath, { throwIfNoEntry: false }));
}

function isLink(realPath: string): boolean {
  if (directoryCache.has(realPath)) return false;
  const stat = lstat(realPath);
  if (stat?.isDirectory()) directoryCache.add(realPath);
  return stat?.isSymbolicLink() ?? false;
}

/** Returns undefined if the path is missing, passes through a file or is invalid (too long, or contains NUL). */
function ignoreMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? '';
    if (['ENOENT', 'ENOTDIR', 'EISDIR', 'ENAMETOOLONG', 'ERR_INVALID_ARG_VALUE'].includes(code)) return undefined;
    throw error;
  }
}
