import { isDeepStrictEqual } from 'node:util';
import type { Argv, CommandOptions, CommandOutcome } from '../model/host.ts';
import type { HostChannel } from './channel.ts';
import { CommandShell, hasInlineInput } from './command-shell.ts';

/** These programs leave no processes behind that could write to the next command's output. */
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
  'mkfs.gfs2',
  'mv',
  'rm',
  'sed',
  'setfattr',
  'ssh-keygen',
  'systemctl',
  'systemd-run',
  'virsh',
]);

/** Idle shells are closed after this long because the guest may have lost power in the meantime. */
const idleTimeoutMs = 5000;

/** Whether a command's shell may run another command afterwards. */
const canShareShell = ([program]: Argv, options: CommandOptions): boolean =>
  hasInlineInput(options) && (options.leavesNoProcess === true || poolablePrograms.has(program));

/**
 * Provides a shell for each of a host's commands, reusing idle ones where that is safe. Entering a sandbox host or
 * its guests takes longer than most of the commands that run there.
 */
export class ShellPool {
  readonly #host: string;
  /** The idle shells, each with the command that opened it and the timer that will close it. */
  readonly #idle = new Map<CommandShell, { readonly open: Argv; readonly timer: NodeJS.Timeout }>();

  constructor(host: string) {
    this.#host = host;
  }

  /**
   * Runs a command; see `CommandShell.run`.
   * @param lockFile - the lab's lock file, if this run holds the lock
   */
  async run(
    channel: HostChannel,
    lockFile: string | undefined,
    argv: Argv,
    options: CommandOptions & { readonly signal: AbortSignal },
  ): Promise<CommandOutcome> {
    if (!channel.sharesShells || !canShareShell(argv, options))
      return new CommandShell(this.#host, channel, lockFile).run(argv, { ...options, keepsShell: false });
    // If lab were killed, an idle connection to a paused guest would keep the work lock for minutes.
    const lock = channel.isGuest ? undefined : lockFile;
    const open = channel.wrap(['sh'], false, lock);
    const shell = this.#takeIdleShell(open) ?? new CommandShell(this.#host, channel, lock);
    const outcome = await shell.run(argv, { ...options, keepsShell: true });
    const timer = setTimeout(() => {
      this.#idle.delete(shell);
      shell.close();
    }, idleTimeoutMs);
    this.#idle.set(shell, { open, timer: timer.unref() });
    return outcome;
  }

  #takeIdleShell(open: Argv): CommandShell | undefined {
    for (const [shell, entry] of this.#idle) {
      // A shell opened by a different command may not hold the work lock, or may predate a sandbox restart.
      if (shell.ended || !isDeepStrictEqual(entry.open, open)) continue;
      clearTimeout(entry.timer);
      this.#idle.delete(shell);
      return shell;
    }
    return undefined;
  }

  /** Closes the idle shells. */
  close(): void {
    for (const shell of this.#idle.keys()) shell.close();
  }
}
