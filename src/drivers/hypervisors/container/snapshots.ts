import { quote } from '../../../hosts/quote.ts';
import { restoreNote } from '../../../facts/unfinished-restore.ts';
import type { Lab } from '../../../lab/lab.ts';
import { hostPaths } from '../../../lab/paths.ts';
import { command } from '../../../model/change.ts';
import type { Snapshots } from '../../../model/snapshots.ts';
import { directoryOf } from '../../../steps/marks.ts';
import { step } from '../../../steps/step.ts';
import { kvmSnapshots } from '../kvm/snapshots.ts';
import { libvirtOfKvm as libvirt } from '../libvirt/connection.ts';
import { sharedFiles, start, unitOf } from './programs.ts';

/*
 * A snapshot is a directory on the host. It has an archive for each guest, and one for the shared directory. Memory is not saved, so the guests
 * boot after a restore.
 */

const tar = 'tar --xattrs --xattrs-include=*';

/**
 * Saves the files while the guests are frozen, so that all archives show the same moment. Ignores signals, because the guests would stay frozen.
 * $1: directory of the snapshots; $2: name of the new one; $3: directory with the files of the guests; then the names of the directories there.
 */
const saveScript = `trap '' HUP INT TERM
new=$1/.new to=$1/$2 files=$3; shift 3
rm -rf "$new" && mkdir -p "$new" || exit
systemctl freeze '${unitOf('*')}' || code=1
for name; do ${tar} -C "$files" -cf "$new/$name.tar" "$name/changes" || code=1; done
systemctl thaw '${unitOf('*')}' && [ -z "$code" ] && mv "$new" "$to"`;

/**
 * Unpacks all archives before it stops a guest, so that a damaged archive does no harm. `guests` skips the shared directory, which has no image.
 * $1: the snapshot; $2: the file that names the snapshot until the restore is complete; $3: directory with the files of the guests; then the
 * names there.
 */
const restoreScript = `trap '' HUP INT TERM
from=$1 note=$2 files=$3; shift 3
guests() { for name; do [ ! -e "$files/$name.img" ] || echo "$name"; done; }
rm -rf "$files/.new" && mkdir "$files/.new" || exit
for name; do ${tar} -C "$files/.new" -xf "$from/$name.tar" || exit; done
printf %s "\${from##*/}" > "$note" || exit
# virsh also fails for a guest that is off already. So its errors count only if a guest still runs.
errors=$(guests "$@" | xargs -P 0 -I {} ${quote(libvirt.virsh('-q', 'destroy', '{}'))} 2>&1) || {
  running=$(${quote(libvirt.virsh('-q', 'list', '--name'))}) || exit
  if guests "$@" | grep -qxF -e "$running"; then echo "$errors" >&2; exit 1; fi
}
for name; do
  rm -rf "$files/$name/changes" && mkdir -p "$files/$name" && mv "$files/.new/$name/changes" "$files/$name/changes" || exit
done
rm -rf "$files/.new" "$note"
guests "$@" | xargs -P 0 -I {} ${quote(start('{}'))}`;

export function containerSnapshots(lab: Lab): Snapshots {
  const { snapshots } = hostPaths(lab);
  const files = directoryOf(lab.image.path);
  const names = [...lab.guests.map(({ name }) => name), ...(lab.sharedDirectory === undefined ? [] : [sharedFiles])];
  const placed = (name: string, title: string) => ({
    ...{ id: `snapshot.${name}`, title, on: lab.firstHost.name, after: [] },
    provides: lab.guests.map((guest) => guest.name),
  });
  return {
    ...kvmSnapshots(lab),
    boots: true,
    save: (name) =>
      step(placed('save', `Save all guests as ${name}`), async ({ host }) => {
        if (await host.stat(`${snapshots}/${name}`)) return [];
        const argv = ['sh', '-c', saveScript, 'sh', snapshots, name, files, ...names] as const;
        return [command(argv, { why: `copy the files of ${names.join(', ')}` })];
      }),
    restore: (name) =>
      step({ ...placed('restore', `Go back to ${name}`), once: true }, async () => {
        const argv = [
          'sh',
          '-c',
          restoreScript,
          'sh',
          `${snapshots}/${name}`,
          restoreNote(lab),
          files,
          ...names,
        ] as const;
        const destroys = `all that happened in the guests since ${name}`;
        return [
          command(argv, { why: `power the guests off, copy their files from ${name}, and start them`, destroys }),
        ];
      }),
  };
}
