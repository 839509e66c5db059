import { setTimeout } from 'node:timers/promises';
import type { Context } from '../../context/context.ts';
import { assertGoesOn } from '../../context/session.ts';
import { NoCluster, quorateView, waitForView } from '../../api/wait.ts';
import type { ClusterView, Service } from '../../drivers/clusters/cluster-driver.ts';
import type { Inspection, Resource } from '../../drivers/clusters/inspection.ts';
import { placesOf } from '../../drivers/clusters/places.ts';
import { driversFor } from '../../drivers/index.ts';
import type { Lab } from '../../config/lab.ts';
import { nodesOnly } from '../../config/nodes.ts';
import { badInput, Interrupted, LabError } from '../../model/errors.ts';

/** The cluster as each node sees it, by the name of the node. Nodes that do not answer are missing. */
export type Views = ReadonlyMap<string, ClusterView>;

/** In milliseconds. */
const pauseMs = 200;
/** How long a look waits for a node, in milliseconds. A later answer counts for the next look. */
const answerMs = 1000;
/** How long a read may take before lab gives it up, in milliseconds: at first, and at most. */
const [firstLimitMs, longestLimitMs] = [5000, 120_000];

/** @param command for the message @throws BadInput if lab cannot judge the failover of this cluster software */
export function inspectionOf(lab: Lab, command: string): Inspection {
  const { inspection } = driversFor(lab).cluster;
  if (inspection) return inspection;
  throw badInput(command, `found the cluster software ${lab.cluster.stack}, expected Pacemaker`);
}

/** A cluster that lab disturbs, and what it had before. */
export class Scene {
  readonly context: Context;
  readonly inspection: Inspection;
  /** Set if the cluster is a service without Pacemaker. */
  readonly service: Service | undefined;
  /** The guests that were in the cluster at the beginning. */
  readonly nodes: readonly string[];
  readonly resources: readonly Resource[];
  /** The resources that ran at the beginning. They must run after each repair. */
  readonly running: readonly Resource[];
  /** The reads that have not ended, or whose result no look has used yet. */
  readonly #reads = new Map<string, Promise<ClusterView | undefined>>();
  /** How long a read of each node may take, in milliseconds. */
  readonly #limitsMs = new Map<string, number>();
  /** The nodes whose connection is blocked by a read that lab has given up. */
  readonly #hanging = new Set<string>();
  readonly #first: ClusterView;

  /** @param view the cluster at the beginning */
  constructor(context: Context, inspection: Inspection, view: ClusterView, resources: readonly Resource[]) {
    this.#first = view;
    this.context = context;
    this.inspection = inspection;
    this.service = driversFor(context.lab).cluster.service;
    this.nodes = nodesOnly(context.lab).guests.flatMap(({ name }) => (view.online.includes(name) ? name : []));
    this.resources = resources;
    this.running = resources.filter((resource) => !resource.leftAlone && activeOn(view, resource).length > 0);
  }

  /** @param command for messages @throws BadInput; LabError if no cluster answers */
  static async of(context: Context, command: string, timeoutMs = 60_000): Promise<Scene> {
    const inspection = inspectionOf(context.lab, command);
    const notReady = ({ quorate, troubles = [] }: ClusterView) => {
      if (troubles.length > 0) return troubles.join('; ');
      return quorate ? undefined : 'the cluster has no quorum';
    };
    const { guest, view } = await waitForView(context, notReady, timeoutMs).catch((error: unknown) => {
      throw error instanceof NoCluster ? badInput(command, error.message, error.hint) : error;
    });
    return new Scene(context, inspection, view, await inspection.resources(context.hosts.host(guest.name)));
  }

  /** The same scene, for the work that lab must finish after Ctrl-C. */
  afterInterruption(): Scene {
    const context = { ...this.context, session: { ...this.context.session, signal: this.context.session.broken } };
    return new Scene(context, this.inspection, this.#first, this.resources);
  }

  /** Reads the cluster on these nodes. The result lacks a node that needs over a second. @throws Interrupted */
  async look(nodes = this.nodes): Promise<Views> {
    assertGoesOn(this.context.session);
    await this.forget(nodes.filter((node) => this.#hanging.has(node)));
    const stopper = new AbortController();
    const late = setTimeout(answerMs, 'late' as const, stopper).catch(() => 'late' as const);
    const answers = nodes.map(async (node) => {
      const read = this.#reads.get(node) ?? this.#read(node);
      this.#reads.set(node, read);
      const view = await Promise.race([read, late]);
      if (view === 'late') return [];
      this.#reads.delete(node);
      return view ? [[node, view] as const] : [];
    });
    return new Map((await Promise.all(answers).finally(() => stopper.abort())).flat());
  }

  /** The cluster as one node with quorum sees it now. @throws LabError if none answers within a minute */
  async view(): Promise<ClusterView> {
    if (this.service) return quorateView(this.context);
    for (const end = Date.now() + 60_000; Date.now() < end;) {
      const view = [...(await this.look()).values()].find(({ quorate }) => quorate);
      if (view) return view;
      await this.pause();
    }
    throw new LabError('no guest with quorum answers');
  }

  /** Whether the cluster has nothing left to do, as this node knows. False if the node does not answer. */
  async isIdle(node: string): Promise<boolean> {
    const idle = unlessLost(this.inspection.isIdle?.(this.context.hosts.host(node)) ?? Promise.resolve(true));
    return (await Promise.race([idle, setTimeout(10 * answerMs, false, { ref: false })])) ?? false;
  }

  /** Waits between two looks. */
  readonly pause = (): Promise<void> => setTimeout(pauseMs);

  /** Closes the connections to guests that may have lost their power, because such a connection hangs. */
  async forget(nodes = this.nodes): Promise<void> {
    for (const node of nodes) {
      this.#reads.delete(node);
      this.#hanging.delete(node);
    }
    await Promise.all(nodes.map((node) => this.context.hosts.forget(node)));
  }

  /**
   * crm_mon(8) may hang for two minutes if it starts together with Pacemaker.
   * So lab gives up a slow read, and has more patience with the next.
   */
  async #read(node: string): Promise<ClusterView | undefined> {
    const { lab, hosts } = this.context;
    const limitMs = this.#limitsMs.get(node) ?? firstLimitMs;
    const read = unlessLost(driversFor(lab).cluster.view(hosts.host(node)));
    const view = await Promise.race([read, setTimeout(limitMs, 'hangs' as const, { ref: false })]);
    if (view !== 'hangs') return view;
    this.#limitsMs.set(node, Math.min(2 * limitMs, longestLimitMs));
    this.#hanging.add(node);
    return undefined;
  }
}

/** Undefined if the guest does not answer. That is normal during a fault. */
export const unlessLost = <T>(read: Promise<T>): Promise<T | undefined> =>
  read.catch((error: unknown) => {
    if (error instanceof LabError && !(error instanceof Interrupted)) return undefined;
    throw error;
  });

/** The guests on which all of a resource runs, and is promoted if it is promotable. */
export function activeOn(view: ClusterView, { primitives, isPromotable }: Resource): readonly string[] {
  const isActive = (guest: string) =>
    primitives.every(({ id }) => placesOf(view, id).includes(guest)) &&
    (!isPromotable || primitives.some(({ id }) => placesOf(view, id, true).includes(guest)));
  return view.online.filter(isActive);
}
