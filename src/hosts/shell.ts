import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { assertDefined } from '../util/assert-defined.ts';
import { truncateCommand, CommandHungError, UnreachableError } from '../model/errors.ts';
import type { Argv } from '../model/host.ts';
import { onOutputEnd, setOutputTimeout } from './output-timeout.ts';
import { unrefChildProcess, killProcessGroup, startProgram } from './programs.ts';
import type { ScriptletResult } from './scriptlets.ts';
import { createSshError } from './ssh-error.ts';

/**
 * The first line sent to the shell. It forces the C locale because lab matches on program output, and kills any
 * running reads when stdin closes. It traps TERM because lab and `kill 0` signal the shell's whole process group.
 * kill's errors are discarded because nothing is reading them by then.
 */
const prologue = `export LC_ALL=C; trap : TERM HUP; trap 'kill -TERM 0 2> /dev/null' EXIT\n`;

/**
 * Builds a script that runs scriptlets and frames each result as: stdout, boundary, exit code, stderr, boundary.
 * The boundary line consists of a random token and the scriptlet's index.
 * The scriptlets run in the background so that the shell notices immediately when its stdin closes. `e` captures a
 * scriptlet's stderr, while stdout bypasses it through descriptor 4. The leading `wait` only reaps the previous
 * batch, which has already finished.
 */
function batchScript(scriptlets: readonly string[], token: string): string {
  const ended = `ended() { printf '\\n%s.%d\\n%d\\n%s\\n%s.%d\\n' ${token} "$1" "$2" "$3" ${token} "$1"; }\n`;
  // eslint-disable-next-line lab/no-program-in-string -- The newlines only separate a scriptlet from its frame.
  const each = scriptlets.map((text, n) => `e=$( exec 2>&1 >&4 4>&-\n${text}\n); ended ${n} $? "$e"\n`);
  return `wait\n${ended}{\n${each.join('')}} 4>&1 < /dev/null &\n`;
}

/**
 * The shell is closed if a response exceeds this size, since a guest could send unlimited output. The largest
 * legitimate responses are the logs for a failed test's report.
 */
const maxResponseMB = 100;

/** How much of stderr is kept to explain a lost connection. Programs in a guest can write to it without limit. */
const maxStderrLength = 10_000;

/** A long-lived shell on a host. It runs a batch of reads in a single round trip. */
export class PersistentShell {
  readonly #host: string;
  readonly #child;
  readonly #token = randomBytes(12).toString('hex');
  /** Output chunks that `#readUntil` has not consumed yet. */
  #chunks: Buffer[] = [];
  #length = 0;
  #stderr = '';
  /** The scriptlet whose result is awaited, for error messages. */
  #currentScriptlet = '';
  /** Whether the shell has returned at least one result. */
  #hasResponded = false;
  /** Rejects with UnreachableError or HostKeyMismatchError when the shell exits. */
  readonly #end: Promise<never>;
  /** Whether the shell has exited or been closed. */
  ended = false;
  /** Whether a new shell is worth trying because the connection worked before it broke. */
  mayRetry = false;

