import { listGuestsWhereActive } from '../clusters/instances.ts';
import { type ClusterService, groupIntoServices } from '../clusters/services.ts';
import { formatServiceEndpoint } from '../observer/endpoints.ts';
import { getFaultByName } from '../faults/all.ts';
import { testAgents } from './agents/test-agents.ts';
import { ClusterScenarioRunner, listScenarioTargets } from './cluster-scenario-runner.ts';
import type { SelectedResource, CheckRun, ResourceCheckStartEvent } from './check-run.ts';
import { createOrderedListenerFactory, type OrderedListener } from './ordered-listener.ts';
import type { ClusterScenario } from './scenario.ts';
import { agentScenarios } from './scenarios/all.ts';
import { clusterScenarios } from './scenarios/cluster.ts';
import { serviceScenarios } from './scenarios/service.ts';
import { listProbeTargets } from '../run/measurement.ts';

type NamedScenario = readonly [name: string, scenario: ClusterScenario];

/** Scenarios for one service that must run on the same cluster, because each builds on the previous one. */
export interface ScenarioBatch {
  readonly service: ClusterService;
  /** The service's resources that the user selected. */
  readonly selected: readonly SelectedResource[];
  /** Undefined for a service's first batch, which tests its agents. */
  readonly scenarios?: readonly NamedScenario[];
  readonly listener: OrderedListener;
}

/** Checks whether the user selected any agent scenario. */
export const isAgentTestingSelected = (run: CheckRun): boolean =>
  run.tested.inspection.fences && Object.keys(agentScenarios).some((name) => run.isSelected(name));

const hasAgentsToTest = (run: CheckRun, selected: readonly SelectedResource[]) =>
  isAgentTestingSelected(run) && selected.some(({ primitives }) => primitives.length > 0);

/** Returns the cluster or service scenarios that the user selected. */
export const listSelectedFaultScenarios = (run: CheckRun): readonly NamedScenario[] =>
  Object.entries(run.tested.inspection.fences ? clusterScenarios : serviceScenarios).filter(([name]) =>
    run.isSelected(name),
  );

/** Gives each scenario its own batch unless it sets `followsPrevious`. */
export function groupIntoBatches(scenarios: readonly NamedScenario[]): readonly (readonly NamedScenario[])[] {
  const batches: NamedScenario[][] = [];
  for (const named of scenarios) {
    const last = batches.at(-1);
    if (last && named[1].followsPrevious) last.push(named);
    else batches.push([named]);
  }
  return batches;
}

function isPossible(run: CheckRun, [, scenario]: NamedScenario, service: ClusterService): boolean {
  const targets = listScenarioTargets(run, scenario, service);
  return typeof targets !== 'string' && targets.length > 0;
}

const hasWork = (run: CheckRun, { service, selected, scenarios }: ScenarioBatch): boolean =>
  scenarios ? scenarios.some((named) => isPossible(run, named, service)) : hasAgentsToTest(run, selected);

function takesGuestDown({ service, scenarios = [] }: ScenarioBatch): boolean {
  const faults = scenarios.map(([, scenario]) => getFaultByName(scenario.fault('', service, '')[0]));
  return faults.some(({ recoversWithoutFencing, sparesCluster }) => !recoversWithoutFencing && !sparesCluster);
}

/** Returns the resources' probed endpoints: `192.168.77.100:80`, or `:80` for whichever guest is active. */
export const listProbedEndpoints = ({ tested }: CheckRun, ids: readonly string[]): readonly string[] =>
  tested.observer.endpoints
    .filter(({ resources }) => resources.some((id) => ids.includes(id)))
    .map(formatServiceEndpoint);

/** Returns the services that contain a selected resource. */
export function listSelectedServices(
  { tested }: CheckRun,
  selection: readonly SelectedResource[],
): readonly ClusterService[] {
  const { expectations, endpoints } = tested.observer;
  const isSelected = (resource: SelectedResource['resource']) => selection.some((item) => item.resource === resource);
  const services = groupIntoServices(
    tested.resources.filter(
      (resource) => tested.running.includes(resource) || (isSelected(resource) && !resource.skipReason),
    ),
    expectations,
    endpoints.map(({ resources }) => resources[0]),
    (resource) => listGuestsWhereActive(tested.initialView, resource)[0],
  );
  return services.filter(({ resources }) => resources.some(isSelected));
}

function getMeasuringMethod(run: CheckRun, service: ClusterService): ResourceCheckStartEvent['measuredBy'] {
  const { clients } = run.options;
  if (listSelectedFaultScenarios(run).length === 0) return undefined;
  if (clients) return clients.write === undefined ? 'read-client' : 'write-client';
  return listProbeTargets(run.tested, service.resources).length > 0 ? 'probe' : undefined;
}

