import { listProbedEndpoints, listSelectedServices, listSelectedFaultScenarios } from './batch-queue.ts';
import type { CheckRun, SelectedResource } from './check-run.ts';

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

/** Reports what the fault scenarios, if any were selected, could not show. */
export function reportCoverageGaps(run: CheckRun, selection: readonly SelectedResource[], isHealthy: boolean): void {
  if (listSelectedFaultScenarios(run).length === 0) return;
  if (isHealthy) {
    reportReplicationGaps(run, selection);
    reportClientGaps(run, selection);
  } else run.addGap('failover scenarios', 'the cluster is unhealthy');
}
