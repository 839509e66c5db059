import type { Guest } from '../../config/lab.ts';
import { assertLabExists } from '../../labs/lab-not-found.ts';
import { assertNotInterrupted, awaitWithProgress } from '../../labs/session.ts';
import { isDomainAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../../drivers/index.ts';
import { readSystemdBootState } from '../../facts/machine.ts';
import { LabError, readIfReachable } from '../../model/errors.ts';
import { flatMapAsync } from '../../util/async-arrays.ts';
import { pollIgnoringFailures } from '../../util/poll.ts';
import { clearAllFaults } from './inject.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labCommand } from '../../model/hint.ts';

const bootTimeoutMs = 600_000;

/** A guest on an unreachable host counts as off. */
async function isPoweredOn({ lab, hosts }: LabContext, guest: Guest): Promise<boolean> {
  const state = await readIfReachable(() => getDrivers(lab).hypervisor.readState(hosts.host(guest.host), guest));
  return isDomainAlive(state);
}

async function awaitBoot(context: LabContext, guest: Guest): Promise<void> {
  const { hosts, session } = context;
  // The guest may have been off for another reason, or the cluster may fence it while it boots.
  const isDone = async () =>
    !(await isPoweredOn(context, guest)) || (await readSystemdBootState(hosts.host(guest.name))).done;
  const waiting = pollIgnoringFailures(isDone, bootTimeoutMs, session.signal);
  if (await awaitWithProgress(session, () => `waiting for ${guest.name} to boot`, waiting)) return;
  assertNotInterrupted(session);
  throw new LabError(
    `the faults are cleared, but ${guest.name} has not booted`,
    advise('to investigate, run: ', labCommand('console', guest.name)),
  );
}

/**
 * Implements `lab fault end`: clears all faults, then waits until each guest that this has powered on has booted,
 * so that the user's next command can reach it.
 * @returns the faults' descriptions, one per fault and host
 * @throws CommandFailedError, InterruptedError
 * @throws LabError if a guest does not boot within 10 minutes
 */
export async function endFaults(context: LabContext): Promise<readonly string[]> {
  await assertLabExists(context);
  const off = await flatMapAsync(context.lab.guests, async (guest) =>
    (await isPoweredOn(context, guest)) ? [] : [guest],
  );
  const cleared = await clearAllFaults(context);
  for (const guest of off) await awaitBoot(context, guest);
  return cleared;
}
