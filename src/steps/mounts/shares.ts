import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Mount } from '../../config/guest-content.ts';

/*
 * Local containers access shared directories directly. Each directory is mounted on the sandbox host
 * (places/sandbox/host/shares.ts) and from there into each container (container/mounts.ts). These mounts appear
 * neither in the machine's namespace nor in a container's stored files, so `lab destroy` and snapshots cannot touch
 * them.
 */

/** The directory on a sandbox host that holds one mount per share. */
export const sharesDirectory = '/run/cluster-lab/shares';

/** The file on a sandbox host that lists what the containers should mount. */
export const shareListPath = '/run/cluster-lab/shares.list';

/** A local directory that is mounted on a sandbox host. */
export interface SharedDirectory extends Mount {
  readonly realPath: string;
  /** The device and inode numbers, as returned by `readDeviceAndInode`. */
  readonly identity: string;
  /** The path on the sandbox host. It changes if the directory is recreated, as with `rm -r build; make`. */
  readonly sandboxPath: string;
}

/**
 * Resolves mounts to the local directories that they currently refer to.
 * @throws InvalidInputError if a directory cannot be read
 */
export const resolveSharedDirectories = (mounts: readonly Mount[]): readonly SharedDirectory[] =>
  mounts.map((mount) => {
    const realPath = mount.from.realPath();
    const { dev, ino } = statSync(realPath, { bigint: true });
    const identity = `${dev}:${ino}`;
    const name = hash('sha256', `${identity} ${mount.writable ? 'rw' : 'ro'} ${mount.to}`).slice(0, 12);
    return { ...mount, realPath, identity, sandboxPath: `${sharesDirectory}/${name}` };
  });

/** Renders the share list: one line per share, with its sandbox host path and guest path. */
export const renderShareList = (shares: readonly SharedDirectory[]): string =>
  shares.map(({ sandboxPath, to }) => `${sandboxPath} ${to}\n`).join('');

/** Describes a mount for the plan. */
export const describeMount = ({ from, to, writable }: Mount): string =>
  `${from.path} at ${to} (${writable ? 'writable' : 'read-only'})`;
