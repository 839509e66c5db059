import { InvalidInputError } from '../model/errors.ts';
import type { Lab } from './lab.ts';
import type { LocalFileResolver } from './local-files.ts';
import type { ConfigError } from './config-errors.ts';
import type { LabSpec } from './schema/index.ts';
import type { YamlSource } from './yaml-source.ts';
import type { Mount } from './guest-content.ts';

/** Where lab stores its records and copied files inside a guest. */
export const GUEST_STATE_DIRECTORY = '/var/lib/cluster-lab';

/** A mount that hides one of these would prevent the guest from booting or from being managed. */
const essentialDirectories = [
  ...['/bin', '/boot', '/lib', '/lib64', '/sbin', '/usr/bin', '/usr/lib64', '/usr/libexec', '/usr/sbin', '/usr/share'],
  ...['/etc/ssh', '/etc/systemd/system', '/lib/systemd/system', '/usr/lib/systemd/system', '/root/.ssh'],
  ...['/tmp', '/var/log', '/var/run', GUEST_STATE_DIRECTORY],
];

/** Checks whether a path is the given directory or lies below it. */
export const isPathWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** Yields the errors in `mounts` that can be detected from lab.yaml alone. */
export function* validateMounts(
  { mounts }: LabSpec,
  { sharedDirectory }: Pick<Lab, 'sharedDirectory'>,
): Generator<ConfigError> {
  for (const [n, { to }] of mounts.entries()) {
    const path = ['mounts', n, 'to'];
    const hidden = essentialDirectories.find((directory) => isPathWithin(directory, to));
    // A nested mount point would have to be created inside the user's directory or the shared one.
    const others = [...mounts.slice(0, n).map((other) => other.to), ...(sharedDirectory ? [sharedDirectory] : [])];
    const overlapping = [...others, GUEST_STATE_DIRECTORY].find(
      (other) => isPathWithin(to, other) || isPathWithin(other, to),
    );
    if (hidden !== undefined)
      yield {
        path,
        message: `a mount at ${to} would hide ${hidden}, which the guests need`,
        hint: 'use a dedicated mount point, such as /src',
      };
    else if (overlapping !== undefined)
      yield { path, message: `mount point ${to} overlaps ${overlapping}, which is already in use` };
  }
}

/** At boot, systemd may mount a tmpfs over these or delete their contents (file-hierarchy(7)). */
const volatileDirectories = ['/tmp', '/var/tmp', '/var/run', '/var/lock'];

/**
 * Rejects mount points that may not survive a reboot. Only `lab up` calls this, so other commands still work on
 * such a lab.
 * @throws InvalidInputError
 */
export function assertPersistentMountPoints({ mounts }: Pick<Lab, 'mounts'>): void {
  for (const { to, place } of mounts) {
    const volatile = volatileDirectories.find((directory) => isPathWithin(to, directory));
    if (volatile === undefined) continue;
    const message = `cannot use ${to} as a mount point, because ${volatile} may be cleared or mounted over at boot`;
    throw new InvalidInputError([{ place, message, hint: 'use a persistent directory, such as /results' }]);
  }
}

/** Resolves the `mounts` in lab.yaml to local directories. */
export const resolveMounts = ({ mounts }: LabSpec, source: YamlSource, local: LocalFileResolver): readonly Mount[] =>
  mounts.map(({ from, to, writable }, n) => ({
    from: local.directory(['mounts', n, 'from'], from),
    to,
    writable,
    place: source.place(['mounts', n, writable ? 'writable' : 'to'], 'value'),
  }));

/**
 * Explains why guests receive copies of the mounted directories. Returns undefined if they mount the directories
 * directly, which only local containers can do.
 */
export function getMountCopyReason({
  guestCapabilities,
  machine,
}: Pick<Lab, 'guestCapabilities' | 'machine'>): string | undefined {
  if (guestCapabilities.hasOwnKernel) return `the guests are ${guestCapabilities.noun}s`;
  return machine && !machine.login ? undefined : 'the guests run on a remote machine';
}
