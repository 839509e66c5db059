import type { Lab } from '../config/lab.ts';
import { hostPaths } from '../config/paths.ts';
import { driversFor } from './index.ts';

export interface LoginFiles {
  /** The private key for the guests. */
  readonly key: string;
  /** The ssh host keys of the guests. */
  readonly knownHosts: string;
}

/** The settings of ssh_config(5) with which somebody who has these files logs in to a guest. */
export const guestLogin = (lab: Lab, { key, knownHosts }: LoginFiles): Readonly<Record<string, string>> => ({
  IdentityFile: key,
  IdentitiesOnly: 'yes',
  ...driversFor(lab).system.sshSettings,
  // lab wrote the host keys to the guests' disks itself, so it never has to trust an unknown key.
  UserKnownHostsFile: knownHosts,
  GlobalKnownHostsFile: '/dev/null',
  StrictHostKeyChecking: 'yes',
});

/**
 * The options of ssh(1) with which a host of the lab logs in to a guest.
 * @param more further settings of ssh_config(5)
 */
export function loginOptions(lab: Lab, more: Readonly<Record<string, string>> = {}): readonly string[] {
  const { loginKey: key, knownHosts } = hostPaths(lab);
  const settings = { ...guestLogin(lab, { key, knownHosts }), ...more };
  return Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
}
