import { NotReadyError, UnreachableError } from '../model/errors.ts';
import type { Argv, HostName, HostPool, Lock } from '../model/host.ts';
import { type HostChannel, localChannel } from './channel.ts';
import { LocalHost } from './local-host.ts';
import { createLockLostError, acquireHostLock } from './lock.ts';
import { type CommandObserver, ShellHost } from './shell-host.ts';
import { type SshLogin, createGuestChannel } from './ssh.ts';

/**
 * Opens a channel to a host. Called again after each `forget`.
 * @param hosts - the other hosts, since one may be needed as a jump host
 * @throws NotReadyError if the host is not running
 */
export type ChannelOpener = (hosts: { host(name: HostName): ShellHost }) => Promise<HostChannel>;

/** How to connect to a lab's hosts. */
export interface HostRoutes {
  /** The channel opener for each host, keyed by name. */
  readonly hosts: ReadonlyMap<HostName, ChannelOpener>;
  /** The machine that runs the sandbox and holds the lab's lock file. */
  readonly machine?: HostName;
}

/** Manages the connections to the local machine, a lab's hosts and their guests. */
export class HostConnectionPool implements HostPool {
  readonly #routes: HostRoutes;
  readonly #observe: CommandObserver | undefined;
  readonly #hosts = new Map<HostName, ShellHost>();
  readonly #locks: Promise<Lock>[] = [];
  #guests: ReadonlyMap<HostName, SshLogin> = new Map();
  #jumpHosts: readonly HostName[] = [];
  readonly #jumpHostByGuest = new Map<HostName, HostName>();
  #closed = false;
  #hasLostLock = false;

  constructor(routes: HostRoutes, observe?: CommandObserver) {
    this.#routes = routes;
    this.#observe = observe;
  }

  /** Registers each guest's SSH login. The first reachable host in `jumpHosts` serves as the jump host. */
  setGuests(logins: ReadonlyMap<HostName, SshLogin>, jumpHosts: readonly HostName[]): void {
    this.#guests = logins;
    this.#jumpHosts = jumpHosts;
  }

  host(name: HostName): ShellHost {
    let host = this.#hosts.get(name);
    if (!host) {
      const HostClass = name === 'local' ? LocalHost : ShellHost;
      host = new HostClass(
        name,
        () => this.#open(name),
        this.#observe,
        () => this.#getOuterLockFile(name),
      );
      host.trustsOtherUsers = name !== 'local' && !this.#routes.hosts.has(name);
      if (this.#hasLostLock) host.disable(createLockLostError());
      this.#hosts.set(name, host);
    }
    return host;
  }

  /**
   * Returns the lock file for a sandbox host or a guest, which have no lock of their own. Their commands can outlive
   * a killed run too, so they hold the work lock on the machine through which they are reached.
   */
  #getOuterLockFile(name: HostName): string | undefined {
    const outer = name === 'local' ? undefined : (this.#routes.machine ?? this.#jumpHostByGuest.get(name));
    return outer === undefined ? undefined : this.host(outer).lockFile;
  }

  async #open(name: HostName): Promise<HostChannel> {
    // A read may still be in flight after `close`. Any connection it opened would leak.
    if (this.#closed) throw new UnreachableError(name, 'lab closed the connection');
    if (name === 'local') return localChannel;
    const open = this.#routes.hosts.get(name);
    if (open) return open(this);
    const guest = this.#guests.get(name);
    if (!guest) throw new NotReadyError(name);
    const jumpHost = await this.#openFirstReachable(this.#jumpHosts);
    this.#jumpHostByGuest.set(name, jumpHost.name);
    return createGuestChannel(jumpHost.channel, guest);
  }

  /** Opens a channel to the first reachable host, or to the local machine if the list is empty. */
  async #openFirstReachable([name = 'local', ...others]: readonly HostName[]): Promise<{
    name: HostName;
    channel: HostChannel;
  }> {
    try {
      return { name, channel: await this.host(name).channel() };
    } catch (error) {
      if (others.length === 0 || !(error instanceof NotReadyError || error instanceof UnreachableError)) throw error;
      return this.#openFirstReachable(others);
    }
  }

  async forget(name: HostName): Promise<void> {
    await this.#hosts.get(name)?.close();
  }

  async lock(
    name: HostName,
    path: string,
    owner: string,
    onWait: (message: string) => void,
    keys?: readonly string[],
  ): Promise<Lock> {
    const host = this.host(name);
    const lock = host.channel().then((channel) => acquireHostLock(channel, name, { path, owner, onWait, keys }));
    this.#locks.push(lock);
    const end = this.#observe?.(name, `flock ${path}`);
    const held = await lock.finally(() => end?.({ stderr: '' }));
    host.lockFile = path;
    // A run that has lost its lock must not change anything, even over a new connection.
    held.onLost(() => {
      this.#hasLostLock = true;
      for (const connected of this.#hosts.values()) connected.disable(createLockLostError());
    });
    const release: Lock['release'] = (deleteFiles) => {
      host.lockFile = undefined;
      for (const connected of this.#hosts.values()) connected.closeIdleShells();
      return held.release(deleteFiles);
    };
    return { ...held, release };
  }

  lockHolder(name: HostName, path: string): Promise<string | undefined> {
    return this.host(name).lockHolder(path);
  }

  kill(): void {
    for (const host of this.#hosts.values()) host.kill();
  }

  async argv(name: HostName, argv: Argv, tty: boolean): Promise<Argv> {
    return (await this.host(name).channel()).wrap(argv, tty);
  }

  async close(): Promise<void> {
    this.#closed = true;
    // Close guest connections first because they are tunnelled through host connections.
    const closingRank = ({ name }: ShellHost) => Number(this.#routes.hosts.has(name));
    const hosts = [...this.#hosts.values()].sort((a, b) => closingRank(a) - closingRank(b));
    // Skip locks that were never acquired. The caller of `lock` has already received the error.
    for (const lock of this.#locks) {
      const acquired = await lock.catch(() => undefined);
      await acquired?.release();
    }
    for (const host of hosts) await host.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
