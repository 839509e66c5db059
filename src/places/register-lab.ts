import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { assertLabOwnership } from '../api/run-chapters.ts';
import type { LabContext } from '../labs/context.ts';
import { formatLabLocation } from '../labs/host-location.ts';
import { parseSelectedLabFile } from '../labs/lab-file.ts';
import {
  type LabRegistryEntry,
  type MachineRegistryEntry,
  findLabRegistryEntry,
  formatDestroyCommand,
  labRegistryEntryPath,
  readLabRegistry,
  readUnusableLabEntries,
  writeRegistryEntry,
} from '../labs/registry.ts';
import { type Session, emitNotice } from '../labs/session.ts';
import { getErrorMessage } from '../model/errors.ts';
import { advise } from '../model/hint.ts';

/**
 * Records a lab in the registry.
 * @throws InvalidInputError if the lab belongs to someone else
 */
export async function registerLab(context: LabContext, traits: Pick<LabRegistryEntry, 'isSandbox'>): Promise<void> {
  await assertLabOwnership(context);
  const { session } = context;
  const entry: LabRegistryEntry = { ...describeLab(context), ...traits };
  // Reread the registry, because another run may have changed it before this one took the lock.
  const entries = readLabRegistry(session.env);
  const previous = findLabRegistryEntry(context.lab, entries);
  const sameFileEntries = entries.filter(({ file }) => file === entry.file);
  if (entry.isRenamed) entry.isFirstOfFile = previous ? previous.isFirstOfFile : sameFileEntries.length === 0;
  // This lab may seem new only because its entry is damaged beyond recognition.
  if (!previous) for (const { error } of readUnusableLabEntries(session.env)) emitNotice(session, error.explain());
  if (!previous)
    for (const other of sameFileEntries)
      emitNotice(
        session,
        advise(
          `the lab ${other.name} on ${other.where} still exists; to remove it, run: `,
          formatDestroyCommand(other),
        ),
      );
  await writeEntryOrWarn(session, labRegistryEntryPath(entry, session.env), entry);
}

/** A lab works without its registry entry, so a failed write is only reported. */
export async function writeEntryOrWarn(
  session: Session,
  path: string,
  entry: LabRegistryEntry | MachineRegistryEntry,
): Promise<void> {
  await writeRegistryEntry(path, entry).catch((error: unknown) => {
    const reason = getErrorMessage(error);
    emitNotice(session, `cannot update the lab registry (${reason}); you may need to pass --host to later commands`);
  });
}

function describeLab({ session: { chosen }, lab }: LabContext): Omit<LabRegistryEntry, 'isSandbox'> {
  const { file, isCookbook, source, host } = chosen;
  const withoutHost = { ...chosen, parsed: lab.getFile(), host: undefined };
  return {
    name: lab.name,
    isRenamed: chosen.name !== undefined || undefined,
    where: formatLabLocation(lab),
    host,
    writtenHost: parseSelectedLabFile(withoutHost, { hypervisor: lab.hypervisor })().firstHost.at,
    hypervisor: lab.hypervisor,
    toolstack: lab.toolstack,
    directory: lab.directory,
    guests: lab.guests.length,
    file: file && (existsSync(file) ? realpathSync(file) : resolve(file)),
    isCookbook,
    source,
  };
}