function describeService(run: CheckRun, service: ClusterService): ResourceCheckStartEvent {
  const { id, resources } = service;
  const primitiveIds = resources.flatMap(({ primitives }) => primitives).map((primitive) => primitive.id);
  const endpoints = listProbedEndpoints(
    run,
    resources.map((resource) => resource.id),
  );
  return {
    event: 'resource',
    resource: id,
    contains: String(primitiveIds) === id ? [] : primitiveIds,
    endpoints,
    measuredBy: getMeasuringMethod(run, service),
  };
}

/** The batches of one run. Whichever cluster runs them, their verdicts are reported in queue order. */
export class BatchQueue {
  readonly #batches: readonly ScenarioBatch[];
  readonly #started = new Set<ScenarioBatch>();
  /** The fault scenarios that have not finished, for each service. */
  readonly #unfinished = new Map<ClusterService, Set<NamedScenario>>();

  /** @param faults - empty if only agents are being tested */
  constructor(first: CheckRun, selection: readonly SelectedResource[], faults: readonly NamedScenario[]) {
    const nextListener = createOrderedListenerFactory(first.listener);
    this.#batches = listSelectedServices(first, selection).flatMap((service) => {
      const selected = selection.filter(({ resource }) => service.resources.includes(resource));
      this.#unfinished.set(service, new Set(faults));
      const agentBatch = { service, selected, listener: nextListener() };
      // The heading must precede the service's results even if the run is aborted before this batch starts.
      agentBatch.listener.onEvent(describeService(first, service));
      const faultBatches = groupIntoBatches(faults).map((scenarios) => ({
        ...agentBatch,
        scenarios,
        listener: nextListener(),
      }));
      return [agentBatch, ...faultBatches];
    });
  }

  /**
   * Finishes the batches that have nothing to run, which only report why, and returns the others.
   * @throws LabError
   */
  async takeRunnable(run: CheckRun): Promise<ScenarioBatch[]> {
    for (const batch of this.#batches) if (!hasWork(run, batch)) await this.run(run, batch);
    return this.#batches.filter((batch) => !this.#started.has(batch));
  }

  /**
   * Discards the batches that never ran, which would otherwise block the output of later ones, and reports their
   * scenarios as not tested.
   */
  end(run: CheckRun): void {
    for (const batch of this.#batches.filter((candidate) => !this.#started.has(candidate))) {
      batch.listener.end();
      if (!batch.scenarios && hasWork(run, batch))
        run.addGap(`agent scenarios for ${batch.service.id}`, 'the run was aborted');
    }
    for (const [service, scenarios] of this.#unfinished)
      for (const [name] of [...scenarios].filter((named) => isPossible(run, named, service)))
        run.addGap(`scenario ${name} for ${service.id}`, 'the run was aborted');
  }

  /**
   * Runs a batch on a cluster.
   * @throws LabError
   */
  async run(run: CheckRun, batch: ScenarioBatch): Promise<void> {
    const originalListener = run.listener;
    this.#started.add(batch);
    run.listener = batch.listener;
    try {
      await this.#runScenarios(run, batch);
    } finally {
      batch.listener.end();
      run.listener = originalListener;
    }
  }

  async #runScenarios(run: CheckRun, { service, selected, scenarios }: ScenarioBatch): Promise<void> {
    if (scenarios) {
      const runner = new ClusterScenarioRunner(run);
      for (const named of scenarios) {
        const wasHealthy = await runner.test(service, named);
        this.#unfinished.get(service)?.delete(named);
        if (wasHealthy) continue;
        run.shared.wasUnhealthy = true;
        break;
      }
      return;
    }
    // Agent tests must start on guests that are unaffected by earlier faults.
    if (run.hasHadFault && run.canRestore && hasAgentsToTest(run, selected)) run.isDirty = true;
    for (const resource of selected) await run.shared.machine.runShared(() => testAgents(run, resource));
  }
}

/**
 * Brings forward the batches that take a guest down, since they are the slowest. The batch that may test agents
 * comes second, because it needs a cluster that has not seen a fault.
 */
export function prioritizeGuestLoss(batches: readonly ScenarioBatch[]): ScenarioBatch[] {
  const [first, ...others] = batches.filter(takesGuestDown);
  const agents = batches[0]?.scenarios ? undefined : batches[0];
  return [...new Set([first, agents, ...others, ...batches].filter((batch) => batch !== undefined))];
}
