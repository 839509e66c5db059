import { join } from 'node:path/posix';
import { BadInput, Foreign, Refused } from '../src/model/errors.ts';
import type { Chapter, Readers, Node, Step } from '../src/model/step.ts';
import { type Guest, hostOfDisks, type Lab, libvirtUri, onHost } from '../src/config/lab.ts';
import { isWithin, whyCopied } from '../src/config/mounts.ts';
import { cardsOf } from '../src/config/networks.ts';
import { disksOf, nodesOnly } from '../src/config/nodes.ts';
import { type GuestFile, missingInGuest } from '../src/steps/guest-files.ts';
import { guestSetup } from '../src/steps/guest-setup.ts';
import { mountsCopied, withoutFormerCopies } from '../src/steps/mounts/copied.ts';
import { changedSince } from '../src/drivers/hypervisors/hardware.ts';
import { driversFor } from '../src/drivers/index.ts';
import { type How, type Slot, step } from '../src/steps/step.ts';
import { lastOf, Recipe } from '../src/steps/recipe.ts';
import { guestDiskOf, guestFiles } from './5-inside-each-guest.ts';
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
  //   $ virsh define  src/drivers/hypervisors/libvirt/driver.ts
  const defined = lab.guests.map((guest) => {
    const how: How | undefined = define && ((slot) => define(slot, lab, guest));
    return { guest, definition: recipe.addOn(guest.host, `6.define-${guest.name}`, ready, how) };
  });

  // "Boot each domain one at a time"
  // lab boots all guests at the same time, because it has written their files before.
  //   $ xm create    src/drivers/hypervisors/xen-xm/index.ts
  //   $ xl create    src/drivers/hypervisors/xen-xl/guest-unit.ts
  //   $ virsh start  src/drivers/hypervisors/libvirt/driver.ts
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

/** Checks that a running guest is as lab.yaml says, and writes the files that may change while it runs. */
function verified(slot: Slot, lab: Lab, guest: Guest, files: readonly GuestFile[]): Step {
  return step({ ...slot, title: `Check name, address and files of ${guest.name}` }, async (readers) => {
    const { missingMounts } = driversFor(lab).hypervisor;
    const [{ wrong, changes }, mounts] = await Promise.all([
      wrongIdentity(readers, lab, guest, files),
      missingMounts && whyCopied(lab) === undefined
        ? missingMounts(readers, guest, lab.mounts)
        : withoutFormerCopies(readers.host, lab.mounts),
    ]);
    if (wrong.length === 0) return [...mounts, ...changes];
    const isReplaced = await driversFor(lab).cluster.isReplaced?.(readers, nodesOnly(lab));
    const keep = isReplaced
      ? '\nor keep the cluster that you made, with only this under the key cluster in lab.yaml: ' +
        'cluster: { stack: none }'
      : '';
    throw new Refused(
      `${guest.name} runs, and is not as lab.yaml says: ${wrong.join('; ')}`,
      'lab writes these only to a guest that is off and has no snapshot of libvirt, ' +
        `and asks before it overwrites an edit: lab down && lab up${keep}`,
    );
  });
}

/** Whether the guests get copies of mounted directories. @throws BadInput if such a mount is writable */
function getsCopies(lab: Lab): boolean {
  const why = whyCopied(lab);
  if (why === undefined) return false;
  const message = `found a writable mount, expected a read-only one: ${why}, so they get only a copy`;
  const hint = 'use containers on this machine; or leave writable out, and fetch the results with lab copy';
  const writable = lab.mounts.filter((mount) => mount.writable);
  if (writable.length > 0) throw new BadInput(writable.map(({ place }) => ({ place, message, hint })));
  return lab.mounts.length > 0;
}

