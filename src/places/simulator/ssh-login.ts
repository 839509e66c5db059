import { getBootStage } from './guests.ts';
import { findGuestByAddress, isSshdListening } from './network-programs.ts';
import { isRedHat } from './red-hat/release.ts';
import { withReadCache } from './read-cache.ts';
import { readPublicHostKey, listSupportedKeyTypes, derivePublicKey } from './ssh-keys.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** The message that ssh(1) prints, before exiting with 255, when dom0 cannot log in to a guest. */
export interface LoginFailure {
  readonly refused: string;
}

/** Login results by address, for each read-only world. A batch of reads shares one login, as on a real host. */
const loginCache = new WeakMap<SimulatedWorld, Map<string, SimulatedMachine | LoginFailure>>();

/** Returns the guest at an address, or the reason why dom0 cannot log in to it. */
export function connectToGuest(world: SimulatedWorld, address: string): SimulatedMachine | LoginFailure {
  if (world.isWritable) return withReadCache(() => logIn(world, address));
  const cached = loginCache.get(world) ?? new Map<string, SimulatedMachine | LoginFailure>();
  const result = cached.get(address) ?? logIn(world, address);
  loginCache.set(world, cached.set(address, result));
  return result;
}

/**
 * Logs in like `ssh -o BatchMode=yes -o StrictHostKeyChecking=yes -i KEY root@ADDRESS` on dom0. The guest must be
 * running sshd, present the pinned host key and accept lab's key.
 */
function logIn(world: SimulatedWorld, address: string): SimulatedMachine | LoginFailure {
  const { login } = world.options;
  const dom0 = world.dom0.tree;
  const guest = findGuestByAddress(world, address);
  if (!guest) return { refused: `ssh: connect to host ${address} port 22: No route to host` };
  if (!isSshdListening(world, guest)) return { refused: `ssh: connect to host ${address} port 22: Connection refused` };
  // On RHEL 5 and 6, sshd offers only ssh-rsa with SHA-1, which OpenSSH 8.8 and later reject.
  const type = isRedHat(guest.tree) || isRedHat(dom0) ? 'rsa' : 'ed25519';
  if (isRedHat(guest.tree) && !isRedHat(dom0))
    return {
      refused:
        `Unable to negotiate with ${address} port 22: no matching host key type found. ` +
        'Their offer: ssh-rsa,ssh-dss',
    };
  const pinned = (dom0.readText(login.knownHosts) ?? '')
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([names, keyType]) => names?.split(',').includes(address) && keyType === `ssh-${type}`)
    .map(([, , key]) => key);
  if (pinned.length === 0)
    return {
      refused:
        `No ${type.toUpperCase()} host key is known for ${address} and you have requested strict checking.\n` +
        'Host key verification failed.',
    };
  if (!listSupportedKeyTypes(guest.tree).includes(type) || !pinned.includes(readPublicHostKey(guest.tree, type)))
    return { refused: 'Host key verification failed.' };
  const denied = `root@${address}: Permission denied (publickey).`;
  const stat = dom0.stat(login.key);
  if (stat && (stat.mode & 0o077) !== 0)
    return { refused: `Permissions 0${(stat.mode & 0o777).toString(8)} for '${login.key}' are too open.\n${denied}` };
  const publicKey = derivePublicKey(dom0.readText(login.key));
  const authorizedKeys = guest.tree.readText('/root/.ssh/authorized_keys')?.split(/\s+/) ?? [];
  const hasStrictModes = ['/root/.ssh', '/root/.ssh/authorized_keys'].every(
    (path) => ((guest.tree.stat(path)?.mode ?? 0) & 0o022) === 0,
  );
  if (publicKey === undefined || !authorizedKeys.includes(publicKey) || !hasStrictModes) return { refused: denied };
  // pam_nologin lets root log in before boot completes.
  return guest.running && getBootStage(world, guest.running) !== 'kernel' ? guest : { refused: denied };
}
