import { setTimeout } from 'node:timers/promises';
import { getGuestByName } from '../../config/lab.ts';
import { assertNotInterrupted } from '../../labs/session.ts';
import type { ClusterInspector, TopLevelResource } from '../clusters/inspection.ts';
import { quoteArgv } from '../../model/quote.ts';
import { flatMapAsync } from '../../util/async-arrays.ts';
import { LabError } from '../../model/errors.ts';
import { type ServiceEndpoint, deriveServiceEndpoints, type GuestNetworkFacts } from './endpoints.ts';
import { listGuestsHoldingResource } from '../history/samples.ts';
import { GuestObserver } from './guest-observer.ts';
import type { FailedConnection, ClusterSample, DisconnectedReplica } from '../history/fault-history.ts';
import type { GuestChangeKind } from './guest-changes.ts';
import { findVirtualIpOverlaps } from './overlaps.ts';
import { DedicatedShell } from './dedicated-shell.ts';
import { applyExpectationOverrides } from './expectations.ts';
import { readDisconnectedReplicas } from './replicas.ts';
import type { Violation } from '../history/violation.ts';
import { findBlindSpots, findUnprobedServers, parseWrapperUnit, showWrapperArgv } from './blind-spots.ts';
import { findOpenPort, probeEndpoint } from './probe-endpoint.ts';
import { listeningSocketsArgv, parseListeningSockets } from './sockets.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';
import { readVirtualIps } from './virtual-ips.ts';
import type { LabContext } from '../../labs/context.ts';

/** Samples a cluster's state without evaluating or modifying it. */
export class ClusterObserver {
  /** The servers that each sample connects to. Empty before `discoverEndpoints`. */
  endpoints: readonly ServiceEndpoint[] = [];
  /** The virtual IPs and their resource IDs. Empty before `discoverEndpoints`. */
  addresses: readonly { readonly resource: string; readonly address: string }[] = [];
  /** One per resource. Empty before `discoverEndpoints`. */
  expectations: readonly ResourceExpectation[] = [];
  /** Called when a guest acquires an IP address or a mount. */
  onGain: (() => void) | undefined;
  readonly #context: LabContext;
  readonly #inspection: ClusterInspector;
  readonly #nodes: readonly string[];
  readonly #guests: ReadonlyMap<string, GuestObserver>;
  /** The host acts as the client, because no guest fault can isolate it. */
  readonly #host: DedicatedShell;
  /** Aborted if any guest has changed since the last sample started. */
  #wakeUp = new AbortController();
  /** When the last sample started, in epoch milliseconds. */
  #sampledAt = 0;

