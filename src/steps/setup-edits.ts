import { hash } from 'node:crypto';
import * as z from 'zod';
import { GUEST_STATE_DIRECTORY } from '../config/mounts.ts';
import { type Change, decodeText, file } from '../model/change.ts';
import { getErrorMessage, LabError } from '../model/errors.ts';
import type { Host, HostReader } from '../model/host.ts';
import { renderSetupRecordLine, type SetupFileCopy } from './setup-files.ts';
import { advise, labSsh } from '../model/hint.ts';

/*
 * A `setup.run` command may modify what `setup.files` has copied. lab compares the copies before and after each
 * command, and from then on expects them to stay as the commands left them. Whenever a copy, its source or one of
 * those commands changes, lab starts again from the source and reruns all of those commands.
 */

const editsPath = `${GUEST_STATE_DIRECTORY}/setup-edits`;

const editSchema = z.object({
  /** The IDs of the commands that modified the copy. */
  commands: z.array(z.string()),
  /** The copy's `sourceDigest` at the time. */
  source: z.string(),
  /** A digest of the types, modes and contents that the commands left. */
  result: z.string(),
  /** Setup record lines for the files whose contents differ from the source. */
  lines: z.string(),
});

const copyStateSchema = z.object({ source: z.string(), revision: z.string() });

const editsSchema = z.object({
  /** Keyed by destination. */
  edits: z.record(z.string(), editSchema),
  /** The command that is running or was interrupted, and the state of each copy before it started. */
  running: z.object({ command: z.string(), before: z.record(z.string(), copyStateSchema) }).optional(),
});

type SetupEdits = z.infer<typeof editsSchema>;

/** @throws LabError if the guest's file is corrupt */
async function readEdits(guest: HostReader): Promise<SetupEdits> {
  const text = decodeText(await guest.readFile(editsPath));
  try {
    return text === undefined ? { edits: {} } : editsSchema.parse(JSON.parse(text), { jitless: true });
  } catch (error) {
    throw new LabError(
      `${guest.name}:${editsPath} is corrupt: ${getErrorMessage(error)}`,
      advise('to discard it, run: ', labSsh(guest.name, 'rm', editsPath)),
    );
  }
}

const renderEdits = (edits: SetupEdits) => Buffer.from(`${JSON.stringify(edits)}\n`);

/** Reads a copy's current state. Unlike `result`, `revision` also changes with a write or chown that has no effect. */
async function readCopyState(guest: HostReader, copy: SetupFileCopy) {
  const entries = await copy.readEntries(guest);
  // Creating any file in a directory changes its revision, so only its existence counts.
  const files = entries.filter(({ kind }) => kind !== 'directory');
  const paths = entries.map(({ path }) => path);
  const result = hash('sha256', JSON.stringify([paths, files.map(({ kind, mode, content }) => [kind, mode, content])]));
  const modified = files.filter(({ content, sourceContent }) => content !== sourceContent);
  return {
    result,
    revision: hash('sha256', JSON.stringify([result, files.map(({ revision }) => revision)])),
    lines: modified.map(({ content, path }) => renderSetupRecordLine(content, path)).join(''),
  };
}

type CopyStates = ReadonlyMap<SetupFileCopy, Awaited<ReturnType<typeof readCopyState>>>;

const readCopyStates = async (guest: HostReader, copies: readonly SetupFileCopy[]): Promise<CopyStates> =>
  new Map(await Promise.all(copies.map(async (copy) => [copy, await readCopyState(guest, copy)] as const)));

/** Returns the edits that have been made since the running command started, attributed to that command. */
function findNewEdits({ edits, running }: SetupEdits, states: CopyStates): SetupEdits['edits'] {
  if (!running) return {};
  return Object.fromEntries(
    [...states].flatMap(([{ to }, { revision, result, lines }]) => {
      const before = running.before[to];
      if (!before || before.revision === revision) return [];
      const commands = [...(edits[to]?.commands ?? []), running.command];
      return [[to, { commands, source: before.source, result, lines }]];
    }),
  );
}

/**
 * Returns the change that records what the previous command did to the copies, if a command has run.
 * @param next - the ID of the command that runs next
 */
