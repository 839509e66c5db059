import {
  type Change,
  command,
  placeholderChange,
  file,
  assignChangesToHost,
  decodeText,
} from '../../../model/change.ts';
import { NotReadyError } from '../../../model/errors.ts';
import type { Argv, CommandResult } from '../../../model/host.ts';
import { toInlineScript, sh } from '../../../model/sh.ts';
import type { Task } from '../../../model/step.ts';
import { readDeviceAndInode } from '../../../steps/mounts/identity.ts';
import {
  shareListPath,
  describeMount,
  type SharedDirectory,
  renderShareList,
  sharesDirectory,
  resolveSharedDirectories,
} from '../../../steps/mounts/shares.ts';
import { task } from '../../../steps/task.ts';
import { sandboxIdRangeArgs } from '../namespaces.ts';
import type { SandboxHost } from './paths.ts';
import shareDirectoryScript from './share-directory.pl';
import { getSandboxNsenterArgs, readSandboxInitPid } from './start.ts';
import type { Mount } from '../../../config/guest-content.ts';

const formatMountLabel = ({ to }: Mount) => `mount ${to}`;
const describeShare = (mount: Mount) => `mount ${describeMount(mount)} in the guests`;

/**
 * Mounts local directories on a running sandbox host and removes stale mounts.
 * @throws InvalidInputError if a directory cannot be read
 */
export function ensureDirectoriesShared(sandboxHost: SandboxHost, mounts: readonly Mount[]): Task {
  const expectedChanges = resolveSharedDirectories(mounts).map((share) =>
    placeholderChange(describeShare(share), { creates: formatMountLabel(share) }),
  );
  return task(
    { title: `Share directories with ${sandboxHost.name}`, purpose: 'shares', expectedChanges },
    async (readers) => {
      const sandboxReader = readers.on(sandboxHost.name);
      const shares = resolveSharedDirectories(mounts);
      const [list, names = [], identities] = await Promise.all([
        sandboxReader.readFile(shareListPath),
        sandboxReader.list(sharesDirectory),
        Promise.all(shares.map(({ sandboxPath }) => readDeviceAndInode(sandboxReader, sandboxPath))),
      ]);
      const missing = shares.filter(({ identity }, n) => identities[n] !== identity);
      const initPid = missing.length > 0 ? await readSandboxInitPid(readers.host, sandboxHost) : 0;
      if (initPid === undefined) throw new NotReadyError('sandbox.run');
      const text = renderShareList(shares);
      const staleMounts = names
        .map((name) => `${sharesDirectory}/${name}`)
        .filter((path) => !text.includes(`${path} `));
      return [
        ...missing.flatMap((share) => planShare(sandboxHost, initPid, share)),
        ...assignChangesToHost(sandboxHost.name, [
          ...(text === (decodeText(list) ?? '') ? [] : [file(shareListPath, 0o644, text, list)]),
          ...staleMounts.map((path) => command(sh(unmountScript, path), { why: `unmount ${path}` })),
        ]),
      ];
    },
  );
}

/** Uses rmdir(1), which cannot delete the user's files even if the directory is still mounted. */
const unmountScript = '! mountpoint -q "$1" || umount --lazy "$1"; rmdir "$1"';

function planShare({ name, machine }: SandboxHost, initPid: number, share: SharedDirectory): readonly Change[] {
  const { realPath, writable, sandboxPath } = share;
  const values = [realPath, writable ? 'rw' : 'ro', String(initPid), sandboxPath];
  const program: Argv = ['unshare', '--mount', 'perl', '-e', toInlineScript(shareDirectoryScript), ...values];
  const argv: Argv = machine.isRoot
    ? [...program, ...sandboxIdRangeArgs]
    : ['nsenter', ...getSandboxNsenterArgs(machine, initPid), ...program];
  return [
    command(['mkdir', '-p', sandboxPath], { on: name }),
    command(argv, { why: describeShare(share), creates: formatMountLabel(share), explain: explainShareFailure }),
  ];
}

function explainShareFailure({ stderr }: CommandResult): string | undefined {
  if (stderr.includes('Function not implemented')) return '"mounts" in lab.yaml requires Linux 5.12 or later';
  if (!stderr.includes('no mapping of owners')) return undefined;
  const fix = 'run lab as a non-root user, or move the directory to ext4, XFS or Btrfs';
  return (
    'this filesystem does not support ID-mapped mounts, so when lab runs as root, ' +
    `the mount must be read-only and the directory world-readable; ${fix}`
  );
}
