import { getClusterTestAdapter } from '../../clusters/index.ts';
import { injectFault, clearAllFaults } from '../../faults/inject.ts';
import type { PrimitiveResource, TopLevelResource } from '../../clusters/inspection.ts';
import { quoteArgv } from '../../../model/quote.ts';
import { filterLabToNodes } from '../../../config/nodes.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { runOrThrow, runToExit } from '../../../util/run-or-throw.ts';
import { sh } from '../../../model/sh.ts';
import { describeClusterEvent } from '../../history/events.ts';
import type { ExperimentRunner } from '../../run/experiment.ts';
import { summarizeHistory } from '../../report/wording/findings.ts';
import { HistoryRecorder } from '../../run/history-recorder.ts';
import type { ClusterUnderTest } from '../../observer/cluster-under-test.ts';
import { Subreaper } from './subreaper.ts';
import { AgentUnderTest, AgentNeedsClusterError, AgentViolationError } from './agent-under-test.ts';
import { LabError } from '../../../model/errors.ts';

/** An upper bound on the time needed to test all of a resource's agents. */
const maxBanMs = 4 * 3_600_000;

/**
 * A resource that the cluster keeps stopped so that its agents can be called directly on one guest. A guest that
 * has not been running the resource is preferred, since it has no leftover state.
 */
export class BannedResource {
  readonly #tested: ClusterUnderTest;
  readonly #runner: ExperimentRunner;
  readonly #resource: TopLevelResource;
  /** The agents in use, in start order. All but the last have been started. */
  readonly #agents: AgentUnderTest[] = [];
  #guest = '';
  /** Whether the cluster has stopped the resource. */
  isReady = false;
  /** Lifts the ban, even if `lab` is killed. */
  #banKeeper: Subreaper | undefined;

  constructor(tested: ClusterUnderTest, runner: ExperimentRunner, resource: TopLevelResource) {
    this.#tested = tested;
    this.#runner = runner;
    this.#resource = resource;
  }

