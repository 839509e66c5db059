import { randomBytes } from 'node:crypto';
import { constants } from 'node:os';
import { Readable } from 'node:stream';
import { LabError, UnreachableError, truncateCommand } from '../model/errors.ts';
import type { Argv, CommandEnding, CommandOptions, CommandOutcome, CommandStopper } from '../model/host.ts';
import { describeCommand, sh, toInlineScript } from '../model/sh.ts';
import { quoteArgv } from '../model/quote.ts';
import type { HostChannel } from './channel.ts';
import { CommandOutput, maxOutputMB } from './command-output.ts';
import { closeTimeoutMs, onOutputEnd, setOutputTimeout } from './output-timeout.ts';
import { hasExited, killProcessGroup, startProgram, unrefChildProcess, waitForProgram } from './programs.ts';
import { createSshError } from './ssh-error.ts';
import stopScript from './stop-command.sh';
import supervisorScript from './supervisor.sh';

/** The timeout of a command that has none: 23 days, which still fits a timer. */
const maxTimeoutMs = 2e9;

/** The time between SIGTERM and SIGKILL. supervisor.sh allows the same after a timeout. */
const defaultGracePeriodMs = 5000;

/** How long the target may take to respond, on top of any time that it has been told to wait. */
const responseTimeoutMs = 15_000;

/** Shells parse slowly, so longer input is sent after the request rather than inside it. */
const maxInlineInputBytes = 65_536;

/** Whether a command's input fits in its request. Any other input ends with EOF, so the shell cannot be reused. */
export const hasInlineInput = ({ input = '', stream }: CommandOptions): boolean =>
  !stream && input.length <= maxInlineInputBytes;

/** How to run a command in a `CommandShell`. */
export interface ShellCommandOptions extends CommandOptions {
  /** Aborting this cancels the command. */
  readonly signal: AbortSignal;
  /** Set if the shell may run another command afterwards. */
  readonly keepsShell: boolean;
}

/** Builds the line that makes the shell run a command (see supervisor.sh). */
function buildRequest(argv: Argv, timeoutMs: number, options: ShellCommandOptions): string {
  // printf is a builtin, so secrets in the input never appear in a process's arguments.
  const toOctal = (input: string | Uint8Array = '') =>
    [...Buffer.from(input)].map((byte) => `\\${byte.toString(8)}`).join('');
  const input = hasInlineInput(options) ? `{ read -r _ && printf '\\n${toOctal(options.input)}'; }` : 'cat';
  // Without `exit`, the shell would execute any input that the command has not read.
  const next = options.keepsShell ? '' : '; exit';
  // Writing the input fails if the command does not read it all, which is not an error.
  return `${input} 2> /dev/null | launch ${quoteArgv(argv)} 2>&1 | supervise ${timeoutMs / 1000}${next}\n`;
}

/**
 * A shell on a target that runs one command at a time under supervisor.sh. The target enforces the timeout and
 * reports how the command ended, so the exit code of ssh or any other transport is never consulted.
 */
export class CommandShell {
  readonly #host: string;
  readonly #channel: HostChannel;
  readonly #lock: string | undefined;
  readonly #child;
  readonly #token = randomBytes(12).toString('hex');
  #stdout = new CommandOutput(this.#token);
  #stderr = new CommandOutput(this.#token);
  /** Rechecks the condition that `#waitUntil` is waiting for. */
  #wake = () => {};
  /** Whether the shell has exited or been closed. */
  ended = false;