/** @throws BadInput if `setup` contains a file that lab writes itself, or if a mount hides a file of either */
function refuseClashingFiles({ mounts }: Lab, { setup }: Guest, ownFiles: readonly GuestFile[]): void {
  const ofSetup = (setup?.files ?? []).flatMap(({ from, to, place }) => {
    const paths = 'entries' in from ? from.entries().map(({ name }) => join(to, name)) : [to];
    return paths.map((path) => ({ path, place }));
  });
  const taken = ofSetup.filter((one) => ownFiles.some(({ path }) => path === one.path));
  const message = `found a file that lab writes itself, expected another path`;
  if (taken.length > 0) throw new BadInput(taken.map(({ path, place }) => ({ place, message, hint: `it is ${path}` })));
  for (const { to, place } of mounts) {
    const hidden = [...ownFiles, ...ofSetup].find(({ path }) => isWithin(path, to));
    if (hidden === undefined) continue;
    const message = `found a mount that hides ${hidden.path}, which lab writes, expected another path`;
    throw new BadInput([{ place, message }]);
  }
}

/**
 * Refuses to start a cluster node from its saved memory.
 * The other nodes have fenced it in the meantime, so it would come back with old locks (seen: its GFS2 hangs).
 */
function refusingSavedMemory(lab: Lab, guest: Guest, step: Step): Step {
  const { hypervisor, cluster } = driversFor(lab);
  if (!guest.cluster || cluster.start === undefined) return step;
  return {
    ...step,
    async missing(readers) {
      if ((await hypervisor.stateOf(readers.host, guest)) !== 'saved') return step.missing(readers);
      throw new Foreign(
        `${guest.name} is saved, and must not come back into its cluster with its old memory`,
        'start it without this memory, as if its power was cut: ' +
          `virsh -c ${libvirtUri} start --force-boot ${guest.name}`,
      );
    },
  };
}

/** If the guest does not boot, the error message also suggests `lab up --without`. */
function hintingAtWithout(lab: Lab, { name }: Guest, step: Step): Step {
  const { settle } = step;
  const others = nodesOnly(lab).guests.filter((other) => other.name !== name);
  // `--without` needs other nodes, and a cluster that can start without one.
  if (!settle || others.length === 0 || !driversFor(lab).cluster.startWithout) return step;
  const way =
    `to start the cluster without ${name} meanwhile: lab up --without ${name}. ` +
    `It cuts the power of ${name}, and ends corosync’s wait for all nodes (wait_for_all)`;
  return { ...step, settle: { ...settle, hint: `${settle.hint}; ${way}` } };
}

/** Compares a running guest with lab.yaml. The changes are for files that lab may write while the guest runs. */
async function wrongIdentity(readers: Readers, lab: Lab, guest: Guest, wanted: readonly GuestFile[]) {
  const { host } = readers;
  // This step runs in the guest. So `host` is the guest, and `machine` is the host that has its disk.
  const machine = readers.on(hostOfDisks(lab, guest));
  const original = guestDiskOf(lab, guest).original(machine);
  const place = { guest: guest.name, files: host, root: '', host: machine, original };
  const wantedDisks = disksOf(lab, guest);
  const [valuesAtStart = '', disks, cards, uname, files] = await Promise.all([
    driversFor(lab).hypervisor.startedWith(readers.on(guest.host), guest),
    Promise.all(wantedDisks.map(({ device }) => host.stat(`/dev/${device}`))),
    host.read(['ip', 'address', 'show']),
    host.read(['uname', '-n']),
    missingInGuest(place, wanted),
  ]);
  const changed = [...changedSince(valuesAtStart, lab, guest)].map((value) => value.join('='));
  const wrong = [
    ...(changed.length > 0 ? [`it needs a restart for ${changed.join(' ')}`] : []),
    ...cardsOf(lab, guest).flatMap(({ mac, address }) => [
      ...(cards.stdout.toLowerCase().includes(` ${mac.toLowerCase()} `) ? [] : [`no network card with the MAC ${mac}`]),
      ...(cards.stdout.includes(` ${address}/`) ? [] : [`the address ${address} is not there`]),
    ]),
    ...wantedDisks.flatMap((disk, n) => (disks[n] ? [] : [`the disk ${disk.name} (/dev/${disk.device}) is not there`])),
    ...(uname.stdout.trim() === guest.name ? [] : [`its host name is ${uname.stdout.trim()}`]),
    ...files.wrong.map((path) => `${path} differs`),
  ];
  return { wrong, changes: files.changes };
}
