import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { dirname, relative, sep } from 'node:path';
import { listLabImages, isDevicePath, type Lab } from '../../config/lab.ts';
import type { Journal } from '../../engine/journal.ts';
import { type SelectedLab, getLabFilePath } from '../../labs/find-lab.ts';
import { approvalsFilePath } from '../../labs/registry.ts';
import { getSshLogin, parseHostLocation, formatLabLocation } from '../../labs/host-location.ts';
import { createDirectory } from '../../util/create-directory.ts';
import { confirmOrThrow } from '../../labs/confirm.ts';
import { emitSessionEvent, type Question, type ResolvedSession } from '../../labs/session.ts';
import { listLocalPaths } from '../../config/local-paths.ts';
import type { ApprovalOptions } from '../../labs/context.ts';
import { labUpAdopting } from '../../model/hint.ts';

/*
 * lab.yaml may be untrusted, and a command in a guest can exfiltrate anything the guest can read. Files outside the
 * project (the directory containing lab.yaml) therefore require approval before they are exposed to a guest.
 */

/** Returns the directory containing lab.yaml. For a lab selected with `--name`, it may no longer exist. */
function getProjectDirectory(chosen: Pick<SelectedLab, 'file'>): string {
  const directory = dirname(getLabFilePath(chosen));
  return resolveSymlinks(directory)[0] ?? directory;
}

/** Lists the images, installation trees and block devices on the host that are exposed to the guests. */
function listPathsOnHost(lab: Lab): readonly string[] {
  const sources = listLabImages(lab).flatMap(({ install, path }) => {
    if (install.by === 'none') return [path];
    if ('location' in install) return [install.location];
    return 'from' in install ? [install.from] : [];
  });
  const disks = [...lab.disks, ...lab.guests.flatMap((guest) => guest.disks)].map(({ path }) => path);
  const devices = [...disks, ...lab.guests.map(({ disk }) => disk)].filter(isDevicePath);
  return [...sources.filter((source) => source.startsWith('/')), ...devices];
}

/** Resolves symlinks. Returns an empty array for a missing file, which the step that needs it will report. */
function resolveSymlinks(path: string): readonly string[] {
  try {
    return [realpathSync(path)];
  } catch (error) {
    // Root on the host can read the file even if the user cannot.
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? [] : [path];
  }
}

/** Lists the files outside the project that lab.yaml exposes to guests, as local real paths or `PATH on HOST`. */
export function listFilesOutsideProject(lab: Lab, chosen: Pick<SelectedLab, 'file'>): readonly string[] {
  const locations = lab.hosts.map(({ at, name }) => parseHostLocation(at, name));
  // The paths on a host that lives in a directory are not this machine's.
  const onHost = locations.some(({ is }) => is === 'directory') ? [] : listPathsOnHost(lab);
  const isRemote = locations.some((where) => getSshLogin(where) !== undefined);
  const localFiles = [...listLocalPaths(lab), ...(isRemote ? [] : onHost)].flatMap(resolveSymlinks);
  const outside = localFiles.filter((path) => relative(getProjectDirectory(chosen), path).split(sep)[0] === '..');
  return [...new Set([...outside, ...(isRemote ? onHost.map((path) => `${path} on ${formatLabLocation(lab)}`) : [])])];
}

const formatApproval = ({ chosen }: ResolvedSession, subject: string) =>
  JSON.stringify([getProjectDirectory(chosen), subject]);

/**
 * Returns the subjects that the user has not yet approved for this project.
 * @param journal - the path of the lab's journal
 */
export function filterUnapproved(
  journal: string,
  session: ResolvedSession,
  subjects: readonly string[],
): readonly string[] {
  const path = approvalsFilePath(journal);
  const approvals = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  return subjects.filter((subject) => !approvals.includes(formatApproval(session, subject)));
}

/**
 * Remembers approvals until `lab destroy`.
 * @param journal - the path of the lab's journal
 */
export async function recordApprovals(
  journal: string,
  session: ResolvedSession,
  subjects: readonly string[],
): Promise<void> {
  const path = approvalsFilePath(journal);
  createDirectory(dirname(path), 0o700);
  await appendFile(path, subjects.map((subject) => `${formatApproval(session, subject)}\n`).join(''), { mode: 0o600 });
}

/**
 * Asks for approval to use paths that lab.yaml names.
 * @throws DeclinedError if the user declines
 * @throws InvalidInputError if the session cannot prompt
 */
export async function requestApproval(
  session: ResolvedSession,
  prompt: Pick<Question, 'details' | 'text'>,
  { yes = false, dryRun = false }: ApprovalOptions,
): Promise<void> {
  const question: Question = {
    about: 'outside-files',
    ...prompt,
    cause: getLabFilePath(session.chosen),
    // Not every command accepts --yes, so suggest one that does.
    approveWith: labUpAdopting(session.adopt, '--yes'),
  };
  if (yes || dryRun) emitSessionEvent(session, { event: 'unasked', question });
  else await confirmOrThrow(session, question);
}

/**
 * Asks for approval to expose files outside the project to the guests, and remembers it. `yes` approves without
 * prompting. A dry run only lists the files.
 * @throws DeclinedError if the user declines
 * @throws InvalidInputError if the session cannot prompt
 */
export async function confirmFilesOutsideProject(
  { session, lab, journal }: { readonly session: ResolvedSession; readonly lab: Lab; readonly journal: Journal },
  options: ApprovalOptions,
): Promise<void> {
  const files = filterUnapproved(journal.path, session, listFilesOutsideProject(lab, session.chosen));
  if (files.length === 0) return;
  const details = [
    `${getLabFilePath(session.chosen)} references files outside the project directory:`,
    ...files.map((file) => `  ${file}`),
  ];
  await requestApproval(session, { details, text: 'Allow the guests to access these files?' }, options);
  if (!options.dryRun) await recordApprovals(journal.path, session, files);
}