  /** @param guests - the nodes, plus any other guests that can run resources */
  constructor(context: LabContext, inspection: ClusterInspector, nodes: readonly string[], guests: readonly string[]) {
    const { lab } = context;
    this.#context = context;
    this.#inspection = inspection;
    this.#nodes = nodes;
    const createObserver = (name: string) =>
      new GuestObserver(context, getGuestByName(lab, name), inspection, this.#handleChange);
    this.#guests = new Map(guests.map((name) => [name, createObserver(name)]));
    this.#host = new DedicatedShell(context, lab.firstHost.name);
  }

  /** Only some nodes log a cluster change, so it invalidates the cluster state on all of them. */
  readonly #handleChange = (change: GuestChangeKind): void => {
    if (change === 'gain') this.onGain?.();
    if (change !== 'cluster') this.#wakeUp.abort();
    else for (const guest of this.#guests.values()) guest.invalidate(change);
  };

  /** Waits up to `ms` for a change in any guest. */
  async waitForChange(ms: number): Promise<void> {
    await setTimeout(ms, undefined, { signal: this.#wakeUp.signal }).catch(() => undefined);
  }

  /**
   * Takes a sample. Read failures are recorded in the sample rather than thrown.
   * @param probedSince - in epoch milliseconds. Older probe results are refreshed even if the guest has not changed
   * @throws InterruptedError
   */
  async sample(resources: readonly TopLevelResource[], probedSince = 0): Promise<ClusterSample> {
    assertNotInterrupted(this.#context.session);
    this.#wakeUp = new AbortController();
    const startedAt = Date.now();
    const observations = await this.#readGuests(resources, probedSince);
    const readings = new Map(observations.flatMap(({ name, reading }) => (reading ? [[name, reading] as const] : [])));
    const partialSample: ClusterSample = {
      at: Date.now(),
      guests: Object.fromEntries(observations.map(({ name, sample }) => [name, sample])),
      reported: this.#inspection.mergeReadings(
        readings,
        { nodes: this.#nodes, guests: [...this.#guests.keys()] },
        resources,
      ),
      refusals: [],
    };
    const addressLogs = new Map([...this.#guests].map(([name, { addressLog }]) => [name, addressLog]));
    const overlapsUntil = (end: number) =>
      resources.flatMap((item) =>
        findVirtualIpOverlaps(item, partialSample, addressLogs, (at) => at >= this.#sampledAt && at <= end),
      );
    const overlaps = overlapsUntil(startedAt);
    // Only a probe made after the second guest acquired the address proves that the first guest still held it.
    if (overlaps.length > overlapsUntil(probedSince).length) return this.sample(resources, Date.now());
    this.#sampledAt = startedAt;
    const refusals: FailedConnection[] = [];
    for (const endpoint of this.endpoints) {
      const failure = await this.#probe(endpoint, partialSample);
      if (failure) refusals.push(failure);
    }
    return { ...partialSample, refusals, overlaps: overlaps.length > 0 ? overlaps : undefined };
  }

  /**
   * Derives the expectations and discovers where resources accept connections. Servers reachable only from the
   * guests are ignored, unless nothing else responds on their virtual IP.
   * @param sample - a sample of the healthy cluster
   * @returns the virtual IPs that are not colocated with a server, and the parts that cannot be observed
   * @throws LabError
   */
  async discoverEndpoints(
    resources: readonly TopLevelResource[],
    sample: ClusterSample,
  ): Promise<readonly Violation[]> {
    const { lab } = this.#context;
    const units = resources.flatMap((resource) => resource.units);
    const facts = await Promise.all(
      [...this.#guests.values()].map(({ shell }) => this.#readFacts(shell, sample, units)),
    );
    const { addresses, virtualIpEndpoints, guestEndpoints, missingColocations, expectations } = deriveServiceEndpoints(
      resources,
      facts,
      (derived) => applyExpectationOverrides(derived, lab),
    );
    const filterReachable = async (candidates: readonly ServiceEndpoint[]) => {
      const reachable: ServiceEndpoint[] = [];
      for (const item of candidates) {
        const failure = await this.#probe(item, sample);
        if (!failure) reachable.push({ ...item, openPort: await findOpenPort(this.#host, item) });
        else if (failure.isUnknown) reachable.push(item);
      }
      return reachable;
    };
    const endpoints = await filterReachable(guestEndpoints);
    for (const candidates of virtualIpEndpoints) {
      const reachable = await filterReachable(candidates);
      endpoints.push(...(reachable.length > 0 ? reachable : candidates));
    }
    this.endpoints = endpoints;
    this.addresses = addresses;
    this.expectations = expectations;
    const apart = missingColocations.filter(({ resource }) => lab.cluster.expectations?.[resource]?.with === undefined);
    const others = resources.filter(({ id }) => !apart.some(({ resource }) => resource === id));
    const unprobed = findUnprobedServers([...guestEndpoints, ...virtualIpEndpoints.flat()], endpoints);
    return [...apart, ...findBlindSpots(others, facts, addresses, endpoints), ...unprobed];
  }

  /** Adds the state of replication to a sample, unless the cluster is still busy. */
  async addReplicationState(sample: ClusterSample): Promise<ClusterSample> {
    if (sample.reported.isBusy) return sample;
    const disconnectedReplicas = await this.#findDisconnectedReplicas(sample);
    const { readNodeHealth } = this.#inspection;
    if (this.#context.lab.cluster.health === undefined || !readNodeHealth) return { ...sample, disconnectedReplicas };
    const shells = [...this.#guests]
      .filter(([name]) => this.#nodes.includes(name) && sample.guests[name]?.power === 'on')
      .map(([, { shell }]) => shell);
    const results = await Promise.all(shells.map(readNodeHealth));
    return { ...sample, disconnectedReplicas, failedHealthChecks: results.filter(({ is }) => is !== 'healthy') };
  }

  #findDisconnectedReplicas(sample: ClusterSample): Promise<readonly DisconnectedReplica[]> {
    return flatMapAsync(this.expectations, async (expectation) => {
      const primary = this.#guests.get(listGuestsHoldingResource(sample, expectation.id)[0] ?? '')?.shell;
      return primary && expectation.replicaPorts
        ? readDisconnectedReplicas(this.#context.lab, expectation, sample, primary)
        : [];
    });
  }

  /** Closes all connections. The next sample opens new ones. */
  async disconnect(): Promise<void> {
    this.#host.close();
    await Promise.all([...this.#guests.values()].map((guest) => guest.disconnect()));
  }

  /** Nodes wait for their controller so that they can reuse its view. For a verdict, each is read independently. */
  #readGuests(resources: readonly TopLevelResource[], probedSince: number) {
    const request = { resources, probedSince };
    const controllers = [...this.#guests].filter(([name, { controller }]) => controller === name && probedSince === 0);
    const first = new Map(controllers.map(([name, guest]) => [name, guest.sample(request)]));
    const afterController = async (guest: GuestObserver) => {
      const { controller = '' } = guest;
      const hasResponded = (await first.get(controller))?.reading !== undefined;
      return guest.sample({ ...request, controller: hasResponded ? this.#guests.get(controller) : undefined });
    };
    return Promise.all(
      [...this.#guests].map(async ([name, guest]) => ({
        name,
        ...(await (first.get(name) ?? afterController(guest))),
      })),
    );
  }

  async #readFacts(shell: DedicatedShell, sample: ClusterSample, units: readonly string[]): Promise<GuestNetworkFacts> {
    const guest = shell.name;
    const results = await shell.run([
      quoteArgv(listeningSocketsArgv),
      ...units.map((unit) => quoteArgv(showWrapperArgv(unit))),
    ]);
    const failed = results.find(({ code }) => code !== 0);
    if (failed) throw new LabError(`cannot list the ports on ${guest}: ${failed.stderr.trim()}`);
    const [listening = '', ...unitProperties] = results.map(({ stdout }) => stdout);
    const active = Object.keys(sample.reported.active).filter((id) =>
      listGuestsHoldingResource(sample, id).includes(guest),
    );
    return {
      guest,
      active,
      addresses: await readVirtualIps(this.#context, guest),
      sockets: parseListeningSockets(listening),
      wrappers: units.flatMap((unit, index) => parseWrapperUnit(unit, unitProperties[index] ?? '') ?? []),
    };
  }

  #probe(endpoint: ServiceEndpoint, sample: ClusterSample): Promise<FailedConnection | undefined> {
    return probeEndpoint(this.#context.lab, endpoint, sample, (name) => this.#guests.get(name)?.shell ?? this.#host);
  }
}
