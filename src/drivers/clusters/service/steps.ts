import { readUnitState } from '../../../facts/unit-state.ts';
import type { NodesOnlyLab } from '../../../config/nodes.ts';
import { HEALTH_CHECK_PATH } from '../../../config/paths.ts';
import { type Change, command } from '../../../model/change.ts';
import { LabError, RefusedError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { waitForCondition, task } from '../../../steps/task.ts';
import type { SelfManagedService } from '../cluster-driver.ts';
import { unitJournalArgv, readDiagnosticOutput } from '../../../steps/diagnostics.ts';
import { getPrimaryGuest, type Guest } from '../../../config/lab.ts';
import { filterAsync, flatMapAsync } from '../../../util/async-arrays.ts';
import { advise, labSsh } from '../../../model/hint.ts';

/** Uses `--no-block`, because the first member may not finish starting until the others do, as with etcd. */
export const startUnitsArgv = (units: readonly string[]) => ['systemctl', 'start', '--no-block', ...units] as const;

/** Starts the service's units on every node where they are not running. */
export function ensureServiceUnitsStarted(lab: NodesOnlyLab, { name, units }: SelfManagedService): Task {
  const expectedChanges = lab.guests.map((guest) => ({ ...command(startUnitsArgv(units)), on: guest.name }));
  // A unit that exits immediately is not retried. The next step reports its guest as unhealthy.
  return task({ title: `Start ${name}`, expectedChanges, once: true, invalidatesPlan: true }, async ({ on }) => {
    const starts = lab.guests.flatMap((guest) => units.map((unit) => planUnitStart(on(guest.name), unit)));
    return (await Promise.all(starts)).flat();
  });
}

async function planUnitStart(guest: HostReader, unit: string): Promise<readonly Change[]> {
  const { active, isOff, exists } = await readUnitState(guest, unit);
  if (!exists) {
    const hint = 'in lab.yaml, correct the name in cluster.units or install the unit in the setup section';
    throw new RefusedError(`unit ${unit} not found on ${guest.name}`, hint);
  }
  if (!isOff) return [];
  // systemd refuses to start a unit that has failed several times within seconds.
  const reset = active === 'failed' ? [command(['systemctl', 'reset-failed', unit])] : [];
  return [...reset, command(startUnitsArgv([unit]))].map((change) => ({ ...change, on: guest.name }));
}

const adviseHealthCheck = ({ name }: Guest) =>
  advise('to repeat the health check, run: ', labSsh(name, HEALTH_CHECK_PATH));

/** Explains that a node will stay unhealthy if systemd has given up on one of its units. */
async function findLastingNodeProblem({ on }: HostReaders, service: SelfManagedService, guest: Guest) {
  const { is } = await service.health(on, guest);
  if (is !== 'unhealthy' && is !== 'unclear') return undefined;
  const hasFailed = async (unit: string) => (await readUnitState(on(guest.name), unit)).active === 'failed';
  const [unit] = await filterAsync(service.units, hasFailed);
  if (unit === undefined) return undefined;
  const message = `${guest.name} is unhealthy, and its unit ${unit} has failed and is not being restarted`;
  return new LabError(message, adviseHealthCheck(guest));
}

/** Waits until all nodes are healthy and there is exactly one leader. */
export function waitForServiceHealthy(lab: NodesOnlyLab, service: SelfManagedService): Task {
  const { name, units, view } = service;
  async function findPermanentCause(readers: HostReaders): Promise<LabError | undefined> {
    const problems = await Promise.all(lab.guests.map((guest) => findLastingNodeProblem(readers, service, guest)));
    return problems.find(Boolean);
  }
  async function diagnose({ on }: HostReaders): Promise<readonly string[]> {
    const { online } = await view(on);
    const guest = lab.guests.find((node) => !online.includes(node.name)) ?? getPrimaryGuest(lab);
    return flatMapAsync(units, (unit) => readDiagnosticOutput(on(guest.name), unitJournalArgv(unit)));
  }
  const hint = adviseHealthCheck(getPrimaryGuest(lab));
  const settle = { timeoutMs: 180_000, hint, diagnose, findPermanentCause };
  const title = `Wait for ${name} to be healthy with one leader`;
  const healthy = waitForCondition(title, settle, async ({ on }) => {
    const { troubles = [] } = await view(on);
    return troubles.length > 0 ? troubles.join('; ') : undefined;
  });
  return { ...healthy, purpose: 'service', isResourceFailure: true };
}
