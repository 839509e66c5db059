import { type BasicChange, type Change, command, type NewFile } from '../model/change.ts';
import { mark, unfinished } from '../model/mark.ts';

/** Replaces each new file by the changes that make it. Each of them names the file in `partOf`. */
export const expanded = (changes: readonly Change[]): readonly BasicChange[] =>
  changes.flatMap((change) =>
    change.is === 'new' ? partsOf(change).map((part) => ({ on: change.on, ...part, partOf: change })) : change,
  );

function partsOf({ path, lab, write, mode, isDirectory, replaces, destroys }: NewFile): readonly BasicChange[] {
  const fresh = unfinished(path, lab);
  // `mv -i` never replaces a file: if the name is in use, mv asks a question, gets no answer, and does nothing.
  // `mv -n` would be simpler, but Red Hat 5 does not have it. With `-T`, mv moves nothing into a directory.
  const options = replaces ? ['-T'] : ['-i', ...(isDirectory ? ['-T'] : [])];
  return [
    // install(1) replaces an existing file. So a cp of a killed run does not write into the new one.
    ...(mode ? [command(['install', '-m', '0600', '/dev/null', fresh])] : []),
    ...expanded(write(fresh)),
    ...(mode === 0o400 ? [command(['chmod', '0400', fresh])] : []),
    isDirectory ? mark(path, 'made', 'directory', fresh) : mark(path, lab, 'owner', fresh),
    command(['mv', ...options, fresh, path], { destroys }),
  ];
}
