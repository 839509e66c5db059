import { hash } from 'node:crypto';
import type { GuestSetup, SetupCommand, SetupFile } from '../config/lab.ts';
import { GUEST_STATE_DIRECTORY } from '../config/mounts.ts';
import { readFirstLine, parseShebangInterpreter } from '../util/user-program.ts';
import { type Change, command, placeholderChange, file, noticeChange, decodeText } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { Task } from '../model/step.ts';
import { assertNoLeftoverSetupCommand } from './leftover-setup-command.ts';
import { planDpkgRecovery, planPackageInstall } from './packages.ts';
import { userScriptArgv } from './user-script.ts';
import { type SetupFileCopy, createSetupFileCopy, renderSetupRecordLine, createUploadChange } from './setup-files.ts';
import { task } from './task.ts';

/** The guest's setup record, with one digest line for each package file, file and command currently in `setup`. */
const recordPath = `${GUEST_STATE_DIRECTORY}/setup`;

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
    ...uniqueCommands(run).map(toCommandChange),
    ...(debs.length + copies.length + run.length > 0
      ? [placeholderChange(`record the completed setup in ${recordPath}`)]
      : []),
  ];
}

/**
 * Installs packages, copies files and runs commands on a running guest, skipping anything that is unchanged.
 * @throws InvalidInputError if a local file cannot be read
 */
export function ensureGuestSetup(title: string, setup: GuestSetup, { lacksSystemd = false } = {}): Task {
  const hints = lacksSystemd ? initScriptHints : systemdHints;
  const { packages, packageFiles, files, run } = setup;
  const debs = packageFiles.map(createPackageUpload);
  const copies = files.map(createSetupFileCopy);
  const expectedChanges = predictSetupChanges(setup, debs, copies);
  return task({ title, expectedChanges }, async ({ host }) => {
    // Hashing large files is slow, so defer it until the step is planned.
    const packaged = debs.map(({ local, upload }) => ({
      line: renderSetupRecordLine(local.digest(), local.name),
      upload,
    }));
    const commands = prepareCommands(run, files);
    const desired = [
      ...packaged,
      ...copies.map(({ digest, to }) => ({ line: renderSetupRecordLine(digest(), to) })),
      ...commands,
    ];
    const found = await host.readFile(recordPath);
    const recorded = decodeText(found) ?? '';
    const isNew = ({ line }: { line: string }) => !recorded.includes(line);
    const uploads = packaged.filter(isNew).map(({ upload }) => upload);
    const paths = uploads.map(({ path }) => path);
    const [recovery, installs, writes] = await Promise.all([
      planDpkgRecovery(host),
      planPackageInstall(host, packages, { files: paths }),
      Promise.all(copies.map(({ plan }) => plan(host, recorded))),
    ]);
    const written = copies.filter((_, n) => writes[n]?.length);
    // Also rerun a command if one of its files is being restored after it was edited or removed on the guest.
    const newCommands = commands.filter((entry) => isNew(entry) || written.some(({ to }) => entry.paths.includes(to)));
    if (newCommands.length > 0) await assertNoLeftoverSetupCommand(host);
    /** Returns the change that updates the record once the first `done` new commands have run. */
    const writeRecord = (done: number, before: Uint8Array | undefined) => {
      const pending = newCommands.slice(done).map(({ line }) => line);
      const lines = desired.flatMap(({ line }) => (pending.includes(line) ? [] : line));
      return file(recordPath, 0o600, lines.join(''), before);
    };
    const firstRecord = writeRecord(0, found);
    const changes = [
      ...(installs.length + newCommands.length > 0 ? recovery : []),
      ...uploads,
      ...installs,
      ...planRestartNotices(written, commands, recorded, hints.restart),
      ...(newCommands.some(({ text }) => backgroundPattern.test(text))
        ? [noticeChange(backgroundWarning + hints.background)]
        : []),
      ...writes.flat(),
      ...(decodeText(firstRecord.after) === recorded ? [] : [firstRecord]),
      // Record each command immediately, so that it is not rerun if lab is killed during the next one.
      ...newCommands.flatMap(({ change }, n) => [change, writeRecord(n + 1, writeRecord(n, found).after)]),
    ];
    // A pending package, command or file may still provide the interpreter.
    const copiesOnlyPrograms = installs.length + newCommands.length === 0 && files.every(({ isProgram }) => isProgram);
    if (changes.length === 0 || copiesOnlyPrograms)
      await Promise.all(files.map((entry) => assertInterpreter(host, entry)));
    return changes;
  });
}

const createPackageUpload = (local: GuestSetup['packageFiles'][number]) => ({
  local,
  upload: createUploadChange(local, { to: `/var/cache/apt/archives/${local.name}` }),
});

const toCommandChange = ({ text }: SetupCommand) =>
  command(userScriptArgv(text), { why: text.trim(), timeoutMs: 1_800_000, isUserCommand: true });

/** Deduplicates commands that appear more than once in lab.yaml with the same files. */
function uniqueCommands(run: GuestSetup['run']): GuestSetup['run'] {
  const getKey = ({ text, files }: SetupCommand) => JSON.stringify([text, ...files.map(({ path }) => path)]);
  return [...new Map(run.map((entry) => [getKey(entry), entry])).values()];
}

/** Returns each command's record line, its change, and the guest paths of the files that it depends on. */
function prepareCommands(run: GuestSetup['run'], copied: GuestSetup['files']) {
  return uniqueCommands(run).map(({ text, files }) => {
    const withFiles = [text, ...files.map((local) => renderSetupRecordLine(local.digest(), local.name))].join('\0');
    return {
      line: renderSetupRecordLine(hash('sha256', withFiles), text.trim().replaceAll(/\s+/g, ' ')),
      text,
      change: toCommandChange({ text, files }),
      paths: copied.filter(({ from }) => files.includes(from)).map(({ to }) => to),
    };
  });
}

/** Warns about updated files that a service may be using and that no setup command depends on. */
function planRestartNotices(
  written: readonly SetupFileCopy[],
  commands: ReturnType<typeof prepareCommands>,
  recorded: string,
  restart: string,
) {
  return written
    .filter(({ to, isProgram }) => !isProgram && recorded.includes(renderSetupRecordLine('', to)))
    .filter(({ to }) => !commands.some(({ paths }) => paths.includes(to)))
    .map(({ to }) => noticeChange(formatRestartNote(to, restart)));
}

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
