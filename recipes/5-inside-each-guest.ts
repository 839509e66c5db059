import { markLine } from '../src/formats/seal.ts';
import { NotYet } from '../src/model/errors.ts';
import type { Chapter, Node, Readers, Step } from '../src/model/step.ts';
import { type Guest, hostOfDisks, type Lab } from '../src/lab/lab.ts';
import { nodesOnly } from '../src/lab/nodes.ts';
import { hostPaths } from '../src/lab/paths.ts';
import { driversFor } from '../src/drivers/index.ts';
import { textOf } from '../src/model/change.ts';
import { missingOwnFile } from '../src/steps/own-file.ts';
import { filesInDirectory, filesOnGuestDisk } from '../src/steps/guest-disk.ts';
import type { GuestFile } from '../src/steps/guest-files.ts';
import { copiedKeys, sshKeyPair } from '../src/steps/keys.ts';
import { placesOn, step } from '../src/steps/step.ts';

/** Writes files into the guests' disks while the guests are off: the settings of each guest, and the secrets that all guests share. */
export function insideEachGuest(lab: Lab, after: readonly Node[]): Chapter {
  const { hypervisor, cluster } = driversFor(lab);
  const paths = hostPaths(lab);
  const { keyType: type } = paths;
  const [first, ...others] = lab.hosts;
  const place = placesOn('5', first.name);
  const loginKey = { path: paths.loginKey, comment: `lab ${lab.name}`, type };
  const login = sshKeyPair(place('login-key', 'Make the ssh key for the guests', after), loginKey);
  const hostKeys = lab.guests.map(({ name }) => {
    const key = { path: paths.hostKey({ name }), comment: name, type };
    return sshKeyPair(place(`host-key-${name}`, `Make the ssh host key of ${name}`, [login]), key);
  });
  const secrets = cluster.secrets?.(lab, after) ?? [];
  const made = [...after, login, ...hostKeys, ...secrets];
  const copies = others.map(({ name }) => keysCopied(lab, name, login, made));
  const knownHosts = lab.hosts.map(({ name }) => knownHostsOn(lab, name, [...after, ...hostKeys]));
  const filesOf = guestFiles(lab);
  const disks = lab.guests.map((guest) => {
    const directory = hypervisor.filesFrom?.(guest);
    const title = `Write the files of ${guest.name} into ${directory ?? guest.disk}`;
    const placed = placesOn('5', hostOfDisks(lab, guest))(`disk-${guest.name}`, title, [...made, ...copies]);
    const isOff = (readers: Readers) => hypervisor.isOff(readers, lab, guest);
    const all = { guest: guest.name, files: filesOf(guest), isOff };
    if (directory !== undefined) return filesInDirectory(placed, { ...all, directory });
    const disk = { image: guest.disk, original: guest.image.path, staging: paths.staging(guest) };
    return filesOnGuestDisk(placed, { ...all, ...disk });
  });
  return {
    id: '5',
    title: 'Inside each guest, while it is off',
    nodes: [login, ...hostKeys, ...knownHosts, ...secrets, ...copies, ...disks],
  };
}

/** Copies keys to another host: the one that logs in to the guests, and those that lab writes into the guests' disks on that host. */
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
  return step({ id, title: 'Write the guests’ ssh host keys to known_hosts', on, after }, async (readers) => {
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

/** The files that lab writes into a guest: its own settings, and the cluster's files, which are the same in all nodes. */
export function guestFiles(lab: Lab): (guest: Guest) => readonly GuestFile[] {
  const { system, cluster, fencing } = driversFor(lab);
  const shared = cluster.guestFiles?.(nodesOnly(lab), fencing.agents(lab)) ?? [];
  return (guest) => [...system.identity(lab, guest), ...(guest.cluster ? shared : [])];
}
