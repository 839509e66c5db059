import { service } from '../../../steps/service.ts';
import type { NamedHow } from '../../../steps/step.ts';

/** Starts a systemd service of the cluster on a node. */
export const unitStarted = (unit: string): NamedHow => ({
  name: unit,
  how(slot) {
    const settle = { timeoutMs: 120_000, hint: `look at: lab ssh ${slot.on} -- journalctl -u ${unit}` };
    return service({ ...slot, title: `Start ${unit} on ${slot.on}`, settle }, { unit, running: true });
  },
});

/** Stops a systemd service of the cluster on a node. */
export const unitStopped = (unit: string): NamedHow => ({
  name: unit,
  how: (slot) => service({ ...slot, title: `Stop ${unit} on ${slot.on}` }, { unit, running: false }),
});
