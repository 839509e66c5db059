import { loginOptions } from '../../src/drivers/guest-login.ts';
import { driversFor } from '../../src/drivers/index.ts';
import type { LabOnHost } from '../../src/config/lab.ts';
import { nodesOnly } from '../../src/config/nodes.ts';
import { command } from '../../src/model/change.ts';
import { ifReachable } from '../../src/model/errors.ts';
import type { Step } from '../../src/model/step.ts';
import { type How, step } from '../../src/steps/step.ts';

/**
 * Waits until the cluster has fenced the guests that it lost.
 * Until then, such a guest may answer again, and then lose its power while lab works on it.
 * If the fencing itself is broken, lab continues after two minutes, because a later step may repair it.
 * @returns undefined if the lab has no running cluster that could fence
 */
export function clusterAtRest(lab: LabOnHost): How | undefined {
  const { view, settled } = driversFor(lab).cluster;
  const existing = nodesOnly(lab).guests.filter(({ name }) => lab.existing.includes(name));
  if (!settled || existing.length < 2) return undefined;
  const missing: Step['missing'] = async ({ on }) => {
    const views = existing.map(async (guest) => ({ guest, view: await ifReachable(() => view(on(guest.name))) }));
    // A guest that is still in the cluster, and knows that the cluster must fence another one.
    const witness = (await Promise.all(views)).find(({ guest, view }) =>
      view?.unclean?.some((name) => name !== guest.name),
    );
    if (!witness) return [];
    // The cluster may also fence the guest that lab is connected to. With this interval, ssh notices that after 15 s.
    const options = loginOptions(lab, { ServerAliveInterval: '5' });
    // `settled` is a script that ends when the cluster has nothing left to fence.
    const ssh = ['ssh', '-F', '/dev/null', ...options, `root@${witness.guest.address}`, settled];
    const why = `wait until ${witness.guest.name} has fenced ${(witness.view?.unclean ?? []).join(', ')}`;
    return [command(['sh', '-c', 'timeout 120 "$@"; true', 'sh', ...ssh], { why, timeoutMs: 180_000 })];
  };
  const title = 'Wait until the cluster has fenced lost guests';
  return (slot) => step({ ...slot, title, once: true, unsettles: true }, missing);
}
