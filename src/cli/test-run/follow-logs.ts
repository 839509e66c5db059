import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { killGroup } from '../../hosts/shell.ts';
import type { Argv, HostName, Hosts } from '../../model/host.ts';
import { type Entry, Journal } from './journal.ts';

/**
 * Follows the journal on stdout, and the log files of the cluster software on stderr. $0: how many seconds ago the journal begins. The arguments are
 * options of journalctl(1). If there are any, the script leaves out the log files.
 *
 * For each line of stdin, the script prints the time of the host. When stdin ends, it prints the last seconds again, because `--follow` may be late. stdin
 * also ends if lab is killed, so that nothing is left in the guest.
 *
 * The script drops the errors of journalctl and tail, because stderr carries the log files. No guest has all of these files.
 */
const script = `
journal() { exec journalctl --all --quiet --output=short-unix --since="-$(($0 + 10))s" "$@" 2>/dev/null; }
read -r line; date +%s.%N
journal --follow --no-tail "$@" & followers=$!
[ $# -gt 0 ] || {
  tail -q -n +1 -F /var/log/corosync/*.log /var/log/cluster/*.log /var/log/pacemaker/*.log >&2 2>/dev/null &
  followers="$followers $!"
}
while read -r line; do date +%s.%N; done
kill $followers
(journal "$@")
exit 0`;

/** How often lab compares the clocks, in milliseconds. */
const clockInterval = 5000;

/** How long `stop` waits for a host, in milliseconds. It may be off. */
const stopTimeoutMs = 3000;

/** Follows the logs of a host while a test runs, because a guest that is fenced loses the last seconds of its files. */
export class FollowedLogs {
  /** The lines of the log files of the cluster software. */
  readonly clusterLog = new Set<string>();
  readonly host: HostName;
  readonly #journal: Journal;
  readonly #argv: (secondsAgo: number) => Promise<Argv>;
  readonly #stopper = new AbortController();
  readonly #ended: Promise<void>;
  #child: ChildProcess | undefined;
  #gaveUp = false;

  /**
   * @param since when the journal begins, in milliseconds since 1970
   * @param options of journalctl(1), to read only a part of the journal
   */
  constructor(hosts: Pick<Hosts, 'argv'>, host: HostName, since: number, options: readonly string[] = []) {
    this.host = host;
    this.#journal = new Journal(host, since);
    this.#argv = (secondsAgo) => hosts.argv(host, ['sh', '-c', script, String(secondsAgo), ...options], false);
    this.#ended = this.#follow();
  }

  get journal(): readonly Entry[] {
    return this.#journal.entries;
  }

  /** Reads what is left, and ends. */
  async stop(): Promise<void> {
    this.#stopper.abort();
    await Promise.race([this.#ended, setTimeout(stopTimeoutMs, undefined, { ref: false })]);
    this.#gaveUp = true;
    this.disconnect();
  }

  /** Connects again each time that the connection is lost, until the logs are complete. Errors are normal here, because tests power guests off. */
  async #follow(): Promise<void> {
    while (!(await this.#connect().catch(() => false)) && !this.#gaveUp)
      await setTimeout(1000, undefined, this.#stopper).catch(() => undefined);
  }

  /** Reads the logs until the connection or the script ends. @returns whether the script ended, so that the logs are complete */
  async #connect(): Promise<boolean> {
    const secondsAgo = Math.ceil((Date.now() - this.#journal.last) / 1000);
    const [program, ...args] = await this.#argv(secondsAgo);
    const child = spawn(program, args, { detached: true });
    this.#child = child;
    const ended = new Promise<boolean>((resolve) => {
      child.once('error', () => resolve(false)).once('close', (code) => resolve(code === 0));
    });
    let asked = 0;
    const askTime = () => {
      asked = Date.now();
      child.stdin.write('\n');
    };
    child.stdin.on('error', () => {}); // The connection is lost.
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (/^\d+\.\d+$/.test(line)) this.#journal.compareClock(Number(line), asked, Date.now());
      else this.#journal.add(line, Date.now());
    });
    // A power cut leaves NUL bytes in files that were being written.
    createInterface({ input: child.stderr }).on('line', (line) => this.clusterLog.add(line.replaceAll('\0', '')));
    askTime();
    const timer = setInterval(askTime, clockInterval);
    const endInput = () => child.stdin.end();
    const { signal } = this.#stopper;
    if (signal.aborted) endInput();
    signal.addEventListener('abort', endInput);
    return ended.finally(() => {
      clearInterval(timer);
      signal.removeEventListener('abort', endInput);
    });
  }

  /** Ends the connection. Until `stop`, lab connects again. */
  readonly disconnect = () => killGroup(this.#child?.pid, 'SIGKILL');
}