export function createEditCheckpoint(copies: readonly SetupFileCopy[], next?: string): Change {
  // Hash the sources now, because the user may edit them while the commands are running.
  const sources = new Map(next === undefined ? [] : copies.map((copy) => [copy, copy.sourceDigest()]));
  async function act(guest: Host): Promise<void> {
    const found = await readEdits(guest);
    if (!found.running && next === undefined) return;
    const states = await readCopyStates(guest, copies);
    const before = Object.fromEntries(
      [...states].map(([copy, { revision }]) => [copy.to, { source: sources.get(copy) ?? '', revision }]),
    );
    const running = next === undefined ? undefined : { command: next, before };
    const edits = { ...found.edits, ...findNewEdits(found, states) };
    await guest.writeFile(editsPath, renderEdits({ edits, running }), 0o600);
  }
  return { is: 'act', message: `record the state of the copied files in ${editsPath}`, creates: editsPath, act };
}

/** A `setup.run` command, as far as copying is concerned. */
interface DependentCommand {
  readonly id: string;
  /** The destinations of the files that lab.yaml lists for it. */
  readonly paths: readonly string[];
  /** Whether it has succeeded with its current text and files. */
  readonly isDone: boolean;
}

/** What `setup.files` needs on a guest, and the consequences for `setup.run`. */
export interface CopyPlan {
  readonly changes: readonly Change[];
  /** The copies that `changes` writes. */
  readonly written: readonly SetupFileCopy[];
  /** The copies that commands have modified, and that start again from their source. */
  readonly reverted: readonly SetupFileCopy[];
  /** The IDs of the commands that must run. */
  readonly pending: ReadonlySet<string>;
}

/**
 * Plans the copies. Those that commands have modified are left alone for as long as they are up to date.
 * @param recorded - the contents of the guest's setup record
 */
export async function planSetupCopies(
  guest: HostReader,
  copies: readonly SetupFileCopy[],
  commands: readonly DependentCommand[],
  recorded: string,
): Promise<CopyPlan> {
  const found: SetupEdits = copies.length > 0 ? await readEdits(guest) : { edits: {} };
  const states = await readCopyStates(guest, found.running ? copies : copies.filter(({ to }) => found.edits[to]));
  const newEdits = findNewEdits(found, states);
  const edits = { ...found.edits, ...newEdits };
  // The command may have gone on to succeed after lab was killed.
  const hasSucceeded = commands.some(({ id, isDone }) => isDone && id === found.running?.command);
  const interrupted = hasSucceeded ? {} : newEdits;
  const pending = new Set(commands.filter(({ isDone }) => !isDone).map(({ id }) => id));
  const isSettled = (id: string) => !pending.has(id) && commands.some((command) => command.id === id);
  const isUpToDate = (copy: SetupFileCopy) => {
    const edit = copy.to in interrupted ? undefined : edits[copy.to];
    return (
      edit?.commands.every(isSettled) && edit.source === copy.sourceDigest() && edit.result === states.get(copy)?.result
    );
  };
  const planCopy = async ({ to, plan }: SetupFileCopy) => {
    const changes = await plan(guest, recorded, (hasSucceeded ? edits : found.edits)[to]?.lines);
    // An interrupted command's edits cannot be told from manual ones. They are backed up, but need no approval.
    return to in interrupted ? changes.map((change) => ({ ...change, manualEdit: undefined })) : changes;
  };
  const planned = new Map<SetupFileCopy, readonly Change[]>();
  // A command that runs again needs fresh copies of everything that it modified, which may affect further commands.
  for (let stale; (stale = copies.filter((copy) => !planned.has(copy) && !isUpToDate(copy))).length > 0;) {
    for (const [copy, changes] of await Promise.all(stale.map(async (one) => [one, await planCopy(one)] as const))) {
      planned.set(copy, changes);
      const declaring = commands.filter(({ paths }) => changes.length > 0 && paths.includes(copy.to));
      for (const id of [...declaring.map((command) => command.id), ...(edits[copy.to]?.commands ?? [])])
        pending.add(id);
    }
  }
  const kept = Object.entries(edits).filter(([path]) => copies.some((copy) => copy.to === path && !planned.has(copy)));
  const isOutdated = found.running !== undefined || kept.length < Object.keys(edits).length;
  const update = { ...file(editsPath, 0o600, renderEdits({ edits: Object.fromEntries(kept) })), secret: true as const };
  return {
    changes: [...copies.flatMap((copy) => planned.get(copy) ?? []), ...(isOutdated ? [update] : [])],
    written: copies.filter((copy) => planned.get(copy)?.length),
    reverted: copies.filter((copy) => planned.has(copy) && copy.to in edits),
    pending,
  };
}
