import { setMaxListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { LabError, getErrorMessage, RefusedError } from '../model/errors.ts';
import type {
  Argv,
  FileReader,
  Host,
  HostName,
  LargeContent,
  CommandOutcome,
  CommandResult,
  CommandOptions,
} from '../model/host.ts';
import { sh, unsafePathExitCode } from '../model/sh.ts';
import { assertExited, assertSucceeded, runToExit } from '../util/run-or-throw.ts';
import type { HostChannel } from './channel.ts';
import { repeatReadIfKilled } from './killed-reads.ts';
import { ShellPool } from './shell-pool.ts';
import { lockHolderScriptlet } from './lock.ts';
import { quoteArgv } from '../model/quote.ts';
import { assertReadOnlyCommand } from './read-only.ts';
import { PersistentShell } from './shell.ts';
import writeScript from './write-file.sh';
import * as scripts from './scriptlets.ts';

/** The outcome of a read or command. `code` is the exit code, or undefined if there is none. */
interface Outcome {
  readonly ending?: CommandOutcome['ending'];
  readonly code?: number;
  readonly stderr: string;
}

/**
 * Called when a read or command starts; the returned function is called when it finishes. Stdin, file contents and
 * stdout may be secret, so the first two are never passed and `Outcome` hides the third.
 */
export type CommandObserver = (host: HostName, operation: string) => (outcome: Outcome) => void;

/** A scriptlet that has not been sent yet. */
interface PendingRead extends Pick<scripts.Scriptlet<unknown>, 'text' | 'joint'> {
  readonly resolve: (result: scripts.ScriptletResult) => void;
  readonly reject: (error: unknown) => void;
}

/** If a batch of reads takes longer than this, the connection is considered lost. */
const batchTimeoutMs = 180_000;

/**
 * Yields a stream's chunks. Errors are recorded in `failures` because the consumer may not notice the truncation.
 */
async function* streamUntilError(stream: LargeContent['stream'], failures: unknown[]): AsyncGenerator<Uint8Array> {
  const chunks = stream()[Symbol.asyncIterator]();
  try {
    for (;;) {
      const chunk = await chunks.next().catch((error: unknown) => void failures.push(error));
      if (!chunk || chunk.done) return;
      yield chunk.value;
    }
  } finally {
    await chunks.return?.();
  }
}

/**
 * A host accessed through a POSIX shell. Reads are batched and sent to one long-lived shell. Commands run in
 * separate processes so that they do not block reads.
 */
export class ShellHost implements Host {
  readonly name: string;
  /** The path of the lab's lock file. Undefined unless this run holds the lock. */
  lockFile: string | undefined;
  /** Whether files may be written to other users' directories, such as a service's own /etc/kea in a guest. */
  trustsOtherUsers = false;
  /** Aborted to cancel the running commands, and then replaced. */
  #cancellation = new AbortController();
  readonly #shellPool: ShellPool;
  readonly #open: () => Promise<HostChannel>;
  protected readonly observe: CommandObserver;
  readonly #getOuterLockFile: () => string | undefined;
  #channel: Promise<HostChannel> | undefined;
  /** The channels for `close` to close. A replaced channel stays open until then because it may still be in use. */
  readonly #opened = new Set<Promise<HostChannel>>();
  /** Once set, every use of the host fails with this error. */
  #fatalError: Error | undefined;
  #shell: PersistentShell | undefined;
  readonly #pending: PendingRead[] = [];
  /** The queued reads' results, keyed by scriptlet text so that identical reads run only once per batch. */
  readonly #pendingResults = new Map<string, Promise<scripts.ScriptletResult>>();
  /** Resolves when the current batch finishes. Batches run one at a time because they share an output stream. */
  #batch: Promise<void> = Promise.resolve();

  /**
   * @param getOuterLockFile - for sandbox hosts and guests: returns the lab's lock file on the machine through which
   *   they are reached, if this run holds that lock
   */
  constructor(
    name: string,
    open: () => Promise<HostChannel>,
    observe: CommandObserver = () => () => {},
    getOuterLockFile = (): string | undefined => undefined,
  ) {
    this.name = name;
    this.#shellPool = new ShellPool(name);
    this.#open = open;
    this.observe = observe;
    this.#getOuterLockFile = getOuterLockFile;
  }

  /** Returns the open channel, reconnecting if the connection was lost or a read failed. */
  async channel(): Promise<HostChannel> {
    this.#assertUsable();
    const channel = this.#channel;
    // A failure to open the channel has already been reported to the original caller.
    const isLost = (await channel?.catch(() => undefined))?.isLost();
    // Another call may have replaced the channel during the `await`. If so, keep the replacement.
    if (isLost && this.#channel === channel) this.#channel = undefined;
    const opening = (this.#channel ??= this.#open());
    this.#opened.add(opening);
    opening.catch(() => {
      if (this.#channel === opening) this.#channel = undefined; // The next call tries again.
    });
    return opening;
  }

  async read(argv: Argv, input?: string): Promise<CommandResult> {
    assertReadOnlyCommand(argv);
    // Batched reads have no stdin.
    if (input !== undefined) return runToExit(this, argv, { input, timeoutMs: batchTimeoutMs });
    return repeatReadIfKilled(this.name, async () => {
      const { code, stdout, stderr } = await this.#enqueueRead(quoteArgv(argv));
      return { argv, code, stdout: stdout.toString(), stderr };
    });
  }

  readFile = async (path: string) => this.#read(scripts.fileContentScriptlet(path));
  stat = async (path: string) => this.#read(scripts.statScriptlet(path));
  digest = async (path: string) => this.#read(scripts.fileDigestScriptlet(path));
  list = async (path: string) => this.#read(scripts.directoryListingScriptlet(path));
  lockHolder = async (path: string) => this.#read(lockHolderScriptlet(path));

  disk(image: string): FileReader {
    return {
      readFile: (path) => this.#read(scripts.imageFileContentScriptlet(image, path)),
      stat: (path) => this.#read(scripts.imageFileStatScriptlet(image, path)),
      digest: (path) => this.#read(scripts.imageFileDigestScriptlet(image, path)),
      list: (path) => this.#read(scripts.imageListingScriptlet(image, path)),
    };
  }

  run(argv: Argv, options: CommandOptions = {}): Promise<CommandOutcome> {
    return this.#track(quoteArgv(argv), this.#run(argv, options));
  }

  async #track<T extends Outcome>(operation: string, work: Promise<T>): Promise<T> {
    const end = this.observe(this.name, operation);
    work.then(end, (error: unknown) => end({ stderr: getErrorMessage(error) }));
    return work;
  }

  async #run(argv: Argv, options: CommandOptions): Promise<CommandOutcome> {
    const { signal } = this.#cancellation;
    setMaxListeners(0, signal);
    const channel = await this.channel();
    this.#assertUsable();
    const failures: unknown[] = [];
    const source = options.stream;
    const stream = source && (() => streamUntilError(source, failures));
    const lockFile = this.lockFile ?? this.#getOuterLockFile();
    const outcome = await this.#shellPool.run(channel, lockFile, argv, { ...options, stream, signal });
    // No other error may hide that a command could still be running.
    if (outcome.ending === 'lost') return outcome;
    this.#assertUsable();
    for (const error of failures) throw error instanceof LabError ? error : new LabError(getErrorMessage(error));
    return outcome;
  }

  /**
   * Writes a file atomically.
   * @throws RefusedError if another user could redirect the path
   * @throws CommandFailedError if the write fails
   */
  async writeFile(path: string, bytes: Uint8Array | LargeContent, mode: number, midway?: () => void): Promise<void> {
    const trust = this.trustsOtherUsers ? ['any-owner'] : [];
    const argv = sh(writeScript, path, mode.toString(8), String(bytes.length), ...trust);
    const content = 'stream' in bytes ? { stream: bytes.stream } : { input: bytes };
    const outcome = await this.run(argv, { ...content, midway, leavesNoProcess: true });
    const result = assertExited(this.name, outcome, `write ${path}`);
    if (result.code === unsafePathExitCode)
      throw new RefusedError(
        `on ${this.name}: refusing to write ${path}: ${result.stderr.trim()}`,
        'another user could redirect the write with a symlink; ' +
          'make the parent directories writable only by root (chown, chmod go-w), or choose another path',
      );
    assertSucceeded(this.name, result, `write ${path}`);
  }

  /** Closes idle shells, which may hold the work lock (work-lock.ts) and would block the next run. */
  closeIdleShells(): void {
    this.#shellPool.close();
  }

  /** Cancels the running commands and fails the reads in flight. */
  kill(): void {
    this.#shell?.close();
    this.#cancellation.abort();
    this.#cancellation = new AbortController();
  }

  /** Like `kill`, but also makes all later reads and commands fail with `error`. */
  disable(error: Error): void {
    this.#fatalError = error;
    this.kill();
  }

  #assertUsable(): void {
    if (this.#fatalError) throw this.#fatalError;
  }

  async close(): Promise<void> {
    this.#shell?.close();
    this.#shell = undefined;
    this.#shellPool.close();
    const channels = [...this.#opened];
    this.#opened.clear();
    this.#channel = undefined;
    // Skip channels that failed to open.
    for (const channel of channels) {
      const opened = await channel.catch(() => undefined);
      await opened?.close();
    }
  }

  async #openShell(): Promise<PersistentShell> {
    const channel = await this.channel();
    if (!this.#channel) return this.#openShell(); // `close` was called while the channel was opening; retry.
    if (this.#shell === undefined || this.#shell.ended)
      this.#shell = new PersistentShell(channel.wrap(['sh']), this.name);
    return this.#shell;
  }

  async #read<T>(scriptlet: scripts.Scriptlet<T>): Promise<T> {
    return scriptlet.read(await this.#enqueueRead(scriptlet.text, scriptlet.joint), this.name);
  }

  #enqueueRead(text: string, joint?: PendingRead['joint']): Promise<scripts.ScriptletResult> {
    const pendingResult = this.#pendingResults.get(text);
    if (pendingResult) return pendingResult;
    const sent = new Promise<scripts.ScriptletResult>((resolve, reject) => {
      this.#pending.push({ text, joint, resolve, reject });
      // One batch contains all reads that start in the same turn of the event loop.
      if (this.#pending.length === 1) void setImmediate().then(() => this.#flush());
    });
    const result = this.#track(text, sent);
    this.#pendingResults.set(text, result);
    return result;
  }

  #flush(): void {
    this.#batch = this.#batch.then(async () => {
      // Yield once so that follow-up reads triggered by the previous results can join this batch.
      await setImmediate();
      const batch = this.#pending.splice(0);
      this.#pendingResults.clear();
      await this.#send(this.#coalesce(batch)).catch((error: unknown) => batch.forEach(({ reject }) => reject(error)));
    });
  }

  /** Coalesces a batch's reads that use the same program into a single invocation. */
  #coalesce(batch: readonly PendingRead[]): readonly PendingRead[] {
    const groups = Map.groupBy(batch, ({ joint }) => joint?.program);
    const calls = [...groups].flatMap(([program, reads]): readonly PendingRead[] => {
      if (program === undefined) return [];
      const paths = reads.map(({ joint }) => joint?.path ?? '');
      const resolve = (result: scripts.ScriptletResult) => {
        const results = scripts.splitResultByPath(result);
        for (const [n, read] of reads.entries()) {
          const own = results.get(paths[n] ?? '');
          // If the combined invocation says nothing about a file, read that file alone to get the error.
          if (own) read.resolve(own);
          else this.#enqueueRead(read.text).then(read.resolve, read.reject);
        }
      };
      // The individual reads are rejected with the same error.
      return [{ text: `${program} ${paths.join(' ')}`, resolve, reject() {} }];
    });
    return [...calls, ...(groups.get(undefined) ?? [])];
  }

  /** Sends a batch, retrying once if a previously working connection breaks. Reads are safe to repeat. */
  async #send(batch: readonly PendingRead[]): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const shell = await this.#openShell();
      try {
        const texts = batch.map(({ text }) => text);
        await shell.read(texts, batchTimeoutMs, (result, n) => batch[n]?.resolve(result));
        return;
      } catch (error) {
        this.#shell = undefined;
        // The idle shells use the same broken connection.
        this.#shellPool.close();
        this.#channel = undefined;
        this.#assertUsable();
        if (attempt === 2 || !shell.mayRetry) throw error;
      }
    }
  }
}
