import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import type { AgentInvocation } from '../../clusters/inspection.ts';
import { killProcessGroup, type RunningProgram, startProgram } from '../../../hosts/programs.ts';
import { LabError, UnreachableError } from '../../../model/errors.ts';
import type { HostName, HostPool } from '../../../model/host.ts';
import { toInlineScript } from '../../../model/sh.ts';
import subreaperScript from './subreaper.py';
import * as z from 'zod';

const processSchema = z.object({ pid: z.int(), parent: z.int(), name: z.string(), state: z.string() });

/** A process in a guest. `name` and `state` are as defined in proc_pid_stat(5). */
export type GuestProcess = z.infer<typeof processSchema>;

const callResultSchema = z.object({
  /** The exit code. Absent if the subreaper killed the program on timeout or because of `signals`. */
  code: z.int().optional(),
  ms: z.number(),
  /** The last 64 KiB of stdout and stderr. */
  output: z.string(),
  /** The signals that the subreaper itself received during the call. */
  signals: z.array(z.string()),
});

/** The result of a program run by the subreaper. */
export type SubreaperCallResult = z.infer<typeof callResultSchema>;

/** The subreaper is presumed dead if it has not responded this long after a request's timeout. */
const marginMs = 60_000;

/**
 * A client for subreaper.py, which runs programs in a guest and tracks all their descendants.
 * Send one request at a time. Every method throws `UnreachableError` if the subreaper has died.
 */
export class Subreaper {
  /** A command prefix that waits until all of the guest's subreapers that used `setExitCalls` have exited. */
  static readonly afterCleanupPrefix = 'flock /run/lab-keeper.lock';
  readonly #guest: HostName;
  readonly #child: RunningProgram;
  readonly #lines: AsyncIterator<string, undefined>;
  #stderr = '';

  private constructor(guest: HostName, child: RunningProgram) {
    this.#guest = guest;
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    child.stderr.on('data', (bytes) => (this.#stderr += String(bytes)));
  }

  static async start(hosts: Pick<HostPool, 'argv'>, guest: HostName): Promise<Subreaper> {
    const argv = await hosts.argv(guest, ['python3', '-c', toInlineScript(subreaperScript)], false);
    // The connection has its own process group, so it survives Ctrl-C and lab can wait for the cleanup.
    return new Subreaper(guest, startProgram(argv));
  }

  /** Runs a program, killing it if it times out. */
  async call(call: AgentInvocation): Promise<SubreaperCallResult> {
    return callResultSchema.parse(await this.#send('call', call, call.timeoutMs));
  }

  /**
   * Lists the descendants of all calls, oldest first.
   * @param unit - a systemd unit whose processes are included as well
   */
  async processes(unit?: string): Promise<readonly GuestProcess[]> {
    return z.array(processSchema).parse(await this.#send('processes', { unit }));
  }

  async kill(processes: readonly Pick<GuestProcess, 'pid'>[], name: NodeJS.Signals): Promise<void> {
    await this.#send('kill', { pids: processes.map(({ pid }) => pid), name });
  }

  /**
   * Starts an unrelated process that is excluded from `processes` and runs until `undo`.
   * @returns its PID
   */
  async spawnBystander(directory = '/'): Promise<number> {
    return z.int().parse(await this.#send('spawn_bystander', { directory }));
  }

  /** Occupies TCP ports until `undo`, without ever accepting a connection. */
  async holdPorts(ports: readonly number[]): Promise<void> {
    await this.#send('hold_ports', { ports });
  }

  /** Registers a shell script for `undo` to run. */
  async undoLater(script: string): Promise<void> {
    await this.#send('undo_later', { script });
  }

  /** Kills the bystanders, releases the ports and runs the `undoLater` scripts. This also happens on exit. */
  async undo(): Promise<void> {
    await this.#send('undo', {});
  }

  /** Sets the calls that the subreaper runs on exit, before it kills all remaining processes. */
  async setExitCalls(calls: readonly AgentInvocation[]): Promise<void> {
    await this.#send('set_exit_calls', { calls });
  }

  /**
   * Stops the subreaper.
   * @param waitMs - how long to allow for cleanup
   */
  async close(waitMs = 2000): Promise<void> {
    this.#child.stdin.end();
    await Promise.race([this.#child, setTimeout(waitMs, undefined, { ref: false })]);
    killProcessGroup(this.#child.pid, 'SIGKILL');
  }

  async #send(verb: string, request: object, timeoutMs = 0): Promise<unknown> {
    this.#child.stdin.write(`${JSON.stringify({ do: verb, ...request })}\n`);
    const timeout = setTimeout(timeoutMs + marginMs, { value: undefined }, { ref: false });
    const { value: line } = await Promise.race([this.#lines.next(), timeout]);
    if (line === undefined) throw new UnreachableError(this.#guest, this.#stderr.trim() || 'the connection was lost');
    const { result, error } = JSON.parse(line) as { result?: unknown; error?: string };
    if (error !== undefined) throw new LabError(`on ${this.#guest}: ${error}`);
    return result;
  }
}
