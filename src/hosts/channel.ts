import type { Argv } from '../model/host.ts';
import { wrapArgvWithWorkLock } from './work-lock.ts';

/** A transport for starting programs on a host. */
export interface HostChannel {
  /**
   * Returns the local command that runs `argv` on the host.
   * @param tty - whether to allocate a terminal on the host
   * @param lock - the lab's lock file, which is on the host itself, on the machine that runs its sandbox, or on a
   *   guest's jump host. The command holds the corresponding work lock there while it runs (work-lock.ts)
   */
  readonly wrap: (argv: Argv, tty?: boolean, lock?: string) => Argv;
  /**
   * Whether commands may use pooled shells (see `ShellPool`). Not over SSH, because sshd allows only ten sessions.
   */
  readonly sharesShells?: boolean;
  /** Whether the channel leads to a guest, which may be paused or powered off at any time. */
  readonly isGuest?: boolean;
  /** Whether the channel crosses a network, which can stall without closing the connection. */
  readonly mayStall?: boolean;
  /** Whether the connection has been lost, so that a new channel is needed. */
  isLost(): boolean;
  close(): Promise<void>;
}

/**
 * Sets the umask so that file modes do not depend on the user's, and adds the directories of mke2fs(8) and ip(8),
 * which Debian omits from a regular user's PATH. This is done per program because the library must not modify its
 * caller's process.
 */
const standardEnvScript = 'umask 022; export PATH="$PATH:/usr/sbin:/sbin"; exec "$@"';

/** The channel to the machine that lab runs on. */
export const localChannel: HostChannel = {
  wrap: (argv, _tty, lock) => ['sh', '-c', standardEnvScript, 'sh', ...wrapArgvWithWorkLock(lock, argv)],
  sharesShells: true,
  isLost: () => false,
  close: async () => {},
};
