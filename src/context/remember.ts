import { existsSync, realpathSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../model/errors.ts';
import type { Context } from './context.ts';
import { findLab } from '../labs/find-lab.ts';
import { writtenLab } from '../labs/lab-file.ts';
import { here, isSameMachine } from '../labs/machines.ts';
import {
  destroyCommand,
  journalPath,
  type LabNote,
  labNotes,
  machineNotes,
  pathOfLabNote,
  pathOfMachineNote,
  writeNote,
} from '../labs/notes.ts';
import { answersPath } from './outside-files.ts';
import { assertOurs } from './run.ts';
import { notify } from './session.ts';
import { sshDirectory } from '../api/ssh-config.ts';
import { showHosts } from '../labs/where.ts';

/**
 * Notes where a lab is, before lab makes anything there. A rehearsal on a simulated host gets no note, because the next
 * command must not take it for the real lab.
 * @throws BadInput if the lab is somebody else's
 */
export async function rememberLab(context: Context): Promise<void> {
  if (context.isSimulated) return;
  await assertOurs(context);
  const { session } = context;
  const note = noteOf(context);
  const notes = labNotes(session.env);
  const before = notes.find(({ name, where }) => name === note.name && where === note.where);
  if (!before)
    for (const other of notes.filter(({ file }) => file === note.file))
      notify(session, `the lab ${other.name} on ${other.where} stays; to remove it: ${destroyCommand(other)}`);
  try {
    // JSON has no keys whose value is undefined.
    const isCurrent = isDeepStrictEqual(before, JSON.parse(JSON.stringify(note)));
    if (!isCurrent) await writeNote(pathOfLabNote(note, session.env), note);
    const machine = { where: note.where, directory: note.directory };
    const isKnown = [here, ...machineNotes(session.env)].some((other) => isSameMachine(other, machine));
    if (note.isSandbox && !isKnown) await writeNote(pathOfMachineNote(machine, session.env), machine);
  } catch (error) {
    notify(session, `cannot note where the lab is, so later commands may need --host: ${messageOf(error)}`);
  }
}

function noteOf({ session, lab, sandbox }: Context): LabNote {
  const chosen = findLab(session);
  const { file, source, host } = chosen;
  return {
    name: lab.name,
    where: showHosts(lab),
    host,
    writtenHost: writtenLab({ chosen: { ...chosen, host: undefined }, hypervisor: lab.hypervisor }).firstHost.at,
    hypervisor: lab.hypervisor,
    isSandbox: sandbox !== undefined,
    directory: lab.directory,
    guests: lab.guests.length,
    file: file && (existsSync(file) ? realpathSync(file) : resolve(file)),
    source,
  };
}

/** Removes what this machine remembers of a lab that is gone. Its trials and answers do not apply to the next one. */
export async function forgetLab(lab: Pick<LabNote, 'name' | 'where'>, env: NodeJS.ProcessEnv | undefined) {
  for (const path of filesAbout(lab, env)) await rm(path, { force: true, recursive: true });
  await removeIfEmpty(dirname(pathOfLabNote(lab, env)));
}

/** The paths of all that this machine remembers of a lab. The note comes last, because it leads to the others. */
export function filesAbout(
  lab: Pick<LabNote, 'name' | 'where'>,
  env: NodeJS.ProcessEnv | undefined,
): readonly string[] {
  const note = pathOfLabNote(lab, env);
  const state = dirname(note);
  const journal = journalPath(state, lab.where);
  return [journal, answersPath(journal), sshDirectory({ state }), note];
}

/** A directory stays if it still has files, for example of a lab with the same name on another host. */
export async function removeIfEmpty(directory: string): Promise<void> {
  await rmdir(directory).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ENOTEMPTY') throw error;
  });
}
