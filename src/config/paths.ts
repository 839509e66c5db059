import type { Guest, Lab } from './lab.ts';

/** The directory on a host that contains one directory for each lab. */
export const labsDirectory = '/var/lib/cluster-lab';

/**
 * The file in a lab's directory that lists what no other lab on the host may use, such as its addresses
 * (steps/claims.ts).
 */
export const claimsFile = 'claims.json';

/**
 * The paths of a lab's files on each of its hosts. Private keys exist only on the hosts and in the guests, except that
 * `lab ssh-config` copies the login key to the user.
 */
export function hostPaths({ name, firstHost }: Pick<Lab, 'name' | 'firstHost'>) {
  const keyType = firstHost.sshKeyType;
  const state = `${labsDirectory}/${name}`;
  const run = `${firstHost.runDirectory}/cluster-lab`;
  return {
    state,
    /** A copy of lab.yaml, as the last `lab up` read it. */
    lab: `${state}/lab.yaml`,
    /** The libvirt XML that an adopted domain had before lab changed it. */
    adoptedDomain: ({ name: guest }: Pick<Guest, 'name'>) => `${state}/${guest}.before-lab.xml`,
    /** Exists if lab enabled the multicast querier on the bridge. The last lab on this bridge disables it again. */
    querier: (bridge: string) => `${run}/querier-${bridge}`,
    run,
    claims: `${state}/${claimsFile}`,
    keyType,
    /** The private ssh key with which the host logs in to the guests, and its public key. */
    loginKey: `${state}/login_${keyType}`,
    knownHosts: `${state}/known_hosts`,
    /** Contains a directory for each snapshot (`lab snapshot`). */
    snapshots: `${state}/snapshots`,
    authkey: `${state}/corosync-authkey`,
    /** The private ssh host key of a guest. The public key has the same name with `.pub`. */
    hostKey: ({ name: guest }: Pick<Guest, 'name'>) => `${state}/${guest}_host_${keyType}`,
    /** lab collects the files for the disk of a stopped guest in this directory. */
    staging: ({ name: guest }: Pick<Guest, 'name'>) => `${state}/disks/${guest}`,
    lock: `${run}/${name}.lock`,
  };
}

/** Where the nodes have the program that `cluster.health` names. */
export const healthProgram = '/usr/local/sbin/lab-health';