  /** @param lock - the lab's lock file, if the shell is to hold the work lock */
  constructor(host: string, channel: HostChannel, lock?: string) {
    this.#host = host;
    this.#channel = channel;
    this.#lock = lock;
    const child = startProgram(channel.wrap(['sh'], false, lock));
    this.#child = child;
    // During a command, the timer in `#waitUntil` keeps Node alive.
    unrefChildProcess(child);
    const receive = (output: CommandOutput, chunk: Buffer) => {
      output.push(chunk);
      this.#wake();
    };
    const end = () => {
      this.ended = true;
      this.#wake();
    };
    child.stdout.on('data', (chunk: Buffer) => receive(this.#stdout, chunk));
    child.stderr.on('data', (chunk: Buffer) => receive(this.#stderr, chunk));
    child.stdin.on('error', () => {}); // The reports, or their absence, show what became of the command.
    child.nodeChildProcess.once('error', ({ message }) => {
      this.#stderr.preamble += message;
      end();
    });
    onOutputEnd(child.nodeChildProcess, end);
    child.stdin.write(`lab_token=${this.#token}\n${toInlineScript(supervisorScript)}\n`);
  }

  /**
   * Runs a command. Closes the shell unless the command exits and `keepsShell` is set.
   * @throws UnreachableError or HostKeyMismatchError if the command has not started and never will
   * @throws LabError if the command was stopped for printing too much
   */
  async run(argv: Argv, options: ShellCommandOptions): Promise<CommandOutcome> {
    const stdout = (this.#stdout = new CommandOutput(this.#token, options.onLine));
    const stderr = (this.#stderr = new CommandOutput(this.#token, options.onLine));
    let ending: CommandEnding | undefined;
    try {
      ending = await this.#supervise(argv, options);
      return { argv, ...ending, stdout: stdout.finish(), stderr: stderr.finish() };
    } finally {
      // Let the shell exit by itself, because sshd counts its session until then (MaxSessions).
      if (ending?.ending === 'exited' && !options.keepsShell) await this.#waitUntil(() => false, closeTimeoutMs);
      if (ending?.ending !== 'exited' || !options.keepsShell) this.close();
    }
  }

  async #supervise(argv: Argv, options: ShellCommandOptions): Promise<CommandEnding> {
    const { timeoutMs = maxTimeoutMs, gracePeriodMs = defaultGracePeriodMs, signal, midway } = options;
    const hasReported = (name: string) => this.#stdout.reports.has(name) && this.#stderr.reports.has(name);
    const isTooLong = () => this.#stdout.isTooLong || this.#stderr.isTooLong;
    this.#child.stdin.write(buildRequest(argv, timeoutMs, options));
    const loginTimeoutMs = Math.max(timeoutMs, responseTimeoutMs);
    await this.#waitUntil(() => hasReported('begin') || hasReported('end'), loginTimeoutMs, signal);
    if (signal.aborted) return { ending: 'cancelled' };
    if (!hasReported('begin')) throw this.#createStartError(loginTimeoutMs);

    // The command starts only now, so lab always knows how to find a command that may be running.
    const stop = this.#createStopper(gracePeriodMs);
    const input = this.#sendInput(options);
    // LAB_INTERRUPT uses `midway` to kill lab during a command. A short command may finish within the 30 ms.
    if (midway) setTimeout(midway, 30);
    const reportTimeoutMs = timeoutMs + defaultGracePeriodMs + responseTimeoutMs;
    await this.#waitUntil(() => hasReported('end') || isTooLong(), reportTimeoutMs, signal);
    input?.destroy();

    const lost = (reason: string): CommandEnding => ({ ending: 'lost', reason, stop });
    if (hasReported('end') && !isTooLong()) return parseEnding(this.#stdout.reports, timeoutMs, lost);
    const isCancelled = options.signal.aborted;
    if (!isCancelled && !isTooLong())
      return lost(this.ended ? 'the connection was lost' : 'the host stopped responding');
    if (!(await stop(gracePeriodMs + responseTimeoutMs)))
      return lost('lab could not confirm that the command has stopped');
    if (isCancelled) return { ending: 'cancelled' };
    throw new LabError(
      `on ${this.#host}: \`${truncateCommand(describeCommand(argv))}\` printed more than ${maxOutputMB} MB`,
    );
  }

  #createStartError(timeoutMs: number): LabError {
    if (!this.ended && !this.#stderr.reports.has('end'))
      return new UnreachableError(this.#host, `no response within ${Math.round(timeoutMs / 1000)} s`);
    this.#stderr.finish();
    return createSshError(this.#host, this.#stderr.preamble, this.#child.nodeChildProcess.exitCode ?? undefined);
  }

  /**
   * Returns a function that stops the current command over a new connection, because unread input may block this one.
   * The stop script also takes the work lock. Otherwise the lock would be released as soon as the command's main
   * process exits, while its children may still be running.
   */
  #createStopper(gracePeriodMs: number): CommandStopper {
    const identity = this.#stdout.reports.get('begin') ?? [];
    const argv = sh(stopScript, ...identity, String(Math.ceil(gracePeriodMs / 1000)));
    // The script is left running after the timeout, since it may yet get through.
    return async (timeoutMs) => {
      const script = startProgram(this.#channel.wrap(argv, false, this.#lock), { stdio: 'ignore' });
      return (await waitForProgram(script, timeoutMs)) === 0;
    };
  }

  /** Sends the empty line that starts the command, then any input that was not in the request. */
  #sendInput(options: CommandOptions): Readable | undefined {
    this.#child.stdin.write('\n');
    if (hasInlineInput(options)) return undefined;
    const input = Readable.from(options.stream?.() ?? [options.input], { objectMode: false });
    input.pipe(this.#child.stdin);
    return input;
  }

  /** Waits until `isMet` returns true, the shell ends, the time is up or `signal` is aborted. */
  async #waitUntil(isMet: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    let cancelTimeout = () => {};
    await new Promise<void>((resolve) => {
      cancelTimeout = setOutputTimeout(resolve, timeoutMs);
      this.#wake = () => {
        if (isMet() || this.ended || signal?.aborted) resolve();
      };
      signal?.addEventListener('abort', this.#wake);
      this.#wake();
    });
    cancelTimeout();
    signal?.removeEventListener('abort', this.#wake);
  }

  /** Closes the connection. A running command is not affected. */
  close(): void {
    this.ended = true;
    const child = this.#child;
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
    // ssh would otherwise wait for an unresponsive host, or for a background process to close its output.
    if (!hasExited(child)) killProcessGroup(child.pid);
  }
}

/** Interprets the reports that supervisor.sh sent before `end`. */
function parseEnding(
  reports: CommandOutput['reports'],
  timeoutMs: number,
  lost: (reason: string) => CommandEnding,
): CommandEnding {
  if (reports.has('survived')) return lost('the command timed out and survived SIGKILL');
  if (reports.has('timed-out')) return { ending: 'timed-out', timeoutMs };
  const [code] = reports.get('exited') ?? [];
  if (code !== undefined) return { ending: 'exited', code: Number(code) };
  const [number] = reports.get('signalled') ?? [];
  if (number === undefined) return lost('the shell that was running the command was killed');
  const [name] = Object.entries(constants.signals).find(([, value]) => value === Number(number)) ?? [];
  return { ending: 'signalled', signal: name ?? `signal ${number}` };
}
