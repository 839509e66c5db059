import { getLabLayout, listLayoutEdits } from '../../config/layout.ts';
import { RefusedError } from '../../model/errors.ts';
import { joinWithAnd } from '../../util/text.ts';
import { listLabEdits } from '../../labs/applied-lab.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labRestart, labUp } from '../../model/hint.ts';

/**
 * Checks that the host has the guests, addresses and fencing that lab.yaml describes. Commands that start guests
 * without applying lab.yaml depend on that. Other edits, such as those to `setup`, may still be pending.
 * @param action - what the command does, such as `save a snapshot`
 * @throws RefusedError
 */
export function assertLayoutApplied({ lab, getAppliedLab }: LabContext, action: string): void {
  const applied = getAppliedLab();
  const edits = new Set([
    ...lab.guests.flatMap(({ name }) => (lab.existing.includes(name) ? [] : `add guests.${name}`)),
    ...lab.leaving.map(({ name }) => `remove guests.${name}`),
    ...(applied ? listLayoutEdits(getLabLayout(applied), getLabLayout(lab)) : []),
  ]);
  if (edits.size === 0) return;
  const needsRestart = applied && listLabEdits(applied, lab).some(({ effect }) => effect === 'restart');
  throw new RefusedError(
    `cannot ${action} until the lab matches lab.yaml; lab up has yet to ${joinWithAnd([...edits])}`,
    advise('to apply lab.yaml, run: ', needsRestart ? labRestart : labUp),
  );
}
