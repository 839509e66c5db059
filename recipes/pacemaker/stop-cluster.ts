import { ensureClusterUnitStopped } from '../../src/drivers/clusters/pacemaker/cluster/services.ts';
import { ensurePacemakerStopped, ensureReplicaStopped } from '../../src/drivers/clusters/pacemaker/cluster/stop.ts';
import { $ } from '../../src/model/change.ts';
import type { NodeStepAdder } from '../guests/node-steps.ts';

/** Stops the replicas, so that `addResourceStopSteps` stops their primary last. */
export function addReplicaStopSteps(addNodeStep: NodeStepAdder): void {
  addNodeStep('replica', (name) => ensureReplicaStopped(name, $`systemctl stop pacemaker`));
}

/** Stops the services that depend on the cluster. Pacemaker also unmounts the shared disk. */
export function addResourceStopSteps(addNodeStep: NodeStepAdder): void {
  addNodeStep('pacemaker', (name) => ensurePacemakerStopped(name, $`systemctl stop pacemaker`));
}

/** Has the nodes leave the cluster so that they are not fenced when they shut down. sbd stops with corosync. */
export function addMembershipStopSteps(addNodeStep: NodeStepAdder): void {
  addNodeStep('corosync', (name) => ensureClusterUnitStopped(name, $`systemctl stop corosync`));
}
