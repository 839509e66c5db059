import { createHash } from 'node:crypto';
import { isSecret, type Setup, type SetupFile } from '../lab/lab.ts';
import { type Change, command, described, file, type FileChange, note, textOf } from '../model/change.ts';
import type { Reader } from '../model/host.ts';
import type { Step } from '../model/step.ts';
import { overwriteEdited } from './own-file.ts';
import { missingPackages } from './packages.ts';
import { runScript } from './script.ts';
import { type Placed, step } from './step.ts';

/** The record in a guest: a line with a digest for each package file, file and command of `setup` that lab.yaml still has. */
const record = '/var/lib/cluster-lab/setup';

const lineOf = (content: Uint8Array | string, name: string) =>
  `${createHash('sha256').update(content).digest('hex')}  ${name}\n`;

/**
 * Installs packages in a running guest, copies files there and runs commands. Does only what is new or changed.
 * @throws BadInput if lab cannot read a local file
 */
export function guestSetup(placed: Placed, { packages, packageFiles, files, run }: Setup): Step {
  const debs = packageFiles.map((local) => {
    const upload = copyOf({ from: local, to: `/var/cache/apt/archives/${local.name}` });
    return { line: lineOf(upload.after, local.name), upload };
  });
  const copies = files.map(copyOf);
  const commands = commandsOf(run, files);
  const wanted = [...debs, ...copies.map(({ after, path }) => ({ line: lineOf(after, path) })), ...commands];
  const names = [...packages, ...packageFiles.map(({ name }) => name)];
  const foreseen = [
    ...debs.map(({ upload }) => upload),
    ...(names.length > 0 ? [described(`install these packages, if they are missing: ${names.join(' ')}`)] : []),
    ...copies,
    ...commands.map(({ change }) => change),
    ...(wanted.length > 0 ? [described(`record in ${record} what is done`)] : []),
  ];
  return step({ ...placed, foreseen }, async ({ host }) => {
    const found = await host.readFile(record);
    const recorded = textOf(found) ?? '';
    const isNew = ({ line }: { line: string }) => !recorded.includes(line);
    const uploads = debs.filter(isNew).map(({ upload }) => upload);
    const paths = uploads.map(({ path }) => path);
    const [installs, writes] = await Promise.all([
      missingPackages(host, packages, { files: paths }),
      Promise.all(copies.map((copy) => missingCopy(host, copy, recorded))),
    ]);
    const written = copies.filter((_, n) => writes[n]?.length).map(({ path }) => path);
    // A command also runs again if lab puts its file back, after somebody edited or removed it in the guest.
    const newCommands = commands.filter((one) => isNew(one) || one.paths.some((path) => written.includes(path)));
    // A program is read anew at each start. Any other file may be that of a service.
    const unheeded = copies
      .filter(({ path, mode }) => written.includes(path) && recorded.includes(`  ${path}\n`) && (mode & 0o111) === 0)
      .filter(({ path }) => !commands.some(({ paths }) => paths.includes(path)));
    /** Writes the record as it must be after the first `done` of the new commands. */
    const recordOf = (done: number, before: Uint8Array | undefined) => {
      const pending = newCommands.slice(done).map(({ line }) => line);
      return file(record, 0o600, wanted.flatMap(({ line }) => (pending.includes(line) ? [] : line)).join(''), before);
    };
    const firstRecord = recordOf(0, found);
    return [
      ...uploads,
      ...installs,
      ...unheeded.map(({ path }) => note(mayBeOld(path))),
      ...writes.flat(),
      ...(textOf(firstRecord.after) === recorded ? [] : [firstRecord]),
      // Record each command at once, so that it does not run again if lab is killed during the next one.
      ...newCommands.flatMap(({ change }, n) => [change, recordOf(n + 1, recordOf(n, found).after)]),
    ];
  });
}

const timeoutMs = 1_800_000;

/** For each command: its line in the record, its change, and the paths in the guest of the files that it names. */
function commandsOf(run: Setup['run'], copied: Setup['files']) {
  const commands = run.map(({ text, files }) => {
    const why = text.trim();
    const withFiles = [text, ...files.map((local) => lineOf(local.read(), local.name))].join('\0');
    return {
      line: lineOf(withFiles, why.replaceAll(/\s+/g, ' ')),
      change: command(runScript(text), { why, timeoutMs }),
      paths: copied.filter(({ from }) => files.includes(from)).map(({ to }) => to),
    };
  });
  return [...new Map(commands.map((one) => [one.line, one])).values()];
}

const mayBeOld = (path: string) =>
  `${path} has changed, but a running service may still use the old file. To restart a service after each change, ` +
  `add to setup.run in lab.yaml: {command: systemctl try-restart SERVICE, files: [${path}]}`;

/**
 * The change that copies a local file to the guest. If other users may not read the local file, they may not read the copy either, unless
 * lab.yaml sets its mode.
 */
function copyOf({ from, to, mode: chosen, isProgram }: Omit<SetupFile, 'place'>): FileChange {
  const defaultMode = isProgram ? 0o755 : 0o644;
  const mode = chosen ?? (isSecret(from) ? defaultMode & (from.mode() | 0o700) : defaultMode);
  return { ...file(to, mode, from.read()), secret: isSecret(from) || (mode & 0o077) === 0 || undefined };
}

/**
 * The changes that write a file. If lab did not write the existing version, it saves that version as a backup beside the file. If somebody
 * edited a version that lab wrote, lab also asks first.
 */
async function missingCopy(host: Reader, copy: FileChange, recorded: string): Promise<readonly Change[]> {
  const { path, mode, after } = copy;
  const [stat, before] = await Promise.all([host.stat(path), host.readFile(path)]);
  const write = { ...copy, before };
  if (before && Buffer.compare(before, after) === 0) return stat?.mode === mode ? [] : [write];
  if (before === undefined || recorded.includes(lineOf(before, path))) return [write];
  const changes = await overwriteEdited(write, host, `${host.name}:${path}`);
  const isEdited = recorded.includes(`  ${path}\n`);
  // `write` has no `byHand`, so lab does not ask.
  return isEdited ? changes : changes.map((change) => (change.is === 'file' ? write : change));
}
