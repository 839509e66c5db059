import { listProbedEndpoints, listSelectedServices, listSelectedFaultScenarios } from './batch-queue.ts';
import type { CheckRun, SelectedResource } from './check-run.ts';
import { listScenarioNames, agentScenarios } from './scenarios/all.ts';
import { agentScenarioGroupName } from '../history/scenario-names.ts';
import { type TimedRequest, listAcknowledgedWrites } from '../history/requests.ts';
import { getDurationMs } from '../../util/time-span.ts';

/** Reports a gap for each promotable resource whose replication lab cannot observe, unless cluster.health is set. */
export function reportReplicationGaps(run: CheckRun, selection: readonly SelectedResource[]): void {
  const { health, expectations } = run.tested.context.lab.cluster;
  if (health !== undefined) return;
  for (const { resource } of selection) {
    const { id, isPromotable } = resource;
    const isObserved = run.tested.getExpectation(resource).replicaPorts !== undefined;
    if (isPromotable && !isObserved && expectations?.[id]?.replicas !== 'unconnected')
      run.addGap(`replication of ${id}`, 'lab cannot observe it, and lab.yaml defines no cluster.health');
  }
}

/** Reports what cannot be tested without clients. A server accepts connections even if its data is missing. */
export function reportClientGaps(run: CheckRun, selection: readonly SelectedResource[]): void {
  const { clients } = run.options;
  for (const { id, resources } of listSelectedServices(run, selection)) {
    const endpoints = listProbedEndpoints(
      run,
      resources.map((resource) => resource.id),
    );
    if (!clients && endpoints.some((endpoint) => endpoint.endsWith('/udp')))
      run.addGap(`UDP responses from ${id}`, 'without clients in lab.yaml, lab only checks that the socket is bound');
    if (!clients && endpoints.some((endpoint) => !endpoint.endsWith('/udp')))
      run.addGap(
        `responses from ${id}`,
        'lab opened TCP connections but sent no request; to test responses, ' +
          'set clients.read in lab.yaml to a program that sends one (see docs/guides/failover-testing.md)',
      );
    if (!clients && endpoints.length === 0)
      run.addGap(`availability of ${id}`, 'there is no port to probe, and lab.yaml defines no clients');
    else if (!clients?.write) run.addGap(`data integrity of ${id}`, 'lab.yaml defines no write client');
  }
}

/** Reports the scenarios that `--only` left out. */
function reportUnselectedScenarios(run: CheckRun): void {
  const all = listScenarioNames(run.tested.context.lab).filter((name) => name !== agentScenarioGroupName);
  const unselected = all.filter((name) => !run.isSelected(name));
  const hasNoAgents = Object.keys(agentScenarios).every((name) => unselected.includes(name));
  const names = new Set(
    unselected.map((name) => (hasNoAgents && name in agentScenarios ? agentScenarioGroupName : name)),
  );
  if (names.size > 0) run.addGap([...names].join(', '), 'left out by --only');
}

/** Reports the limits of the measurement that the scenarios have shown. */
function reportMeasurementGaps(run: CheckRun): void {
  const histories = run.shared.finished.flatMap(({ record }) => record.histories ?? []);
  if (!run.tested.context.lab.guestCapabilities.hasOwnKernel && run.isSelected('power'))
    run.addGap(
      'loss of unsynced data',
      'a container keeps its page cache when it loses power; to test this, use VMs (hypervisor: kvm in lab.yaml)',
    );
  // A client that retries may never fail, but then it has to wait.
  const showsOutage = (request: TimedRequest) => !request.answered || getDurationMs(request) > 1000;
  const hasSeenOutage = histories.some(({ clients }) => clients?.operations.some(showsOutage));
  if (run.options.clients && histories.some(({ rule }) => rule?.halts) && !hasSeenOutage)
    run.addGap('whether the clients notice an outage', 'none of their requests failed, even when a node was down');
  const writes = histories.flatMap(({ clients }) => listAcknowledgedWrites(clients?.operations ?? []));
  if (run.isSelected('partition') && writes.length > 0 && writes.every(({ instance }) => instance === ''))
    run.addGap('concurrent writers', 'the write client printed no instance ID, such as molly:4711');
}

/** Reports the failures that the crash scenarios resemble, and so may seem to cover. */
function reportUninjectedFailures(run: CheckRun): void {
  if (!run.isSelected(run.tested.inspection.fences ? 'crash' : 'killed')) return;
  run.addGap(
    'recovery from a hung server',
    'no scenario suspends a server that is in service; to test this, use lab fault stop-process',
  );
  run.addGap(
    'a power loss of all nodes, or a second failure before the first is repaired',
    'each scenario fails one node of a healthy cluster; to test more, see docs/guides/writing-tests.md',
  );
}

/** Reports what this selection, these guests and these clients could not show. */
export function reportCoverageGaps(run: CheckRun, selection: readonly SelectedResource[], isHealthy: boolean): void {
  const hasFaults = listSelectedFaultScenarios(run).length > 0;
  if (hasFaults && isHealthy) {
    reportReplicationGaps(run, selection);
    reportClientGaps(run, selection);
    reportMeasurementGaps(run);
    reportUninjectedFailures(run);
  } else if (hasFaults) run.addGap('failover scenarios', 'the cluster is unhealthy');
  reportUnselectedScenarios(run);
}
