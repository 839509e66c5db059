import { markLine } from '../src/formats/seal.ts';
import { NotYet } from '../src/model/errors.ts';
import type { Chapter, Node, Readers, Step } from '../src/model/step.ts';
import { type Guest, hostOfDisks, type Lab } from '../src/config/lab.ts';
import { nodesOnly } from '../src/config/nodes.ts';
import { hostPaths } from '../src/config/paths.ts';
import { driversFor } from '../src/drivers/index.ts';
import { described, textOf } from '../src/model/change.ts';
import { missingOwnFile } from '../src/steps/own-file.ts';
import { filesOnGuestDisk, type GuestDisk, imageDisk } from '../src/steps/guest-disk.ts';
import type { GuestFile } from '../src/steps/guest-files.ts';
import { copiedKeys, sshKeyPair } from '../src/steps/keys.ts';
import { isForeignFile } from '../src/steps/marks.ts';
import { type Slot, step } from '../src/steps/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds, stepIds } from './ids.ts';

/**
 * Writes files into the guests' disks while the guests are off: the settings of each guest,
 * and the secrets that all guests share.
 */
export function insideEachGuest(lab: Lab, after: readonly Node[]): Chapter {
  const { authkey } = driversFor(lab).cluster;
  const paths = hostPaths(lab);
  const { keyType: type } = paths;
  const on = lab.firstHost.name;
  const recipe = new Recipe(chapterIds.insideEachGuest, 'Inside each guest, while it is off');

  // Make the keys with which lab logs in to the guests.
  //   $ ssh-keygen  src/steps/keys.ts
  const loginPlaced = { id: '5.login-key', title: 'Make the ssh key for the guests', on, after };
  const login = recipe.add(sshKeyPair(loginPlaced, { path: paths.loginKey, comment: `lab ${lab.name}`, type }));
  const hostKeys = lab.guests.map(({ name }) => {
    const placed = { id: `5.host-key-${name}`, title: `Make the ssh host key of ${name}`, on, after: [login] };
    return recipe.add(sshKeyPair(placed, { path: paths.hostKey({ name }), comment: name, type }));
  });
  for (const { name } of lab.hosts) recipe.add(knownHostsOn(lab, name, [...after, ...hostKeys]));

  // Make the key of corosync. cman needs none.
  const clusterKey = recipe.addOn(on, '5.authkey', after, authkey && ((slot) => authkey(slot, lab)));

  const made = [...after, login, ...hostKeys, ...clusterKey];
  const copies = lab.hosts.slice(1).map(({ name }) => recipe.add(keysCopied(lab, name, login, made)));

  // "make sure /etc/sysconfig/network-scripts/ifcfg-eth0 has a MAC address matching"
  // "Copy /etc/cluster/fence_xvm.key from the host (domain-0) to the guest domains in /etc/cluster."
  // "make sure they are turned off at boot for now"
  // lab renames the links in /etc/rc.d as `chkconfig cman off` would (src/steps/guest-files.ts).
  //   $ debugfs  src/steps/copy-into-image.sh
  const filesOf = guestFiles(lab);
  for (const guest of lab.guests) {
    const slot = { id: `5.disk-${guest.name}`, on: hostOfDisks(lab, guest), after: [...made, ...copies] };
    recipe.add(filesWritten(slot, lab, guest, filesOf(guest)));
  }

  return recipe.chapter;
}

/** The files of a guest that is off: in the image of a machine, or in the directory of a container. */
export const guestDiskOf = (lab: Lab, guest: Guest): GuestDisk =>
  driversFor(lab).hypervisor.diskOf?.(guest) ?? imageDisk(guest.name, guest.disk, guest.image.path);

function filesWritten(slot: Slot, lab: Lab, guest: Guest, files: readonly GuestFile[]): Step {
  const disk = guestDiskOf(lab, guest);
  const placed = { ...slot, title: `Write the files of ${guest.name} into ${disk.path}` };
  async function isOff(readers: Readers) {
    const [off, isForeign] = await Promise.all([
      driversFor(lab).hypervisor.isOff(readers, lab, guest),
      isForeignFile(readers.host, guest.disk, lab.name),
    ]);
    // The files on a disk of people are no edits of lab's files. The chapter `adopt` asks about them.
    if (isForeign) throw new NotYet(stepIds.clone(guest.name), `${guest.disk} is not this lab's`);
    return off;
  }
  return filesOnGuestDisk(placed, { guest: guest.name, disk, files, isOff, staging: hostPaths(lab).staging(guest) });
}

/**
 * Copies keys to another host: the one that logs in to the guests, and those that lab writes into the guests'
 * disks on that host.
 */
function keysCopied(lab: Lab, on: string, login: Node, after: readonly Node[]): Step {
  const files = lab.guests.filter((guest) => hostOfDisks(lab, guest) === on).flatMap(guestFiles(lab));
  const paths = new Set([hostPaths(lab).loginKey, ...files.flatMap((wanted) => ('from' in wanted ? wanted.from : []))]);
  const placed = { id: `5.keys@${on}`, title: `Copy the keys of the guests to ${on}`, on, after };
  return copiedKeys(placed, { paths: [...paths], made: login, owner: lab });
}

/** Writes the guests' ssh host keys to known_hosts, so that ssh never asks whether to trust a guest. */
function knownHostsOn(lab: Lab, on: string, after: readonly Node[]): Step {
  const paths = hostPaths(lab);
  const id = `5.known-hosts${on === lab.firstHost.name ? '' : `@${on}`}`;
  const foreseen = [described(`write ${paths.knownHosts}: the address and the public host key of each guest`)];
  return step({ id, title: 'Write the guests’ ssh host keys to known_hosts', on, after, foreseen }, async (readers) => {
    const first = readers.on(lab.firstHost.name);
    const keys = await Promise.all(lab.guests.map((guest) => first.readFile(`${paths.hostKey(guest)}.pub`)));
    const lines = lab.guests.map((guest, index) => {
      const key = textOf(keys[index]);
      if (key === undefined) throw new NotYet(`5.host-key-${guest.name}`);
      return `${guest.address} ${key.split(' ').slice(0, 2).join(' ')}\n`;
    });
    const text = [`${markLine(lab.name)}\n`, ...lines].join('');
    return missingOwnFile(readers, lab, { path: paths.knownHosts, mode: 0o644, text });
  });
}

/**
 * The files that lab writes into a guest: its own settings, and the cluster's files, which are the same in all nodes.
 */
export function guestFiles(lab: Lab): (guest: Guest) => readonly GuestFile[] {
  const { system, cluster } = driversFor(lab);
  const shared = cluster.guestFiles?.(nodesOnly(lab)) ?? [];
  return (guest) => [...system.identity(lab, guest), ...(guest.cluster ? shared : [])];
}
