import type { Argv } from '../model/host.ts';

/** Starts programs on a host. */
export interface Channel {
  /**
   * @returns the local command that starts `argv` on the host
   * @param tty whether `argv` gets a terminal on the host
   * @param lock only for a host in a sandbox: the lab's lock file on the machine of the sandbox.
   *   While the command runs, it holds the work lock of this file (lock.ts)
   */
  readonly wrap: (argv: Argv, tty?: boolean, lock?: string) => Argv;
  /**
   * Whether commands may share open shells (command-shells.ts).
   * Over ssh they must not, because sshd allows only ten sessions.
   */
  readonly sharesShells?: boolean;
  /** Whether the channel leads over a network, which can go silent without closing the connection. */
  readonly mayGoSilent?: boolean;
  /** Whether the connection is lost. lab then has to open a new channel. */
  isLost(): boolean;
  close(): Promise<void>;
}

/**
 * Files that lab makes must not depend on the user's umask.
 * Debian leaves the directories of mke2fs(8) and ip(8) out of the PATH of ordinary users.
 * lab sets both for each program, because the library must not change the process of its user.
 */
const inUsualEnvironment = 'umask 022; export PATH="$PATH:/usr/sbin:/sbin"; exec "$@"';

/** The channel to the machine that lab runs on. */
export const localChannel: Channel = {
  wrap: (argv) => ['sh', '-c', inUsualEnvironment, 'sh', ...argv],
  sharesShells: true,
  isLost: () => false,
  close: async () => {},
};
