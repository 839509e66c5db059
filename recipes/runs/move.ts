import { getDrivers } from '../../src/drivers/index.ts';
import { type HypervisorDriver, isDomainAlive } from '../../src/drivers/hypervisors/hypervisor-driver.ts';
import type { Guest, Lab, LabHost } from '../../src/config/lab.ts';
import { type Change, command } from '../../src/model/change.ts';
import { RefusedError } from '../../src/model/errors.ts';
import type { Chapter, Task } from '../../src/model/step.ts';
import { chapter } from '../../src/steps/chapter.ts';
import { planManagedFileRemoval } from '../../src/steps/managed-file.ts';
import { task } from '../../src/steps/task.ts';
import { ensureGuestDomainFile } from '../4-guest-definitions.ts';
import { advise, labUp } from '../../src/model/hint.ts';

/**
 * Moves a guest to another of the lab's hosts. A running guest pauses too briefly for its cluster to notice.
 *
 * The domain definition moves too. If both hosts had it, fence_virtd could report a running guest as fenced.
 */
export function moveGuestChapter(
  lab: Lab,
  migrate: NonNullable<HypervisorDriver['migrate']>,
  guest: Guest,
  to: LabHost,
): Chapter {
  const { hypervisor } = getDrivers(lab);
  const migrateDomain = task({ title: `Move ${guest.name} to ${to.name}` }, async (readers) => {
    const { host } = readers;
    const state = await hypervisor.readState(host, guest);
    // The move is complete once the domain is no longer defined on the old host.
    if (state === undefined) return [];
    if (!isDomainAlive(state)) {
      if (await hypervisor.isOff(readers, lab, guest)) return [command(hypervisor.argv('undefine', guest))];
      const message =
        `cannot move ${guest.name} while it is stopped, because it has a saved memory image ` +
        'or a disk that is not managed by lab';
      throw new RefusedError(message, advise('to start the guest so that it can be live-migrated, run: ', labUp));
    }
    const accelerator = await hypervisor.accelerator?.(host, { ...lab, guests: [guest] });
    return [migrate(lab, guest, to, accelerator)];
  });
  return chapter('move', `Move ${guest.name}`, ({ on }) => {
    on(to.name).step('domain-file', ensureGuestDomainFile(lab, { ...guest, host: to.name }));
    on(guest.host).step('domain', migrateDomain);
    on(guest.host).step('old-file', ensureOldFileRemoved(lab, guest));
  })([]);
}

/** Finishes a move that was interrupted after the guest had reached its new host. */
export const finishMoveChapter = (lab: Lab, guest: Guest): Chapter =>
  chapter('move', `Move ${guest.name}`, ({ onEach }) => {
    onEach(lab.hosts.filter(({ name }) => name !== guest.host)).step('old-file', () =>
      ensureOldFileRemoved(lab, guest),
    );
  })([]);

function ensureOldFileRemoved(lab: Lab, guest: Guest): Task {
  return task({ title: `Remove ${guest.domainFile}` }, async ({ host }) => {
    const changes = await planManagedFileRemoval(host, lab.name, guest.domainFile);
    // The new host has the file now, so deleting it is only destructive if it was edited, which `destroys`
    // indicates.
    const isMoved = (change: Change) => 'destroys' in change && change.destroys === guest.domainFile;
    return changes.map((change) => (isMoved(change) ? { ...change, destroys: undefined } : change));
  });
}
