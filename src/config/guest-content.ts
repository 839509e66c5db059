import type { SourceLocation } from '../model/errors.ts';

/* What the user puts into the guests: packages, local files and directories, and commands. */

/** User-defined provisioning for a guest, applied in this order: packages, files, commands. */
export interface GuestSetup {
  readonly packages: readonly string[];
  readonly packageFiles: readonly LocalFile[];
  readonly files: readonly SetupFile[];
  readonly run: readonly SetupCommand[];
  /** The services that must not start, because only lab needs their packages. */
  readonly disabledServices?: ServicesByPackage;
}

/** Maps package names to systemd units. */
export type ServicesByPackage = Readonly<Record<string, readonly string[]>>;

/** A command to run in a guest. */
export interface SetupCommand {
  /** An sh(1) command, or a script that starts with `#!`. */
  readonly text: string;
  /** The command is rerun when one of these changes. Each is a `files[].from` or an item of `packageFiles`. */
  readonly files: readonly (LocalFile | LocalDirectory)[];
}

/** A file or a directory to copy into a guest. */
export interface SetupFile {
  readonly from: LocalFile | LocalDirectory;
  readonly to: string;
  /**
   * Defaults to 0644 (0755 if executable), or stricter if `from` is secret. Files in a directory keep their modes.
   */
  readonly mode?: number;
  readonly isProgram?: true;
  /** Where `to` is in lab.yaml, for error messages. */
  readonly place: SourceLocation;
}

/** A file on the machine running lab. */
export interface LocalFile {
  /** The absolute path. Symlinks are not resolved. */
  readonly path: string;
  /** The basename. */
  readonly name: string;
  /**
   * Reads the file and caches its contents. The file must not be large (`isLarge`).
   * @throws InvalidInputError pointing at the entry in lab.yaml if the file is unreadable
   */
  read(): Uint8Array;
  /** Returns the permission bits. Throws like `read`. */
  mode(): number;
  /** Returns the size in bytes. Throws like `read`. */
  size(): number;
  /** Checks whether the file exceeds 1 MiB, in which case it is copied without `read`. Throws like `read`. */
  isLarge(): boolean;
  /** Returns the SHA-256 digest in hex. Throws like `read`. */
  digest(): string;
}

/** The `cluster.resources` file. */
export interface ResourceFile extends Pick<LocalFile, 'mode' | 'name' | 'path'> {
  /**
   * Reads the file as text with Unix line endings, and caches it.
   * @throws InvalidInputError if the file is unreadable, too large or not text
   */
  text(): string;
}

/** A directory on the machine running lab. Each method rereads it and throws InvalidInputError on failure. */
export interface LocalDirectory extends Pick<LocalFile, 'path' | 'name'> {
  /** Returns the path with symlinks resolved. */
  realPath(): string;
  /** Lists the directory itself and everything below it, except for lab's reports and state. */
  entries(): readonly LocalDirectoryEntry[];
  /** Returns a SHA-256 digest of the names, modes and contents of `entries`. */
  digest(): string;
}

/** A file, a directory or a symbolic link in a local directory. */
export interface LocalDirectoryEntry {
  /** The path relative to that directory. */
  readonly name: string;
  readonly kind: 'file' | 'directory' | 'link';
  /** The permission bits. */
  readonly mode: number;
  /** The size in bytes for a file, otherwise 0. */
  readonly size: number;
  /** The absolute path. */
  readonly path: string;
  /**
   * Returns a file's SHA-256 digest, a symlink's target, or an empty string for a directory.
   * @throws InvalidInputError
   */
  readonly content: () => string;
}

/** A local directory that is mounted in the guests (mounts.ts). */
export interface Mount {
  readonly from: LocalDirectory;
  /** The mount point in the guests. */
  readonly to: string;
  readonly writable: boolean;
  /** Where the mount is in lab.yaml, for error messages. */
  readonly place: SourceLocation;
}

/**
 * Checks whether a local file is secret, meaning not world-readable. The plan hides such a file's contents.
 * @throws InvalidInputError
 */
export const isSecretFile = (local: Pick<LocalFile, 'mode'>): boolean => (local.mode() & 0o004) === 0;

/** Whether a local file's owner may execute it. This is the only permission bit that Git tracks. */
export const hasExecutableBit = (local: Pick<LocalFile, 'mode'>): boolean => (local.mode() & 0o100) !== 0;