  constructor(argv: Argv, host: string) {
    this.#host = host;
    const child = startProgram(argv);
    this.#child = child;
    // During a read, the timeout timer keeps Node alive.
    unrefChildProcess(child);
    child.stderr.setEncoding('utf8');
    child.stderr.on('data', (text: string) => (this.#stderr = (this.#stderr + text).slice(-maxStderrLength)));
    child.stdin.on('error', () => {}); // Reported through `#end` instead.
    this.#end = new Promise((_, reject) => {
      child.stdout.on('data', (chunk: Buffer) => {
        this.#chunks.push(chunk);
        this.#length += chunk.length;
        if (this.#length <= maxResponseMB * 1e6) return;
        reject(
          new CommandHungError(
            host,
            `\`${truncateCommand(this.#currentScriptlet)}\` printed more than ${maxResponseMB} MB`,
          ),
        );
        this.close();
      });
      const end = () => {
        if (this.ended) {
          reject(new UnreachableError(host, 'lab closed the connection'));
          return;
        }
        this.ended = true;
        this.mayRetry = this.#hasResponded;
        reject(createSshError(host, this.#stderr, child.nodeChildProcess.exitCode ?? undefined));
      };
      child.nodeChildProcess.once('error', ({ message }) => {
        this.#stderr += message;
        end();
      });
      onOutputEnd(child.nodeChildProcess, end);
    });
    this.#end.catch(() => {}); // Avoid an unhandled rejection when no read is waiting.
    child.stdin.write(`${prologue}printf '\\n%s.start\\n' ${this.#token}\n`);
  }

  /**
   * Runs scriptlets and calls `onResult` as each result arrives.
   * @param timeoutMs - the timeout for the whole batch
   * @throws UnreachableError or CommandHungError
   */
  async read(scriptlets: readonly string[], timeoutMs: number, onResult: (result: ScriptletResult, n: number) => void) {
    this.#child.stdin.write(batchScript(scriptlets, this.#token));
    const readResults = async () => {
      // Skip any output from the guest's login scripts.
      if (!this.#hasResponded) await this.#readUntil(`\n${this.#token}.start\n`);
      for (const [n, text] of scriptlets.entries()) {
        this.#currentScriptlet = text;
        const boundary = `\n${this.#token}.${n}\n`;
        const stdout = await this.#readUntil(boundary);
        const [, code, stderr = ''] = /^(\d+)\n([^]*)$/.exec(String(await this.#readUntil(boundary))) ?? [];
        // `$(…)` in the script removed the last newline of stderr.
        onResult({ code: Number(code), stdout, stderr: stderr && `${stderr}\n` }, n);
        this.#hasResponded = true;
      }
    };
    await this.#awaitResponse(readResults(), timeoutMs);
  }

  /** @throws UnreachableError or CommandHungError, after closing the shell */
  async #awaitResponse<T>(response: Promise<T>, timeoutMs: number): Promise<T> {
    let cancelTimeout = () => {};
    const timeout = new Promise<never>((_, reject) => {
      const timeoutMessage = `timed out after ${Math.round(timeoutMs / 1000)} s`;
      cancelTimeout = setOutputTimeout(
        () =>
          reject(new CommandHungError(this.#host, `\`${truncateCommand(this.#currentScriptlet)}\` ${timeoutMessage}`)),
        timeoutMs,
      );
    });
    try {
      return await Promise.race([response, this.#end, timeout]);
    } catch (error) {
      this.close();
      throw error;
    } finally {
      cancelTimeout();
    }
  }

  /** Consumes the output up to a boundary. Each chunk is searched only once, as a long response has thousands. */
  async #readUntil(boundary: string): Promise<Buffer> {
    let tail: Buffer = Buffer.alloc(0);
    for (let n = 0; ; n++) {
      // The constructor's listener runs first and appends the chunk.
      if (n === this.#chunks.length) await once(this.#child.stdout, 'data');
      const chunk = assertDefined(this.#chunks[n], 'the next output');
      // The boundary may start in the previous chunk.
      const searched = tail.length === 0 ? chunk : Buffer.concat([tail, chunk]);
      const at = searched.indexOf(boundary);
      tail = searched.subarray(-boundary.length);
      if (at === -1) continue;
      const rest = searched.subarray(at + boundary.length);
      const read = this.#chunks.splice(0, n + 1, rest);
      const consumedLength = read.reduce((sum, { length }) => sum + length, 0) - rest.length;
      this.#length -= consumedLength;
      return Buffer.concat(read, consumedLength - boundary.length);
    }
  }

  close(): void {
    this.ended = true;
    this.#child.stdin.end();
    // Over SSH, the child is filter-login-output.sh, and ssh is a separate process in its group.
    if (this.#child.kill('SIGTERM')) killProcessGroup(this.#child.pid);
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream.destroy();
  }
}
