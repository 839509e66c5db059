import type { Guest } from '../../../lab/lab.ts';
import type { Node, Step } from '../../../model/step.ts';
import { service } from '../../../steps/service.ts';

/** Starts a systemd service on each of these guests. */
export const startedOnAll = (guests: readonly Guest[], unit: string, after: readonly Node[]): readonly Step[] =>
  guests.map(({ name: on }) => {
    const settle = { timeoutMs: 120_000, hint: `look at: lab ssh ${on} -- journalctl -u ${unit}` };
    return service(
      { id: `9.${unit}-${on}`, title: `Start ${unit} on ${on}`, on, after, settle },
      { unit, running: true },
    );
  });
