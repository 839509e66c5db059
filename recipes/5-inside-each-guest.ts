import { hostOfDisks, type Lab } from '../src/config/lab.ts';
import { hostPaths } from '../src/config/paths.ts';
import { driversFor } from '../src/drivers/index.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { sshKeyPair } from '../src/steps/keys.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { filesWritten, guestFiles } from './guests/files.ts';
import { keysCopied, knownHostsOn } from './guests/keys.ts';
import { chapterIds } from './ids.ts';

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
  // lab renames the links in /etc/rc.d as `chkconfig cman off` would. It writes into the disk with `debugfs`.
  const filesOf = guestFiles(lab);
  for (const guest of lab.guests) {
    const slot = { id: `5.disk-${guest.name}`, on: hostOfDisks(lab, guest), after: [...made, ...copies] };
    recipe.add(filesWritten(slot, lab, guest, filesOf(guest)));
  }

  return recipe.chapter;
}
