import { once } from 'node:events';
import { stopGuestsChapter, hostsAlreadyStoppedChapter } from '../../recipes/runs/down.ts';
import { withExistingLabContext } from '../labs/existing-lab.ts';
import {
  createLabNotFoundError,
  isLabMissing,
  notifyIfOwnedByOtherUser,
  notifyIfNeverProvisioned,
} from '../labs/lab-not-found.ts';
import { runChapters, type CommonRunOptions } from './run-chapters.ts';
import { emitNotice, type Session } from '../labs/session.ts';
import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../drivers/index.ts';
import { filterAsync } from '../util/async-arrays.ts';
import { readIfReachable, LabError } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import type { Chapter } from '../model/step.ts';
import { readActiveFaults } from '../steps/active-faults.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labCommand, labUp } from '../model/hint.ts';

/**
 * Stops the cluster, then the guests.
 * @returns whether the lab exists, by the same rule as `readLabStatus`
 * @throws any error from `runChapters`
 */
export function stopLab(session: Session, options: CommonRunOptions = {}): Promise<boolean> {
  const work = async (context: LabContext) => {
    if (await isLabMissing(context)) {
      emitNotice(session, (await createLabNotFoundError(context, false)).explain());
      return false;
    }
    await notifyIfNeverProvisioned(context);
    const stoppedHosts = await context.place.readStoppedHosts();
    await runChapters(context, await buildStopChapters(context, stoppedHosts), {
      ...options,
      command: labCommand('down'),
    });
    return true;
  };
  return withExistingLabContext(session, work, { changes: !options.dryRun });
}

/**
 * Builds the chapters that stop any running guests.
 * @throws LabError if some, but not all, of the hosts are stopped
 */
async function buildStopChapters(context: LabContext, stoppedHosts: readonly HostName[]): Promise<readonly Chapter[]> {
  const { lab, place } = context;
  if (stoppedHosts.length === 0) return [await buildStopGuestsChapter(context)];
  if (stoppedHosts.length < lab.hosts.length) {
    // Pacemaker will not stop until it has fenced the lost guests, which only their host can confirm.
    throw new LabError(
      `cannot stop the cluster while a host (${stoppedHosts.join(', ')}) is powered off`,
      advise('to start the host, run: ', labUp),
    );
  }
  await notifyIfOwnedByOtherUser(context);
  return [hostsAlreadyStoppedChapter(place.machines[0])];
}

/** Builds the chapter that stops the guests on hosts that are running. */
export async function buildStopGuestsChapter(context: LabContext): Promise<Chapter> {
  const [unreachable, faults] = await Promise.all([findUnreachableGuests(context), readActiveFaults(context)]);
  return stopGuestsChapter(context.lab, unreachable, faults.length > 0);
}

/** Calibrated for the reference machine. On its own, ssh would wait a minute for a frozen guest. */
const loginTimeoutMs = 4000;

/** Returns the names of running or paused guests that do not accept an SSH login. */
export async function findUnreachableGuests({ lab, hosts, timeoutScale }: LabContext): Promise<readonly HostName[]> {
  const { readState } = getDrivers(lab).hypervisor;
  const states = await Promise.all(
    [...lab.guests, ...lab.leaving].map(async ({ name, host }) => {
      return { name, state: await readIfReachable(() => readState(hosts.host(host), { name })) };
    }),
  );
  const alive = states.filter(({ state }) => isDomainAlive(state));
  if (alive.length === 0) return [];
  const deadline = new AbortController();
  const timeout = once(deadline.signal, 'abort').then(() => undefined);
  const timer = setTimeout(() => deadline.abort(), loginTimeoutMs * (await timeoutScale()));
  const logIn = async (name: HostName) => {
    const root = await readIfReachable(() => hosts.host(name).stat('/'));
    // Concurrent logins are slow, so each response extends the deadline for the other guests.
    if (root) timer.refresh();
    return root;
  };
  const unreachable = await filterAsync(
    alive,
    async ({ name, state }) => state === 'paused' || !(await Promise.race([logIn(name), timeout])),
  ).finally(() => clearTimeout(timer));
  for (const { name } of unreachable) await hosts.forget(name);
  return unreachable.map(({ name }) => name);
}
