import { once } from 'node:events';
import { driversFor } from '../drivers/index.ts';
import { isAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { filterAsync } from '../model/at-once.ts';
import { ifReachable } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import type { Context } from '../context/context.ts';

/** In milliseconds, for the reference machine. ssh itself would wait a minute for a guest that is frozen. */
const loginTimeoutMs = 4000;

/** The names of the guests that run or are paused, and to which lab cannot log in. */
export async function guestsWithoutLogin({ lab, hosts, slowness }: Context): Promise<readonly HostName[]> {
  const { stateOf } = driversFor(lab).hypervisor;
  const states = await Promise.all(
    [...lab.guests, ...lab.leaving].map(async ({ name, host }) => {
      return { name, state: await ifReachable(() => stateOf(hosts.host(host), { name })) };
    }),
  );
  const alive = states.filter(({ state }) => isAlive(state));
  if (alive.length === 0) return [];
  const late = new AbortController();
  const timeout = once(late.signal, 'abort').then(() => undefined);
  const timer = setTimeout(() => late.abort(), loginTimeoutMs * (await slowness()));
  const logIn = async (name: HostName) => {
    const root = await ifReachable(() => hosts.host(name).stat('/'));
    // Many logins at once are slow. So each answer gives the other guests more time.
    if (root) timer.refresh();
    return root;
  };
  const silent = await filterAsync(
    alive,
    async ({ name, state }) => state === 'paused' || !(await Promise.race([logIn(name), timeout])),
  ).finally(() => clearTimeout(timer));
  for (const { name } of silent) await hosts.forget(name);
  return silent.map(({ name }) => name);
}
