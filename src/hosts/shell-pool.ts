import { isDeepStrictEqual } from 'node:util';
import type { Argv, CommandOptions, CommandResult } from '../model/host.ts';
import { quoteArgv } from '../util/quote.ts';
import { PersistentShell } from './shell.ts';

/** These programs leave no processes behind, so they can share a shell's process group. */
const poolablePrograms = new Set([
  'chmod',
  'cibadmin',
  'cp',
  'crm_attribute',
  'crm_simulate',
  'dd',
  'fence_xvm',
  'install',
  'ln',
  'mkdir',
  'mv',
  'rm',
  'setfattr',
  'ssh-keygen',
  'systemctl',
  'systemd-run',
  'virsh',
]);

/** Shells read input slowly, so a command with more input than this runs in its own process. */
const maxInputBytes = 65_536;

/** Idle shells are closed after this long because the guest may have lost power in the meantime. */
const idleTimeoutMs = 5000;

/** Whether a command may run in a pooled shell. */
export const canUsePooledShell = (
  argv: Argv,
  { input = '', stream, onLine, leavesNoProcess = false }: CommandOptions,
): boolean => !stream && !onLine && (leavesNoProcess || poolablePrograms.has(argv[0])) && input.length <= maxInputBytes;

/**
 * A pool of open shells, each running one command at a time. Entering a sandbox host or its guests takes longer
 * than most of the commands that run there.
 * If lab is killed, a running command still completes, just as it would in its own process.
 */
export class ShellPool {
  readonly #host: string;
  /** The idle shells, each with the command that opened it and the timer that will close it. */
  readonly #idle = new Map<PersistentShell, { readonly open: Argv; readonly timer: NodeJS.Timeout }>();
  readonly #busy = new Set<PersistentShell>();

  constructor(host: string) {
    this.#host = host;
  }

  /**
   * Runs a command in an idle shell, or in a new one if none is suitable.
   * @param open - the local command that starts a new shell on the host
   * @throws UnreachableError if the shell exits
   */
  async run(open: Argv, argv: Argv, { input = '', timeoutMs = 2 ** 31 - 1 }: CommandOptions): Promise<CommandResult> {
    // A shell opened by a different command may not hold the work lock, or may predate a sandbox restart.
    const [idle] = [...this.#idle].find(([{ ended }, entry]) => !ended && isDeepStrictEqual(entry.open, open)) ?? [];
    const shell = idle ?? new PersistentShell(open, this.#host, 'wait');
    clearTimeout(this.#idle.get(shell)?.timer);
    this.#idle.delete(shell);
    this.#busy.add(shell);
    // printf is a builtin, so secrets in the input never appear in a process's arguments.
    const octal = [...Buffer.from(input)].map((byte) => `\\${byte.toString(8)}`).join('');
    const result = await shell
      .run(`printf '${octal}' | ${quoteArgv(argv)}`, timeoutMs)
      .finally(() => this.#busy.delete(shell));
    const timer = setTimeout(() => {
      this.#idle.delete(shell);
      shell.close();
    }, idleTimeoutMs);
    this.#idle.set(shell, { open, timer: timer.unref() });
    return { argv, ...result };
  }

  /** Kills the running commands. */
  kill(): void {
    for (const shell of this.#busy) {
      shell.kill();
      // A local shell survives the signal.
      shell.close();
    }
  }

  /** Closes the idle shells. */
  close(): void {
    for (const shell of this.#idle.keys()) shell.close();
  }
}
