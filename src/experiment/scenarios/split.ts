import type { Lab } from '../../config/lab.ts';
import { assertPossible, badTrial, cutBetween, type Disturbance, rolesIn } from '../fence-trials/disturbance.ts';
import { judged } from '../fence-trials/judged.ts';

/**
 * `--split`: two guests do not reach each other, but both reach the host. Either may fence the other.
 * @throws BadInput
 */
export function split(lab: Lab): Disturbance {
  const { victim, survivor } = rolesIn(lab);
  if (lab.guests.length !== 2) throw badTrial('--split is there for two guests only', 'with more: --crash GUEST');
  assertPossible(lab, 'split', '--split');
  const cut = cutBetween(lab, 'split', [victim.name]);
  return {
    name: 'split',
    title: 'Cut the network between the guests',
    says: 'the guests cannot reach each other; one of them must fence the other',
    loses: 'one of the guests',
    victim,
    survivor,
    begin: cut.begin,
    play: (observer) => observer.during(cut, () => judged(observer, lab.guests)),
  };
}
