import { randomUUID } from 'node:crypto';
import { getDrivers } from '../../drivers/index.ts';
import { mergeFenceHistories } from '../../drivers/clusters/view.ts';
import type { HostCommand, TimedFaultCommands } from '../faults/commands.ts';
import type { Guest } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import { truncateCommand, readIfReachable } from '../../model/errors.ts';
import type { Host, HostName, CommandResult } from '../../model/host.ts';
import { AnomalyError } from '../run/experiment.ts';
import { runToExit } from '../../util/run-or-throw.ts';
import type { BootIds } from '../verdict/checkers/reboots.ts';

/** How long the cluster has to react. This is generous enough for slow machines. */
export const clusterReactionTimeoutMs = 900_000;

/** Describes how a command exited: `exited with code 1: no such device`. */
export const describeCommandExit = ({ code, stderr, stdout }: CommandResult): string =>
  [`exited with code ${code}`, (stderr || stdout).trim()].filter(Boolean).join(': ');

/** Inspects the guests directly during a fence test and records what happens to them after the fault. */
export class FenceTestObserver {
  readonly lab: NodesOnlyLab;
  /** Replaced by each engine run, which has its own connections. */
  host: (name: HostName) => Host;
  /** The guest from which the cluster is observed. It must stay up. */
  survivor: Guest;
  fencedGuests: readonly string[] = [];
  /** Empty until the fault is about to be injected. */
  bootsBefore: BootIds = new Map();
  bootsAfter: BootIds | undefined;
  /** The cluster's fencing history before the fault. */
  fencedBefore: Readonly<Record<string, string>> = {};
  /** The value that the guests write to the shared disk. It is unique to this test. */
  readonly token = Buffer.from(randomUUID());
  /** The time of each milestone, in milliseconds. `fenced` holds the guest that was powered off or restarted. */
  readonly measured: Record<string, number | string> = {};
  /** One line per event, prefixed with its time in seconds. */
  readonly transcript: string[] = [];
  /** Called for every logged event. */
  onEvent: (message: string) => void = () => {};
  /** Shows what the test is waiting for. Replaced by each engine run. */
  onProgress: (message: string) => void = () => {};
  readonly #domainsBefore = new Map<Guest, string>();
  readonly #restarted = new Set<Guest>();
  #startedAt = performance.now();

  constructor(lab: NodesOnlyLab, survivor: Guest, host: (name: HostName) => Host) {
    this.lab = lab;
    this.survivor = survivor;
    this.host = host;
  }

  /**
   * Records the guests' state before the fault and starts the clock.
   * @throws AnomalyError if a guest is not in the cluster
   */
  async recordBaseline(): Promise<void> {
    await this.assertAllOnline('some nodes were not online before the test');
    for (const guest of this.lab.guests) this.#domainsBefore.set(guest, await this.readDomainId(guest));
    this.fencedBefore = mergeFenceHistories(
      await Promise.all(this.lab.guests.map((guest) => this.readClusterView(guest))),
    );
    this.bootsBefore = await this.readBootIds();
    this.#startedAt = performance.now();
    const domains = [...this.#domainsBefore].map(([{ name }, domain]) => `${name} ${domain}`);
    this.log(`initial domain IDs: ${domains.join(', ')}`);
  }

  get elapsedMs(): number {
    return Math.round(performance.now() - this.#startedAt);
  }

  log(message: string): void {
    this.transcript.push(`${(this.elapsedMs / 1000).toFixed(1).padStart(6)} s  ${message}`);
    this.onEvent(message);
  }

  /** Logs a milestone and records the time of its first occurrence. */
  recordMilestone(name: string, message: string): void {
    this.measured[name] ??= this.elapsedMs;
    this.log(message);
  }

  /**
   * Runs the commands that inject a fault.
   * @throws AnomalyError if one fails
   */
  async run(commands: readonly HostCommand[]): Promise<void> {
    for (const [name, argv] of commands) {
      const result = await runToExit(this.host(name), argv, { timeoutMs: clusterReactionTimeoutMs });
      if (result.code !== 0)
        throw new AnomalyError('beginning', `${truncateCommand(argv.join(' '))} ${describeCommandExit(result)}`);
    }
  }

  /**
   * Injects a fault, runs `work` and clears the fault. Clearing fails on a host that is powered off, but the fault
   * is already gone in that case.
   */
  async withFault(fault: TimedFaultCommands, work: () => Promise<void>): Promise<void> {
    try {
      await this.run(fault.inject);
      await work();
    } finally {
      for (const [name, argv] of fault.clear) await readIfReachable(() => this.host(name).run(argv));
    }
  }

  /** Reads a guest's domain ID and host, such as `3 on host1`. Empty if no reachable host is running the domain. */
  async readDomainId(guest: Guest): Promise<string> {
    for (const { name } of this.lab.hosts) {
      const id = await readIfReachable(() => getDrivers(this.lab).hypervisor.domainId(this.host(name), guest));
      if (id !== undefined) return `${id} on ${name}`;
    }
    return '';
  }

  /** Reads the boot IDs, keyed by guest name. */
  async readBootIds(): Promise<BootIds> {
    const entries = this.lab.guests.map(async (guest) => [guest.name, await this.#readBootId(guest)] as const);
    return new Map(await Promise.all(entries));
  }

  async #readBootId({ name }: Guest): Promise<string> {
    return new TextDecoder().decode(await this.host(name).readFile('/proc/sys/kernel/random/boot_id')).trim();
  }

  /** Reads the cluster state as seen from a guest. */
  async readClusterView({ name }: Guest) {
    return getDrivers(this.lab).cluster.view(this.host(name));
  }

  /** Returns the guests that have restarted or powered off since the fault, in order of detection. */
  async readRestartedGuests(): Promise<readonly Guest[]> {
    for (const guest of this.lab.guests)
      if (!this.#restarted.has(guest) && (await this.#hasRestarted(guest))) this.#restarted.add(guest);
    return [...this.#restarted];
  }

  /** A restart changes the domain ID. If the fence device preserves the domain, only the boot ID changes. */
  async #hasRestarted(guest: Guest): Promise<boolean> {
    if ((await this.readDomainId(guest)) !== this.#domainsBefore.get(guest)) return true;
    if (!getDrivers(this.lab).fencing.keepsDomain) return false;
    const bootId = await readIfReachable(() => this.#readBootId(guest));
    return bootId !== undefined && bootId !== this.bootsBefore.get(guest.name);
  }

  /** Returns the guests that the survivor does not see as online. */
  async readOfflineNodes(): Promise<readonly string[]> {
    const view = await this.readClusterView(this.survivor);
    return this.lab.guests.map(({ name }) => name).filter((name) => !view?.online.includes(name));
  }

  /** @throws AnomalyError if a guest is not in the cluster */
  async assertAllOnline(problem: string): Promise<void> {
    const offline = await this.readOfflineNodes();
    if (offline.length > 0) throw new AnomalyError('cluster', `${problem}: ${offline.join(', ')}`);
  }
}
