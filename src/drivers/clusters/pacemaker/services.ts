import { unitState } from '../../../facts/unit-state.ts';
import { Refused } from '../../../model/errors.ts';
import { service } from '../../../steps/service.ts';
import { type NamedHow, step } from '../../../steps/step.ts';

/** Starts a systemd service of the cluster on a node. */
export const unitStarted = (unit: string): NamedHow => ({
  name: unit,
  how(slot) {
    const settle = { timeoutMs: 120_000, hint: `look at: lab ssh ${slot.on} -- journalctl -u ${unit}` };
    const started = service({ ...slot, title: `Start ${unit} on ${slot.on}`, settle }, { unit, running: true });
    return step(started, async (readers) => {
      const [changes, { isMasked }] = await Promise.all([started.missing(readers), unitState(readers.host, unit)]);
      if (changes.length === 0 || !isMasked) return changes;
      throw new Refused(
        `somebody masked ${unit} on ${slot.on}`,
        `allow it again: ${slot.on}# systemctl unmask ${unit}`,
      );
    });
  },
});

/** Stops a systemd service of the cluster on a node. */
export const unitStopped = (unit: string): NamedHow => ({
  name: unit,
  how: (slot) => service({ ...slot, title: `Stop ${unit} on ${slot.on}` }, { unit, running: false }),
});