  /**
   * Makes the cluster stop the resource on all guests.
   * @throws AgentViolationError if the stop fails
   * @throws AgentNeedsClusterError if the resource is not allowed on any guest or keeps running
   */
  async ban(): Promise<void> {
    const [tested, resource] = [this.#tested, this.#resource];
    const { hosts, lab } = tested.context;
    const before = await tested.view();
    const listActiveGuests = ({ runs }: typeof before) => resource.primitives.flatMap(({ id }) => runs?.get(id) ?? []);
    const allowed = filterLabToNodes(lab).guests.flatMap(({ name }) => (resource.banned.includes(name) ? [] : name));
    // A primary may leave a lock behind, so prefer a replica if no guest is idle.
    const rank = (guest: string) =>
      Number(listActiveGuests(before).includes(guest)) +
      Number(resource.primitives.some(({ id }) => before.promoted?.get(id)?.includes(guest)));
    const [guest = ''] = [
      ...allowed.filter((candidate) => before.nodes?.includes(candidate)).toSorted((a, b) => rank(a) - rank(b)),
      ...listActiveGuests(before),
    ];
    if (guest === '') throw new AgentNeedsClusterError('the resource is not allowed to run on any guest');
    this.#guest = guest;

    const node = tested.nodes.includes(guest) ? guest : assertDefined(tested.nodes[0], 'a node');
    const [banScript, unbanScript] = assertDefined(
      tested.inspection.banEverywhere,
      'a way to stop a resource',
    )(resource);
    this.#banKeeper = await Subreaper.start(hosts, node);
    await this.#banKeeper.undoLater(`${Subreaper.afterCleanupPrefix} ${quoteArgv(sh(unbanScript))}`);
    const at = Date.now();
    this.#runner.logRepair(`lab asked the cluster to stop ${resource.id}`);
    await runOrThrow(hosts.host(node), sh(banScript));
    // Force the colocated resources onto this guest.
    for (const other of resource.partners.length > 0 && node === guest ? tested.nodes : [])
      if (other !== guest) await injectFault(tested.context, 'standby', [other], { forMs: maxBanMs });
    await this.#waitForStop(at);
    if (listActiveGuests(await tested.view()).length > 0)
      throw new AgentNeedsClusterError('the cluster did not stop the resource');
    if (listActiveGuests(before).includes(guest)) await this.#killLeftovers();
    this.isReady = true;
  }

  /**
   * Sets up a primitive's agent for testing.
   * @param runsAlone - whether to leave the group's preceding primitives stopped
   * @throws AgentViolationError or AgentNeedsClusterError if a preceding primitive fails to start
   */
  async prepareAgent(primitive: PrimitiveResource, runsAlone: boolean): Promise<AgentUnderTest> {
    const { primitives } = this.#resource;
    const required = runsAlone ? [primitive] : primitives.slice(0, primitives.indexOf(primitive) + 1);
    while (this.#agents.some(({ id }, n) => id !== required[n]?.id)) await this.#closeLastAgent();
    for (const { id, agent } of required.slice(this.#agents.length)) {
      if (typeof agent !== 'object')
        throw new AgentNeedsClusterError(`cannot start ${id}: ${agent ?? 'it has no agent'}`);
      const previous = this.#agents.at(-1);
      await previous?.ensureRunning().catch((error: unknown) => {
        if (!(error instanceof AgentViolationError || error instanceof AgentNeedsClusterError)) throw error;
        throw new AgentNeedsClusterError(`${previous.id} must be started first, but ${error.message}`);
      });
      const subreaper = await Subreaper.start(this.#tested.context.hosts, this.#guest);
      const next = new AgentUnderTest(id, this.#guest, agent, subreaper, this.#runner, this.#tested.context);
      this.#agents.push(next);
      const before = primitives.slice(
        0,
        primitives.findIndex((candidate) => candidate.id === id),
      );
      await next.setUp(before.flatMap((candidate) => (typeof candidate.agent === 'object' ? candidate.agent : [])));
    }
    return assertDefined(this.#agents.at(-1), 'the agent');
  }

  /**
   * Stops everything that the tests started and hands the resource back to the cluster.
   * @param willRestore - whether a snapshot restore follows, which makes a clean shutdown unnecessary
   */
  async close(willRestore: boolean): Promise<void> {
    while (this.#agents.length > 0) await this.#closeLastAgent(willRestore);
    await this.#banKeeper?.close(willRestore ? 0 : maxBanMs);
    this.#banKeeper = undefined;
    if (this.#resource.partners.length > 0) await clearAllFaults(this.#tested.context);
  }

  async #closeLastAgent(willRestore = false): Promise<void> {
    await this.#agents.pop()?.subreaper.close(willRestore ? 0 : maxBanMs);
  }

  /** @param at - when the cluster was asked to stop the resource */
  async #waitForStop(at: number): Promise<void> {
    const recorder = new HistoryRecorder(this.#tested, undefined, []);
    const isHealthy = await recorder.waitUntilHealthy();
    const isMember = (id?: string) => this.#resource.primitives.some((candidate) => candidate.id === id);
    const failed = this.#runner
      .events()
      .find((candidate) => candidate.at >= at && candidate.failure && isMember(candidate.resource));
    if (failed)
      throw new AgentViolationError(
        `the cluster could not stop the resource cleanly (${describeClusterEvent(failed)})`,
      );
    // Carry on despite a pre-existing failure, since calling the agent may reveal its cause.
    const { online } = await this.#tested.view();
    if (!isHealthy && this.#tested.nodes.some((node) => !online.includes(node)))
      throw new LabError(summarizeHistory(recorder.history).message);
  }

  /**
   * Kills processes that survived the stop, as they would interfere. The `start-stop` scenario reports that bug.
   */
  async #killLeftovers(): Promise<void> {
    const { lab, hosts } = this.#tested.context;
    for (const { id } of this.#resource.primitives) {
      const instance = { resource: id, outermost: this.#resource.id, guest: this.#guest, isPromoted: false };
      const [kill] = getClusterTestAdapter(lab).administration?.kill(instance) ?? [];
      // Ignore the exit code: the script fails if there is nothing to kill, which is the usual case.
      if (kill !== undefined) await runToExit(hosts.host(this.#guest), sh(kill));
    }
  }
}
