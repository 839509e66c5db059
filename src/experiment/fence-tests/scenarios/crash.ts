import { faultsByName } from '../../faults/all.ts';
import type { HostCommand } from '../../faults/commands.ts';
import type { Lab } from '../../../config/lab.ts';
import { createFenceTestInputError, type FenceScenario, pickVictimAndSurvivor } from '../fence-scenario.ts';
import { assertFenceOutcome } from '../fence-outcome.ts';
import { advise, labCommand } from '../../../model/hint.ts';

/** Maps each `--by` value to the fault that it injects. */
export const faultNameByCrashMethod = { panic: 'panic', pause: 'pause', destroy: 'power' } as const;

/**
 * Creates the `--crash GUEST` scenario, in which one guest fails abruptly.
 * @throws InvalidInputError
 */
export function createCrashScenario(
  lab: Lab,
  guest: string,
  method: keyof typeof faultNameByCrashMethod,
): FenceScenario {
  const { victim, survivor } = pickVictimAndSurvivor(lab, guest);
  const fault = faultsByName[faultNameByCrashMethod[method]];
  if (fault.requiresVm && !lab.guestCapabilities.hasOwnKernel)
    throw createFenceTestInputError(
      'cannot trigger a kernel panic in a container, which has no kernel of its own',
      advise('to power off the guest instead, run: ', labCommand('fence-test', '--crash', guest, '--by', 'destroy')),
    );
  // These faults do not use the ID, and fencing the guest clears them.
  const commands = fault.buildCommands({ lab, id: '', args: [guest], options: {} });
  const injectCommands = commands.on.map((host): HostCommand => [host, commands.inject]);
  return {
    name: `${method}-${guest}`,
    title: `Crash ${guest} (${method}) and wait for fencing`,
    message:
      `inject a "${faultNameByCrashMethod[method]}" fault on ${guest}; ` +
      'the cluster must detect the failure and fence the node',
    powersOff: guest,
    victim,
    survivor,
    injectCommands,
    async run(observer) {
      await observer.run(injectCommands);
      await assertFenceOutcome(observer, [victim]);
    },
  };
}
