import { NoClusterError, readQuorateView, pollClusterView } from '../../api/wait.ts';
import type { Lab } from '../../config/lab.ts';
import { filterLabToNodes } from '../../config/nodes.ts';
import type { ClusterView } from '../../drivers/clusters/view.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import type { ClusterInspector, TopLevelResource } from '../clusters/inspection.ts';
import { invalidInput } from '../../model/errors.ts';
import { listGuestsWhereActive } from '../clusters/instances.ts';
import { ClusterObserver } from './cluster-observer.ts';
import { assertValidExpectations } from './expectations.ts';
import type { ResourceExpectation } from '../history/cluster-state.ts';
import type { ClusterSample } from '../history/fault-history.ts';
import type { Host } from '../../model/host.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import type { LabContext } from '../../labs/context.ts';

/**
 * Returns the inspector for a lab's cluster stack.
 * @param command - the command name, for the error message
 * @throws InvalidInputError if the stack does not support failover tests
 */
export function getClusterInspector(lab: Lab, command: string): ClusterInspector {
  const { inspection } = getClusterTestAdapter(lab);
  if (inspection) return inspection;
  throw invalidInput(command, `this command requires Pacemaker, but the lab's cluster stack is "${lab.cluster.stack}"`);
}

/** A cluster that faults are injected into, together with its initial state. */
export class ClusterUnderTest {
  readonly context: LabContext;
  readonly inspection: ClusterInspector;
  readonly observer: ClusterObserver;
  /** The guests that were initially cluster members. */
  readonly nodes: readonly string[];
  readonly resources: readonly TopLevelResource[];
  /** The resources that were initially running. They must be running for the cluster to count as healthy. */
  running: readonly TopLevelResource[];
  readonly initialView: ClusterView;
  /** The sample since which the cluster has been healthy and unchanged, if it was when it was last observed. */
  healthySince: ClusterSample | undefined;

  /** @param view - the cluster's initial state */
  constructor(
    context: LabContext,
    inspection: ClusterInspector,
    view: ClusterView,
    resources: readonly TopLevelResource[],
  ) {
    const online = ({ guests }: Lab) => guests.flatMap(({ name }) => (view.online.includes(name) ? name : []));
    this.initialView = view;
    this.context = context;
    this.inspection = inspection;
    this.nodes = online(filterLabToNodes(context.lab));
    this.observer = new ClusterObserver(context, inspection, this.nodes, online(context.lab));
    this.resources = resources;
    this.running = resources.filter(
      (resource) => !resource.skipReason && listGuestsWhereActive(view, resource).length > 0,
    );
  }

  /**
   * Waits for the cluster and reads its resources.
   * @param command - the command name, for error messages
   * @throws InvalidInputError
   * @throws LabError if the cluster does not respond
   */
  static async open(context: LabContext, command: string, timeoutMs = 60_000): Promise<ClusterUnderTest> {
    const inspection = getClusterInspector(context.lab, command);
    const notReady = ({ quorate, troubles = [] }: ClusterView) => {
      if (troubles.length > 0) return troubles.join('; ');
      return quorate ? undefined : 'the cluster has no quorum';
    };
    const { guest, view } = await pollClusterView(context, notReady, timeoutMs).catch((error: unknown) => {
      throw error instanceof NoClusterError ? invalidInput(command, error.message, error.advice) : error;
    });
    const resources = await inspection.resources(context.hosts.host(guest.name));
    assertValidExpectations(context.lab, resources);
    return new ClusterUnderTest(context, inspection, view, resources);
  }

  /** The node on which to read or edit the cluster configuration, which all nodes share. */
  get firstNode(): Host {
    return this.context.hosts.host(assertDefined(this.nodes[0], 'a node'));
  }

  /**
   * Returns a resource's expectation. Until a healthy cluster has been observed, the resource need only be active.
   */
  getExpectation({ id, state, isSingle }: TopLevelResource): ResourceExpectation {
    return this.observer.expectations.find((expectation) => expectation.id === id) ?? { id, state, isSingle };
  }

  /** Returns a handle to the same cluster for cleanup that must finish even after Ctrl-C. */
  forCleanup(): ClusterUnderTest {
    const context = { ...this.context, session: { ...this.context.session, signal: this.context.session.broken } };
    const copy = new ClusterUnderTest(context, this.inspection, this.initialView, this.resources);
    // The servers must respond again. Expectations are dropped, as a restored replica may need manual recovery.
    copy.observer.endpoints = this.observer.endpoints;
    return copy;
  }

  /** Returns the equivalent cluster in a copy of the lab. */
  forCopy(context: LabContext): ClusterUnderTest {
    const copy = new ClusterUnderTest(context, this.inspection, this.initialView, this.resources);
    copy.running = this.running;
    copy.observer.endpoints = this.observer.endpoints;
    copy.observer.expectations = this.observer.expectations;
    copy.observer.addresses = this.observer.addresses;
    return copy;
  }

  /**
   * Reads the cluster state from a node that has quorum.
   * @throws LabError if no such node responds within a minute
   */
  view(): Promise<ClusterView> {
    return readQuorateView(this.context);
  }
}
