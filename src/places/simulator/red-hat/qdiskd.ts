import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { getCmanState } from './cman.ts';
import { listQuorumDisks } from './quorum-disk.ts';

/**
 * Starts qdiskd. Requires cman and a fully initialised disk with the label from cluster.conf. Quorum is not
 * required, since the cluster may need the disk's votes to reach it.
 * @returns an error message on failure
 */
export function startQdiskd(world: SimulatedWorld, machine: SimulatedMachine): string | undefined {
  const { state } = machine;
  if (state.services.qdiskd) return undefined;
  const cman = getCmanState(machine);
  if (!cman) return 'Could not connect to CMAN: Connection refused';
  if (!cman.quorumd) return 'Configuration failed: no <quorumd> in cluster.conf';
  const { label } = cman.quorumd;
  const disk = listQuorumDisks(world, machine).find((candidate) => candidate.label === label);
  if (!disk) return `Unable to match label '${label}' to any device`;
  if (!disk.isInitialized) return `Error reading node ID block 16 of ${disk.device}`;
  state.services.qdiskd = { active: 'active', pid: world.nextPid(), started: world.state.clock, since: Date.now() };
  return undefined;
}
