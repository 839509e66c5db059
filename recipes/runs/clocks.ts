import { command } from '../../src/model/change.ts';
import type { Readers, Node, Step } from '../../src/model/step.ts';
import type { Lab } from '../../src/config/lab.ts';
import { driversFor } from '../../src/drivers/index.ts';
import { placesOn, step } from '../../src/steps/step.ts';

/**
 * Sets the clocks that stopped during a snapshot: those of the running guests,
 * and that of the host if it was stopped too.
 */
export function clocksSet(lab: Lab, snapshot: Step): readonly Step[] {
  // A step `provides` the hosts that it starts again.
  const isHostStopped = [snapshot.provides].flat().includes(lab.firstHost.name);
  const host = isHostStopped ? [clockSet(lab.firstHost.name, [snapshot], async () => true)] : [];
  const guests = lab.guests.map((guest) =>
    clockSet(guest.name, [snapshot, ...host], (readers) => driversFor(lab).hypervisor.isRunning(readers, guest)),
  );
  return [...host, ...guests];
}

/**
 * Sets the clock from the hardware clock, which QEMU keeps right. The time that lab sends ($0) is up to a minute old,
 * because a busy guest needs that long for a login. Only Xen guests use it, because they have no hardware clock.
 */
const setClock = 'date -u -s "@$(cat /sys/class/rtc/rtc0/since_epoch || echo "$0")"';

function clockSet(on: string, after: readonly Node[], isRunning: (readers: Readers) => Promise<boolean>): Step {
  const placed = placesOn('snapshot', on)(`clock-${on}`, `Set the clock of ${on}`, after);
  // With `once`, lab does not check the clock afterwards, because a busy guest needs a minute for each login.
  return step({ ...placed, once: true }, async (readers) => {
    if (!(await isRunning(readers))) return [];
    const now = String(Math.round(Date.now() / 1000));
    return [command(['sh', '-c', setClock, now], { why: 'set the clock with date(1)' })];
  });
}
