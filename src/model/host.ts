/**
 * Identifies a machine that can run commands: `local` for the one running lab, a host's name (`host`, or `dom0` for
 * Xen), or a guest's name.
 */
export type HostName = string;

/** Formats a host's name for use in messages. */
export const formatHostName = (name: HostName): string => (name === 'local' ? 'this machine' : name);

/** A program and its arguments. Only the code in `hosts/` converts them to a shell command. */
export type Argv = readonly [string, ...string[]];

/** The result of a command that exited, whether it succeeded or failed. */
export interface CommandResult {
  readonly argv: Argv;
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** How a command ended, as reported by the machine that ran it. Only `lost` leaves it in doubt. */
export type CommandEnding =
  | { readonly ending: 'exited'; readonly code: number }
  // A signal that lab did not send, such as `SIGKILL` from the OOM killer.
  | { readonly ending: 'signalled'; readonly signal: string }
  // In these two cases, lab has stopped the command and its children, but not the daemons that it started.
  | { readonly ending: 'timed-out'; readonly timeoutMs: number }
  | { readonly ending: 'cancelled' }
  // The command started, but no report of its end arrived. It may still be running.
  | { readonly ending: 'lost'; readonly reason: string; readonly stop: CommandStopper };

/** Reconnects and stops a command if it is still running. Returns whether it is now known to have ended. */
export type CommandStopper = (timeoutMs: number) => Promise<boolean>;

/** A command's ending, with the output that arrived until then. See also src/util/run-or-throw.ts. */
export type CommandOutcome = Omit<CommandResult, 'code'> & CommandEnding;

/** The result of stat(2). Symlinks are followed. */
export interface FileStat {
  readonly kind: 'file' | 'directory' | 'block' | 'other';
  /** The apparent size in bytes. */
  readonly size: number;
  /** The allocated size in bytes, which is less than `size` for a sparse file. */
  readonly allocated: number;
  /** The permission bits, such as 0o600. */
  readonly mode: number;
  /** The modification time in seconds since the epoch, or Infinity for a file that the plan will write. */
  readonly modified: number;
}

/** Reads files from a host or from a guest's disk. */
export interface FileReader {
  /** Returns a file's content, or undefined if it does not exist. */
  readFile(path: string): Promise<Uint8Array | undefined>;
  readonly stat: (path: string) => Promise<FileStat | undefined>;
  /** Returns a file's hex SHA-256 digest. It is computed on the host so that secrets never leave it. */
  readonly digest: (path: string) => Promise<string | undefined>;
  /** Returns a directory's sorted entries, or undefined if it does not exist. */
  list(path: string): Promise<readonly string[] | undefined>;
}

/**
 * Read-only access to a host. Concurrent reads are batched, so use `Promise.all` where possible.
 * @throws NotReadyError if the host is not running
 * @throws UnreachableError if the connection is lost
 * @throws FileReadError if a file cannot be read
 */
export interface HostReader extends FileReader {
  readonly name: HostName;
  /** Runs a read-only command, which must be on the allowlist in src/hosts/read-only.ts. */
  read(argv: Argv, input?: string): Promise<CommandResult>;
  /**
   * Reads a stopped guest's root filesystem from a raw image using debugfs, without mounting it.
   * @param image - the image path, followed by `?offset=BYTES` if the filesystem does not start at the beginning.
   *   `createImageFileReader` (src/facts/image-root.ts) adds that suffix.
   */
  disk(image: string): FileReader;
}

/** File content that may be too large to hold in memory. */
export interface LargeContent {
  /** In bytes. */
  readonly length: number;
  /** Returns the hex SHA-256 digest. */
  readonly digest: () => string;
  readonly stream: () => AsyncIterable<Uint8Array>;
}

/** Options for `Host.run`. */
export interface CommandOptions {
  /** Set if a script starts no daemon, which lets it share a shell like the programs in shell-pool.ts. */
  readonly leavesNoProcess?: boolean;
  /** Data for stdin. Pass secrets this way, because command arguments are visible to other users. */
  readonly input?: string | Uint8Array;
  /** An alternative to `input` for data that may not fit in memory. `run` rethrows stream errors. */
  readonly stream?: LargeContent['stream'];
  /** The host stops the command after this time, even if lab has lost the connection. Default: no limit. */
  readonly timeoutMs?: number;
  /** How long a cancelled command has between SIGTERM and SIGKILL. Default: 5 s. */
  readonly gracePeriodMs?: number;
  /** Called once while the command is running. LAB_INTERRUPT uses this to kill lab in the middle of a change. */
  readonly midway?: () => void;
  /** Called with each line of stdout and stderr while a long command is running. */
  readonly onLine?: (line: string) => void;
}

/** Read-write access to a host. Only changes and verifications receive one; planning uses a `HostReader`. */
export interface Host extends HostReader {
  /**
   * Runs a command once, and returns when its main process has ended.
   * @throws UnreachableError or NotReadyError if the command could not be started
   */
  run(argv: Argv, options?: CommandOptions): Promise<CommandOutcome>;
  /** Writes a file atomically, creating parent directories as needed. */
  writeFile(path: string, bytes: Uint8Array | LargeContent, mode: number, midway?: () => void): Promise<void>;
}

/** A kernel file lock. It is released automatically if the process or connection holding it dies or goes silent. */
export interface Lock {
  /** Calls `listener` once if the lock is lost before it is released. */
  onLost(listener: () => void): void;
  /** @param removeFile - also deletes the lock file; used when the lab no longer exists */
  release(removeFile?: boolean): Promise<void>;
}

/** The connections to a lab's hosts and guests. */
export interface HostPool {
  /** Returns the named host, always as the same object. The connection is opened on first use. */
  host(name: HostName): Host;
  /** Drops the connection to a host that has just been started or stopped. The next use reconnects. */
  forget(name: HostName): Promise<void>;
  /**
   * Acquires a kernel lock on a file on a host and writes `owner` to the file.
   * @param onWait - called if a command left over from a killed run must finish first
   * @param keys - if the holder admits one of these, its inner lock is acquired instead (hosts/lock.sh)
   * @throws LockHeldError if another run holds the lock; the message identifies that run
   */
  lock(
    name: HostName,
    path: string,
    owner: string,
    onWait: (message: string) => void,
    keys?: readonly string[],
  ): Promise<Lock>;
  /** Returns the `owner` text written by the lock's holder, or undefined if the lock is free. */
  lockHolder(name: HostName, path: string): Promise<string | undefined>;
  /** Cancels the running commands and fails the reads in flight. Later ones work as usual. */
  kill(): void;
  /** Returns the local command that runs a program on a host. Used by `lab ssh` and `lab console`. */
  argv(name: HostName, argv: Argv, tty: boolean): Promise<Argv>;
  /** Closes all connections permanently. Any reads in flight fail. */
  close(): Promise<void>;
}
