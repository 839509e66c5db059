import type { Guest } from '../../config/lab.ts';
import { until } from '../../model/until.ts';
import { Anomaly, type Stage } from '../experiment.ts';
import { clusterTimeoutMs, mustHappen, type Witness } from './witness.ts';

/*
 * What a cluster must do after a fault, in this order: a guest goes down, the survivor knows that it was fenced,
 * and the cluster goes on.
 */

/** Runs `work`, and meanwhile records when one of these guests first notices that another guest is lost. */
export async function noticingLoss<T>(witness: Witness, guests: readonly Guest[], work: () => Promise<T>): Promise<T> {
  const watching = new AbortController();
  const watch = async (guest: Guest) => {
    const lostGuest = async () => {
      const view = await witness.viewOf(guest);
      return witness.lab.guests.find(({ name }) => view && !view.online.includes(name));
    };
    const lost = await until(lostGuest, clusterTimeoutMs, watching.signal);
    if (lost && !watching.signal.aborted) witness.mark('detectedMs', `${guest.name} sees ${lost.name} lost`);
  };
  // Do not wait for these reads, because a guest that loses its power during a read never answers.
  // After an error, the report only lacks the time of the detection. The verdict does not depend on it.
  for (const guest of guests) watch(guest).catch(() => {});
  return work().finally(() => watching.abort());
}

/**
 * Waits until the domain of a guest has restarted or is off.
 * This is no fencing yet, because a guest also restarts after a panic.
 * @param victims the guests that may go down
 * @throws Anomaly if it is another guest
 */
export async function goesDown(witness: Witness, victims: readonly Guest[]): Promise<Guest> {
  const late = `nobody was fenced within ${clusterTimeoutMs / 1000} s`;
  const loser = await mustHappen('fencing', late, () => witness.restarted());
  witness.mark('domainGoneMs', `the domain of ${loser.name} has restarted or is off`);
  if (!victims.includes(loser))
    throw new Anomaly('fencing', `${loser.name} was fenced, and not ${victims.map(({ name }) => name).join(' or ')}`);
  witness.measured.fenced = loser.name;
  witness.losers = [loser.name];
  return loser;
}

/** Waits until the survivor sees a guest offline, and not unclean. @throws Anomaly */
export async function knowsOfFencing(witness: Witness, loser: Guest): Promise<void> {
  const { survivor } = witness;
  await mustHappen('fencing', `${survivor.name} does not know that ${loser.name} was fenced`, async () => {
    const view = await witness.viewOf(survivor);
    return view && !view.online.includes(loser.name) && !view.unclean?.includes(loser.name);
  });
  if (!('detectedMs' in witness.measured)) witness.measured.detectedMs = witness.time;
  const domain = (await witness.domainOf(loser)) || 'off';
  witness.mark('fencedMs', `${survivor.name} knows that ${loser.name} was fenced; its domain is ${domain}`);
}

/** Waits until the survivor is quorate, and has the checkers judge before lab repairs anything. @throws Anomaly */
export async function goesOn(witness: Witness, { judge }: Pick<Stage, 'judge'>): Promise<void> {
  const { survivor } = witness;
  await mustHappen('quorum', `${survivor.name} lost its quorum`, async () => (await witness.viewOf(survivor))?.quorate);
  witness.mark('quorateMs', `${survivor.name} is quorate`);
  await judge();
}

/** All three reactions, if the victim is known. @throws Anomaly */
export function isFenced(witness: Witness, stage: Pick<Stage, 'judge'>, victim: Guest): Promise<void> {
  const others = witness.lab.guests.filter((guest) => guest !== victim);
  return noticingLoss(witness, others, async () => {
    await knowsOfFencing(witness, await goesDown(witness, [victim]));
    await goesOn(witness, stage);
  });
}
