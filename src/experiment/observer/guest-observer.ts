import { setTimeout } from 'node:timers/promises';
import type { Guest } from '../../config/lab.ts';
import type { GuestReading, ClusterInspector, TopLevelResource } from '../clusters/inspection.ts';
import { isDomainAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../../drivers/index.ts';
import { isExpectedFailure, type LabError, UnreachableError } from '../../model/errors.ts';
import { toInlineScript } from '../../model/sh.ts';
import { GuestChangeListener } from './guest-change-listener.ts';
import type { GuestSample } from '../history/fault-history.ts';
import listProcessesScript from './list-processes.sh';
import { type GuestChangeKind, ProcessChangeTracker } from './guest-changes.ts';
import type { AddressAcquisitionLog } from './overlaps.ts';
import { DedicatedShell } from './dedicated-shell.ts';
import type { LabContext } from '../../labs/context.ts';

/** `reading` is omitted if the guest did not respond. */
export interface GuestObservation {
  readonly sample: GuestSample;
  readonly reading?: GuestReading;
}

interface SampleRequest {
  readonly resources: readonly TopLevelResource[];
  /** See `ClusterObserver.sample`. */
  readonly probedSince: number;
  /** The observer for the guest's controller, if that node has responded for this sample. */
  readonly controller?: GuestObserver;
}

/** How long to wait for a guest before querying the hypervisor. */
const responseWaitMs = 1000;

/** Some changes produce no event, so cached data expires at these ages. */
const maxAgeMs = { power: 1000, cluster: 3000, role: 1500 };

/** The cluster logs in bursts. Re-read it after a `gap` in the log, or after the `longest` wait at most. */
const debounceMs = { gap: 150, longest: 1000 };

/**
 * Watches one guest and re-reads it only when something has changed. A guest that responds is known to be on.
 * Otherwise the hypervisor is queried, because the cluster may claim to have fenced a node when it has not.
 */
export class GuestObserver {
  readonly shell: DedicatedShell;
  readonly #context: LabContext;
  readonly #guest: Guest;
  readonly #inspection: ClusterInspector;
  #boots = 0;
  #isBooting = false;
  /** The domain ID, or `off` if the guest was off. Undefined before the first sample. */
  #domain: string | undefined;
  /** Changes on every boot (random(4)). Needed because a guest that fences itself keeps its domain. */
  #bootId: string | undefined;
  /** The read in progress, if any. */
  #pending: Promise<GuestReading | LabError> | undefined;
  readonly #listener: GuestChangeListener;
  #processes = new ProcessChangeTracker();
  /** When each kind of change last occurred, counting from the start of the last reading. */
  readonly #changes = new Map<GuestChangeKind, number>();
  /** The last reading. It started at `readAt`, and the agents were last probed at `probedAt`. */
  #last:
    { reading: GuestReading; resources: readonly TopLevelResource[]; readAt: number; probedAt: number } | undefined;
  /** Set if the hypervisor last reported the guest as off or paused. */
  #lastHalt: { power: 'off' | 'paused'; at: number } | undefined;

  /** @param onChange - called for each change that the guest reports */
  constructor(
    context: LabContext,
    guest: Guest,
    inspection: ClusterInspector,
    onChange: (change: GuestChangeKind) => void,
  ) {
    this.#listener = new GuestChangeListener(context.hosts, guest.name, (change) => {
      this.invalidate(change);
      onChange(change);
    });
    this.shell = new DedicatedShell(context, guest.name);
    this.#context = context;
    this.#guest = guest;
    this.#inspection = inspection;
  }

  /** The cluster's controller, as last seen by this guest. */
  get controller(): string | undefined {
    return this.#last?.reading.cluster?.view.controller;
  }

  get addressLog(): AddressAcquisitionLog {
    return this.#listener.addressLog;
  }

  /** Makes the next sample re-read the guest. */
  invalidate(change: GuestChangeKind): void {
    this.#changes.set(change === 'gain' ? 'guest' : change, Date.now());
  }

  /**
   * Samples the guest. Does not wait for a booting guest, so that the others can still be sampled.
   * @throws InterruptedError
   */
  async sample(request: SampleRequest): Promise<GuestObservation> {
    try {
      return await this.#sample(request);
    } catch (error) {
      if (!isExpectedFailure(error)) throw error;
      return this.#buildEmptyObservation('unknown', error);
    }
  }

  /** Drops cached state and closes the guest's connections, which hang after a power loss or restore. */
  async disconnect(): Promise<void> {
    this.#pending = undefined;
    this.#last = undefined;
    this.#lastHalt = undefined;
    this.#processes = new ProcessChangeTracker();
    this.#listener.close();
    this.shell.close();
    await this.#context.hosts.forget(this.#guest.name);
  }

  async #sample(request: SampleRequest): Promise<GuestObservation> {
    const halt = this.#lastHalt;
    if (halt && request.probedSince === 0 && Date.now() - halt.at < maxAgeMs.power)
      return this.#buildEmptyObservation(halt.power);
    this.#lastHalt = undefined;
    const halted = this.shell.isOpen ? undefined : await this.#readHaltState();
    if (halted) return this.#buildEmptyObservation(halted);
    const isLate = this.#pending !== undefined;
    const read = (this.#pending ??= this.#read(request));
    for (;;) {
      const result = await Promise.race([read, setTimeout(responseWaitMs, undefined, { ref: false })]);
      if (result) this.#pending = undefined;
      if (result && !(result instanceof Error)) {
        // A late response reflects the guest's state at an earlier sample.
        if (isLate) return this.#sample(request);
        const power = this.#isBooting ? 'booting' : 'on';
        return { sample: { power, boots: this.#boots, resources: result.activity }, reading: result };
      }
      const now = await this.#readHaltState();
      if (now ?? this.#isBooting) return this.#buildEmptyObservation(now ?? 'booting');
      if (result) return this.#buildEmptyObservation('unknown', result);
    }
  }

  #buildEmptyObservation(power: GuestSample['power'], error?: LabError): GuestObservation {
    return { sample: { power, why: error?.message.split('\n')[0], boots: this.#boots, resources: {} } };
  }

  async #read(request: SampleRequest): Promise<GuestReading | LabError> {
    try {
      await this.#pollProcesses();
      await this.#listener.start();
      // After `disconnect`, the next sample starts another read, and the two must not share a shell.
      if (!this.shell.isOpen) throw new UnreachableError(this.#guest.name, 'the connection was closed');
      const reading = await this.#readChanges(request);
      const why = this.#listener.coverageGap;
      if (why === undefined) return reading;
      return {
        ...reading,
        activity: Object.fromEntries(request.resources.map(({ id }) => [id, { is: 'unknown', why }])),
      };
    } catch (error) {
      this.#last = undefined;
      // The listener's connection may be hung too, which would go unnoticed.
      if (!this.shell.isOpen) this.#listener.close();
      if (isExpectedFailure(error)) return error;
      throw error;
    }
  }

  /**
   * Detects reboots, and processes that have started or exited.
   * @throws LabError
   */
  async #pollProcesses(): Promise<void> {
    const [output] = await this.shell.run([toInlineScript(listProcessesScript)]);
    const [bootId, ...processes] = output?.stdout.split('\n') ?? [];
    if (this.#bootId !== undefined && bootId !== this.#bootId) {
      this.#boots++;
      this.#last = undefined;
      this.#listener.close();
    }
    this.#bootId = bootId;
    if (this.#processes.haveChanged(processes) || this.#isBooting) this.invalidate('guest');
  }

  async #readChanges({ resources, probedSince, controller }: SampleRequest): Promise<GuestReading> {
    const now = Date.now();
    // A server can change its role without any event.
    const since = Math.max(probedSince, resources.some((resource) => resource.isPromotable) ? now - maxAgeMs.role : 0);
    const last = this.#last;
    const isCovered = last?.resources === resources && this.#listener.confirmCoverage();
    const cached = isCovered && last.probedAt >= since && !this.#changes.has('guest') ? last : undefined;
    const shared = cached && this.#getSharedView(controller);
    if (cached && controller && shared && (controller.#last?.readAt ?? 0) <= cached.readAt) return cached.reading;
    if (cached && !shared && probedSince === 0 && !this.#isClusterDue(now - cached.readAt)) return cached.reading;
    this.#changes.clear();
    // A guest that has joined the cluster has finished booting.
    if (!last?.reading.cluster || this.#isBooting) {
      const [system] = await this.shell.run(['systemctl is-system-running']);
      this.#isBooting = !/^(running|degraded)$/m.test(system?.stdout ?? '');
    }
    const reading = await this.#inspection.read(this.shell, resources, cached?.reading, shared);
    this.#last = { reading, resources, readAt: now, probedAt: cached?.probedAt ?? now };
    return reading;
  }

  /** Returns the controller's view if it shows this guest as online. All nodes in a partition have the same CIB. */
  #getSharedView(controller: GuestObserver | undefined) {
    const view = controller && controller.#last?.reading.cluster?.view;
    return view && view.controller === this.controller && view.online.includes(this.#guest.name) ? view : undefined;
  }

  /**
   * Checks whether the cluster state needs to be re-read.
   * @param ageMs - the age of the last reading
   */
  #isClusterDue(ageMs: number): boolean {
    const changedAt = this.#changes.get('cluster');
    if (changedAt === undefined) return ageMs > maxAgeMs.cluster;
    return Date.now() - changedAt > debounceMs.gap || ageMs > debounceMs.longest;
  }

  /** Queries the hypervisor and records any new boot. Returns undefined if the guest is running. */
  async #readHaltState(): Promise<'off' | 'paused' | undefined> {
    const { lab, hosts } = this.#context;
    const { hypervisor } = getDrivers(lab);
    const host = hosts.host(this.#guest.host);
    const [state, id] = await Promise.all([
      hypervisor.readState(host, this.#guest),
      hypervisor.domainId(host, this.#guest),
    ]);
    const domain = (isDomainAlive(state) && id) || 'off';
    const isNew = this.#domain !== undefined && domain !== this.#domain;
    this.#domain = domain;
    if (isNew || state === 'paused') await this.disconnect();
    if (isNew && domain !== 'off') {
      this.#boots++;
      this.#bootId = undefined;
      this.#isBooting = true;
    }
    if (domain !== 'off' && state !== 'paused') return undefined;
    this.#lastHalt = { power: domain === 'off' ? 'off' : 'paused', at: Date.now() };
    return this.#lastHalt.power;
  }
}
