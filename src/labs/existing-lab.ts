import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../config/lab.ts';
import { DEFAULT_LAB_NAME } from '../config/schema/values.ts';
import { filterByHost, findNearestLabFile, getStoredLabConfig, type SelectedLab } from './find-lab.ts';
import { formatLabLocation, parseHostLocation } from './host-location.ts';
import { readLabRegistry, readUnusableLabEntries, directoryJournalName } from './registry.ts';
import { InvalidInputError } from '../model/errors.ts';
import { indentLines } from '../util/text.ts';
import { readUserText } from '../util/user-files.ts';
import { withLabContext } from './open.ts';
import { emitNotice, type Session } from './session.ts';
import { loadLabFromHost } from './stored-lab.ts';
import { listLocalPaths } from '../config/local-paths.ts';
import { tryParseLabConfig } from '../drivers/lab-schema.ts';
import type { LabContext, OpenContextOptions } from './context.ts';

/*
 * The commands that inspect, stop or delete a lab must work whatever has happened to its project since `lab up`.
 */

function readIfValid(read: () => string): string | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof InvalidInputError) return undefined;
    throw error;
  }
}

/** Finds the last applied version of an invalid lab.yaml. Returns undefined unless exactly one lab matches. */
async function findAppliedLabFile(session: Session): Promise<SelectedLab | undefined> {
  const entries = filterByHost(session, readLabRegistry(session.env));
  const isByName = session.name !== undefined && session.file === undefined && !session.isNameFromEnv;
  const file = isByName ? undefined : (session.file ?? findNearestLabFile());
  if (!isByName && file === undefined) return undefined;
  if (file !== undefined && !existsSync(file)) return undefined;
  const text = file === undefined ? undefined : readIfValid(() => readUserText(file, 'lab.yaml'));
  // The file may not even be text. If it parses, another `directory` makes it a separate lab.
  const writtenName = /^name: *["']?([\w-]+)/m.exec(text ?? '')?.[1];
  const config = text === undefined ? undefined : tryParseLabConfig(text);
  const matching = entries
    .filter((entry) => file === undefined || entry.file === realpathSync(file))
    .filter(({ name, isRenamed }) => name === (session.name ?? (isRenamed ? name : (writtenName ?? name))))
    .filter(({ directory }) => !config || config.directory === directory);
  // An unusable entry could match as well.
  const unusable = filterByHost(session, readUnusableLabEntries(session.env));
  if (unusable.some(({ name }) => name === matching[0]?.name)) return undefined;
  if (matching[0]) return matching.length === 1 ? getStoredLabConfig(matching[0]) : undefined;
  // The registry does not list the labs in a directory, and opening one that has none would create its host.
  const where = parseHostLocation(session.host, '--host');
  const hasLab = where.is === 'directory' && existsSync(join(where.directory, directoryJournalName));
  if (file === undefined || !hasLab) return undefined;
  const copy = await loadLabFromHost(session.name ?? writtenName ?? DEFAULT_LAB_NAME, session);
  return copy && { ...copy, file };
}

/** Explains why a lab differs from what its lab.yaml says, if it does. */
function findDiscrepancy({ session: { chosen }, lab }: LabContext): string | undefined {
  if (chosen.isCopy && chosen.file !== undefined && !existsSync(chosen.file)) return `${chosen.file} does not exist`;
  if (lab.source !== chosen.source) return 'lab.yaml has edits that require a restart or a rebuild';
  const missing = listLocalPaths(lab).find((path) => !existsSync(path));
  return missing && `${missing} does not exist`;
}

/** These commands read the resource file only to tell the user's fence devices from lab's. */
const withoutUnreadableFiles = (lab: Lab): Lab =>
  readIfValid(() => lab.resources?.text() ?? '') === undefined ? { ...lab, resources: undefined } : lab;

/**
 * Like `withLabContext`, but uses the last applied configuration if lab.yaml is invalid, refers to a missing file or
 * has edits that await a restart or a rebuild. A notice says so.
 * @throws InvalidInputError if lab.yaml is invalid and no lab was created from it
 */
export async function withExistingLabContext<T>(
  session: Session,
  work: (context: LabContext) => Promise<T>,
  options: OpenContextOptions = {},
): Promise<T> {
  let hasStarted = false as boolean;
  const open = (selected: Session, problem?: string) => {
    const start = (context: LabContext) => {
      hasStarted = true;
      const { lab } = context;
      const reason = problem ?? (session.chosen ? undefined : findDiscrepancy(context));
      const fallback = `using the last applied configuration of ${lab.name} on ${formatLabLocation(lab)}`;
      if (reason !== undefined) emitNotice(session, `${fallback}, because ${reason}`);
      return work({ ...context, lab: withoutUnreadableFiles(lab) });
    };
    return withLabContext(selected, start, { ...options, ignoresEdits: true });
  };
  try {
    return await open(session);
  } catch (error) {
    if (hasStarted || session.chosen || !(error instanceof InvalidInputError)) throw error;
    // The first error is the one that names the user's mistake.
    const chosen = await findAppliedLabFile(session).catch((other: unknown) => {
      throw other instanceof InvalidInputError ? error : other;
    });
    if (!chosen) throw error;
    return open({ ...session, chosen }, `lab.yaml is invalid:\n${indentLines(error.message, 2)}`);
  }
}
