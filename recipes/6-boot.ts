import { type Lab, onHost } from '../src/config/lab.ts';
import { driversFor } from '../src/drivers/index.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { guestSetup } from '../src/steps/guest-setup.ts';
import { mountsCopied } from '../src/steps/mounts/copied.ts';
import { lastOf, Recipe } from '../src/steps/recipe.ts';
import type { How } from '../src/steps/step.ts';
import { guestFiles } from './guests/files.ts';
import { getsCopies, refuseClashingFiles } from './guests/mounts.ts';
import { hintingAtWithout, refusingSavedMemory } from './guests/start.ts';
import { verified } from './guests/verified.ts';
import { chapterIds } from './ids.ts';

/**
 * Boots each guest, checks that its MAC, host name, address and files are right,
 * and adds what lab.yaml has under `setup`.
 */
export function boot(lab: Lab, after: readonly Node[]): Chapter {
  const { hypervisor, system } = driversFor(lab);
  const { emulated, define } = hypervisor;
  const recipe = new Recipe(chapterIds.boot, 'Boot');

  // On a host whose KVM does not work, let QEMU emulate the guests.
  const emulation = recipe.addOnEach(
    lab.hosts,
    '6.kvm',
    after,
    emulated && ((slot) => emulated(slot, onHost(lab, slot.on))),
  );
  const ready = [...after, ...emulation];

  // Each kind of step is listed for all guests together, because steps that run together share their reads of the host.
  const defined = lab.guests.map((guest) => {
    const how: How | undefined = define && ((slot) => define(slot, lab, guest));
    return { guest, definition: recipe.addOn(guest.host, `6.define-${guest.name}`, ready, how) };
  });

  // "Boot each domain one at a time"
  // lab boots all guests at the same time, because it has written their files before.
  // The cookbook's command for this is `xm create`.
  const booted = defined.map(({ guest, definition }) => {
    const slot = { id: `6.boot-${guest.name}`, on: guest.host, after: lastOf(ready, definition) };
    const started = refusingSavedMemory(lab, guest, hypervisor.boot(slot, lab, guest, system));
    return { guest, started: recipe.add(hintingAtWithout(lab, guest, started)) };
  });

  // "make sure /etc/sysconfig/network-scripts/ifcfg-eth0 has a MAC address matching"
  const filesOf = guestFiles(lab);
  for (const guest of lab.guests) refuseClashingFiles(lab, guest, filesOf(guest));
  const checked = booted.map(({ guest, started }) => {
    const slot = { id: `6.verify-${guest.name}`, on: guest.name, after: [started] };
    return recipe.add(verified(slot, lab, guest, filesOf(guest)));
  });

  // Copy the mounted directories into guests that cannot see them.
  if (getsCopies(lab)) recipe.addOnEach(lab.guests, '6.mounts', checked, (slot) => mountsCopied(slot, lab.mounts));

  // Set up one guest after the other, because a new version of the cluster software stops the cluster in that guest.
  for (const guest of lab.guests) {
    const { name, setup } = guest;
    if (!setup) continue;
    const allEarlier = recipe.chapter.nodes.slice(emulation.length);
    recipe.add(guestSetup({ id: `6.setup-${name}`, title: `Set up ${name}`, on: name, after: allEarlier }, setup));
  }

  return recipe.chapter;
}
