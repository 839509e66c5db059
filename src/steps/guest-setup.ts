import { hash } from 'node:crypto';
import type { Guest } from '../config/lab.ts';
import { GUEST_STATE_DIRECTORY } from '../config/mounts.ts';
import { readFirstLine, parseShebangInterpreter } from '../util/user-program.ts';
import { type Change, placeholderChange, file, noticeChange, decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { HostReaders, Task } from '../model/step.ts';
import { withServicePresets } from './disabled-services.ts';
import { planDpkgRecovery, planPackageInstall } from './packages.ts';
import type { GuestProbes } from './reboots.ts';
import {
  assertEarlierAttemptEnded,
  type CommandSite,
  type EarlierAttempt,
  parseCommandRecord,
  planLeftoverWait,
  planOnceOnlyCommand,
  quoteCommand,
} from './run-once.ts';
import { type CopyPlan, createEditCheckpoint, planSetupCopies } from './setup-edits.ts';
import {
  type SetupFileCopy,
  createSetupFileCopy,
  describeWindowsScript,
  renderSetupRecordLine,
  createUploadChange,
} from './setup-files.ts';
import { task } from './task.ts';
import { type Hint, advise } from '../model/hint.ts';
import type { GuestSetup, SetupCommand, SetupFile } from '../config/guest-content.ts';

/**
 * The guest's setup record, with one digest line for each package file, file and command currently in `setup`.
 * While commands run, it is also their record (run-once.ts).
 */
const recordPath = `${GUEST_STATE_DIRECTORY}/setup`;
const key = 'setup.run';

/** Lists the changes that the dry run shows for a guest that is not running yet. */
function predictSetupChanges(
  { packages, packageFiles, run }: GuestSetup,
  debs: readonly { upload: Change }[],
  copies: readonly SetupFileCopy[],
): readonly Change[] {
  const names = [...packages, ...packageFiles.map(({ name }) => name)];
  return [
    ...debs.map(({ upload }) => upload),
    ...(names.length > 0
      ? [placeholderChange(`install packages if missing: ${names.join(' ')}`, { installs: names })]
      : []),
    ...copies.flatMap((copy) => copy.expectedChanges),
    ...prepareCommands(run, [], []).map(({ change }) => change),
    ...(debs.length + copies.length + run.length > 0
      ? [placeholderChange(`record the completed setup in ${recordPath}`)]
      : []),
  ];
}

const alwaysUp: GuestProbes = { hasBooted: () => Promise.resolve(true), isPoweredOn: () => Promise.resolve(true) };

interface SetupOptions {
  readonly lacksSystemd?: boolean;
  /** The guests that the commands may reach with ssh. */
  readonly guests?: readonly Guest[];
  /** May be omitted if the step is only planned. */
  readonly probes?: GuestProbes;
}

/**
 * Installs packages, copies files and runs commands on a running guest, skipping anything that is unchanged.
 * @throws InvalidInputError if a local file cannot be read
 */
export function ensureGuestSetup(title: string, setup: GuestSetup, options: SetupOptions = {}): Task {
  const { lacksSystemd, guests = [], probes = alwaysUp } = options;
  const hints = lacksSystemd ? initScriptHints : systemdHints;
  const { packages, packageFiles, files, run } = setup;
  const debs = packageFiles.map(createPackageUpload);
  const copies = files.map(createSetupFileCopy);
  const expectedChanges = predictSetupChanges(setup, debs, copies);
  // A command that fails may already have modified a file.
  const cleanUp = run.length > 0 ? planEditCheckpoint(copies) : [];
  return task({ title, expectedChanges, cleanUp }, async (readers) => {
    const { host } = readers;
    const site = { key, readers, probes };
    const { found, leftoverWait } = await readRecord(site);
    const recorded = decodeText(found) ?? '';
    // Hashing large files is slow, so defer it until the step is planned.
    const packaged = debs.map(({ local, upload }) => ({
      line: renderSetupRecordLine(local.digest(), local.name),
      upload,
    }));
    const { succeeded, unfinished } = parseCommandRecord(recorded);
    const commands = prepareCommands(run, files, succeeded, site);
    const desired = [
      ...packaged.map(({ line }) => line),
      ...copies.map(({ digest, to }) => renderSetupRecordLine(digest(), to)),
      ...commands.map(({ line }) => line),
    ];
    const uploads = packaged.filter(({ line }) => !recorded.includes(line)).map(({ upload }) => upload);
    const [recovery, installs, copying] = await Promise.all([
      planDpkgRecovery(host),
      withServicePresets(host, setup, () =>
        planPackageInstall(host, packages, { files: uploads.map(({ path }) => path) }),
      ),
      planSetupCopies(host, copies, commands, recorded),
    ]);
    const newCommands = commands.filter(({ id }) => copying.pending.has(id));
    if (leftoverWait) return [leftoverWait, ...listChangesExcept(newCommands, unfinished?.id)];
    if (newCommands.length > 0) await assertCommandsMayRun(readers, { attempt: unfinished, commands, guests });
    const record = createRecordWriter(found);
    const changes = [
      ...(installs.length + newCommands.length > 0 ? recovery : []),
      ...uploads,
      ...installs,
      ...planCopyNotices(copying, commands, recorded, hints.restart),
      ...planWindowsScriptNotice(files, copying),
      ...planBackgroundNotice(newCommands, hints.background),
      ...planRepetitionNotices(newCommands, run),
      // Once the files have been copied, nothing else would tell a resumed run which commands must run again.
      ...record(omitCommands(recorded.split(/(?<=\n)/), newCommands)),
      ...copying.changes,
      ...record(omitCommands(desired, newCommands)),
      ...planCommands(newCommands, copies),
      ...record(desired),
    ];
    // A pending package, command or file may still provide the interpreter.
    const copiesOnlyPrograms = installs.length + newCommands.length === 0 && files.every(({ isProgram }) => isProgram);
    if (changes.length === 0 || copiesOnlyPrograms)
      await Promise.all(files.map((entry) => assertInterpreter(host, entry)));
    return changes;
  });
}

/** Reads the record, and looks for its unfinished command among the guest's processes. */
async function readRecord(site: CommandSite) {
  const guest = site.readers.host;
  const found = await guest.readFile(recordPath);
  if (parseCommandRecord(decodeText(found) ?? '').unfinished?.outcome !== 'unknown') return { found };
  const leftoverWait = await planLeftoverWait(site);
  // The command may have ended in between.
  return { found: await guest.readFile(recordPath), leftoverWait };
}

/** Returns a function that plans successive versions of the setup record, skipping those that change nothing. */
function createRecordWriter(found: Uint8Array | undefined) {
  let current = found;
  return (lines: readonly string[]): readonly Change[] => {
    if (lines.join('') === (decodeText(current) ?? '')) return [];
    const write = { ...file(recordPath, 0o600, lines.join(''), current), isGenerated: true as const };
    current = write.after;
    return [write];
  };
}

const planEditCheckpoint = (copies: readonly SetupFileCopy[], next?: string) =>
  copies.length > 0 ? [createEditCheckpoint(copies, next)] : [];

/** Returns the lines of the record that are not about any of these commands. */
const omitCommands = (lines: readonly string[], commands: readonly PreparedCommand[]) =>
  lines.filter((line) => !commands.some(({ id }) => line.includes(id)));

const listChangesExcept = (commands: readonly PreparedCommand[], omittedId?: string) =>
  commands.flatMap(({ id, change }) => (id === omittedId ? [] : change));

const planBackgroundNotice = (commands: readonly PreparedCommand[], hint: Hint) =>
  commands.some(({ text }) => backgroundPattern.test(text)) ? [noticeChange(advise(backgroundWarning, hint))] : [];

/** The record identifies a command by its text, so it cannot tell a repetition from the first run. */
function planRepetitionNotices(commands: readonly PreparedCommand[], run: GuestSetup['run']): readonly Change[] {
  const unique = uniqueCommands(run);
  const dropped = run.filter((entry) => !unique.includes(entry)).map(({ text }) => text);
  const advice = 'is repeated in setup.run, but runs only once; to run it again, end the copy with a # comment';
  return commands.flatMap(({ text }) =>
    dropped.includes(text) ? noticeChange(`${quoteCommand(text)} ${advice}`) : [],
  );
}

/** Like `assertEarlierAttemptEnded`, but an edited command is meant to run, whatever became of its earlier form. */
function assertCommandsMayRun(readers: HostReaders, earlier: Omit<EarlierAttempt, 'key' | 'location'>): Promise<void> {
  const { attempt, commands } = earlier;
  const isEdited = attempt && !commands.some(({ id }) => id === attempt.id);
  return assertEarlierAttemptEnded(readers, {
    ...earlier,
    key,
    location: { guest: readers.host.name, path: recordPath },
    attempt: isEdited ? { ...attempt, outcome: 'failed' } : attempt,
  });
}

/** Runs the commands, and notes after each what it did to the copied files. */
const planCommands = (commands: readonly PreparedCommand[], copies: readonly SetupFileCopy[]): readonly Change[] =>
  commands.flatMap(({ id, change }, n) => [
    ...(n === 0 ? planEditCheckpoint(copies, id) : []),
    change,
    ...planEditCheckpoint(copies, commands[n + 1]?.id),
  ]);

const createPackageUpload = (local: GuestSetup['packageFiles'][number]) => ({
  local,
  upload: createUploadChange(local, { to: `/var/cache/apt/archives/${local.name}` }),
});

/** Deduplicates commands that appear more than once in lab.yaml with the same files. */
function uniqueCommands(run: GuestSetup['run']): GuestSetup['run'] {
  const getKey = ({ text, files }: SetupCommand) => JSON.stringify([text, ...files.map(({ path }) => path)]);
  return [...new Map(run.map((entry) => [getKey(entry), entry])).values()];
}

/** Returns each command's record line, its change, and the guest paths of the files that it depends on. */
function prepareCommands(
  run: GuestSetup['run'],
  copied: GuestSetup['files'],
  succeeded: readonly string[],
  site?: CommandSite,
) {
  return uniqueCommands(run).map(({ text, files }) => {
    const withFiles = [text, ...files.map((local) => renderSetupRecordLine(local.digest(), local.name))].join('\0');
    const id = hash('sha256', withFiles);
    const line = renderSetupRecordLine(id, text.trim().replaceAll(/\s+/g, ' '));
    const command = { id, text };
    return {
      ...command,
      line,
      isDone: succeeded.includes(id),
      change: planOnceOnlyCommand(recordPath, command, { explain: () => describeWindowsScript(copied), site }),
      paths: copied.filter(({ from }) => files.includes(from)).map(({ to }) => to),
    };
  });
}

type PreparedCommand = ReturnType<typeof prepareCommands>[number];

/** Explains what does and does not follow from copying a file again. */
function planCopyNotices(
  { written, reverted, pending }: CopyPlan,
  commands: readonly PreparedCommand[],
  recorded: string,
  restart: string,
): readonly Change[] {
  const listNotes = ({ to, isProgram }: SetupFileCopy) => {
    if (commands.some(({ paths }) => paths.includes(to))) return [];
    // The command may derive something from the file, or have modified it before lab began to record that.
    const user = commands.find(({ id, text }) => !pending.has(id) && text.includes(to));
    const mayBeInUse = !isProgram && recorded.includes(renderSetupRecordLine('', to));
    return [...(user ? [formatRerunNote(to, user.text)] : []), ...(mayBeInUse ? [formatRestartNote(to, restart)] : [])];
  };
  return [...reverted.map(({ to }) => formatRevertNote(to)), ...written.flatMap(listNotes)].map(noticeChange);
}

/** Warns when a script is copied, since it may be run by a service rather than by a command that would fail. */
function planWindowsScriptNotice(files: GuestSetup['files'], { written }: CopyPlan): readonly Change[] {
  const problem = describeWindowsScript(files.filter(({ to }) => written.some((copy) => copy.to === to)));
  return problem === undefined ? [] : [noticeChange(problem)];
}

const formatRevertNote = (path: string) =>
  `${path} is copied afresh, so the commands in setup.run that modified it run again, unless you have removed them`;

const formatRerunNote = (path: string, text: string) =>
  `${path} has changed, but ${quoteCommand(text)} does not run again. ` +
  `To rerun the command whenever the file changes, write it as {command: COMMAND, files: [${path}]} in setup.run`;

const systemdHints = {
  restart: 'systemctl try-restart SERVICE',
  background:
    ', and container guests are rebooted for each test. ' +
    'Run the process as a systemd service instead: systemctl enable --now UNIT',
};
const initScriptHints = {
  restart: 'service SERVICE condrestart',
  background: '. Give the process an init script instead: chkconfig SERVICE on && service SERVICE start',
};

const formatRestartNote = (path: string, restart: string) =>
  `${path} has changed, but a running service may still be using the old version. ` +
  'To restart the service whenever the file changes, ' +
  `add {command: ${restart}, files: [${path}]} to setup.run in lab.yaml`;

const backgroundPattern = /(?<![&>|])&[ \t]*$/m;
const backgroundWarning = 'background processes (&) started by setup.run do not survive a reboot';

/**
 * Checks that a guest can run the user's health program or fence agent.
 * @throws RefusedError if the interpreter is not installed
 */
async function assertInterpreter(guest: HostReader, { from, isProgram }: SetupFile): Promise<void> {
  const interpreter = isProgram ? parseShebangInterpreter(readFirstLine(from.path)) : undefined;
  if (interpreter === undefined) return;
  const directories = ['/usr/bin', '/bin', '/usr/sbin', '/sbin', '/usr/local/bin', '/usr/local/sbin'];
  const paths = interpreter.includes('/')
    ? [interpreter]
    : directories.map((directory) => `${directory}/${interpreter}`);
  if ((await Promise.all(paths.map((path) => guest.stat(path)))).some(Boolean)) return;
  throw new RefusedError(
    `${from.name} requires the interpreter ${interpreter}, which is not installed on ${guest.name}`,
    'add the interpreter to setup.packages in lab.yaml, or fix the shebang line',
  );
}
