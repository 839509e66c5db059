import { isUtf8 } from 'node:buffer';
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { labReader } from '../drivers/read-lab.ts';
import { quoteWord } from '../hosts/quote.ts';
import { DEFAULT_LAB, type Lab } from '../config/lab.ts';
import { readRegular } from '../config/local-files.ts';
import { badInput } from '../model/errors.ts';
import { boxPaths } from '../sandbox/box/paths.ts';
import { thisMachine } from '../sandbox/machines.ts';
import { directoryOfMaker, makerOfBox } from './maker.ts';
import { firstPlace, type LabNote, labNotes } from './notes.ts';
import type { ChosenLab, Choice } from '../context/session.ts';
import { readWhere, showHosts, showWhere } from './where.ts';

/** lab looks for this file if there is no `--file`. Without one, lab uses the cookbook's lab: molly and frederick. */
export const labFile = 'lab.yaml';

/** Finds the lab that the options and the present directory mean. lab connects to no host for this. @throws BadInput */
export function findLab(which: Choice): ChosenLab {
  if (which.chosen) return which.chosen;
  if (which.name === undefined) return inFile(which.file ?? nearestLabFile(), which);
  const note = noteOfName(which.name, which);
  const chosen = note ? ofNote(note, which) : withoutNote(which.name, which);
  if (chosen) return chosen;
  const names = [...new Set(notesAt(which).map(({ name }) => name))].join(', ') || 'none';
  const expected = `one of your labs${which.host === undefined ? '' : ` on ${which.host}`}: ${names}`;
  throw badInput('--name', `found "${which.name}", expected ${expected}`, 'to see all labs: lab list');
}

/** The name of a session's lab.yaml in messages. @throws BadInput */
export const fileOf = (which: Choice): string => findLab(which).file ?? labFile;

/** The lab as its text describes it. @throws BadInput */
const labOf = ({ source, file, host, madeWith }: ChosenLab, { hypervisor }: Choice): Lab =>
  labReader(source, file ?? DEFAULT_LAB[1], hypervisor)({ at: host, hypervisor: madeWith });

/** The lab of a lab.yaml, in the place where `lab up` made it. @param file undefined for the default lab */
function inFile(file: string | undefined, which: Choice): ChosenLab {
  const chosen = { file, source: file === undefined ? DEFAULT_LAB[0] : textOfLabFile(file), host: which.host };
  const realFile = file && realpathSync(file);
  // A note follows its lab.yaml to another directory.
  const hasMoved = (note: LabNote) =>
    note.file !== undefined && !existsSync(note.file) && note.source === chosen.source;
  const ofFile = labNotes(which.env).filter((note) => note.file === realFile || hasMoved(note));
  if (ofFile.length === 0) return chosen;
  const written = labOf(chosen, which);
  const notes = ofFile.filter(({ name }) => name === written.name);
  const isMeant = ({ host, writtenHost }: LabNote) =>
    which.host === undefined && host !== undefined && writtenHost === written.firstHost.at;
  const note = notes.find(({ where }) => where === showHosts(written)) ?? onlyOne(notes.filter(isMeant));
  return { ...chosen, host: which.host ?? note?.host, madeWith: note?.hypervisor };
}

/** The note of the lab with this name. `--host` chooses among several. @throws BadInput */
export const noteOfName = (name: string, which: Choice): LabNote | undefined =>
  onlyOne(notesAt(which).filter((note) => note.name === name));

/** The notes of the labs on the host of `--host`. All notes without this option. */
function notesAt({ host, env }: Choice): readonly LabNote[] {
  const where = host && showWhere(readWhere(host, '--host'));
  return labNotes(env).filter((note) => where === undefined || note.where.split(', ').includes(where));
}

/** @throws BadInput if there are several notes, because a guess could destroy the wrong lab */
function onlyOne(notes: readonly LabNote[]): LabNote | undefined {
  const [first, second] = notes;
  if (!first || !second) return first;
  const options = notes.map(({ where }) => `--host ${firstPlace(where)}`);
  throw badInput(first.name, `found ${notes.length} labs with this name`, `choose one: ${options.join(' or ')}`);
}

/** The lab as the last `lab up` read it. */
export const copyInNote = ({ file, source, host, hypervisor }: LabNote): ChosenLab => ({
  file,
  source,
  isCopy: file !== undefined,
  host,
  madeWith: hypervisor,
});

/** The lab.yaml of a note counts as long as it describes the same lab. After that, the copy does. */
function ofNote(note: LabNote, which: Choice): ChosenLab {
  const copy = copyInNote(note);
  if (note.file === undefined || !existsSync(note.file)) return copy;
  const original = { ...copy, source: textOfLabFile(note.file), isCopy: false };
  const lab = labOf(original, which);
  return lab.name === note.name && showHosts(lab) === note.where && lab.directory === note.directory ? original : copy;
}

/** Looks for a lab whose note is lost: here, and in the directory that its box names. */
function withoutNote(name: string, which: Choice): ChosenLab | undefined {
  const maker = makerOfBox(boxPaths(name, thisMachine(which.env)));
  const directory = existsSync(maker) ? directoryOfMaker(readFileSync(maker, 'utf8')) : undefined;
  const ofMaker = directory === undefined ? [] : [join(directory, labFile)].filter(existsSync);
  const candidates = [...ofMaker, nearestLabFile(), undefined].map((file) => inFile(file, which));
  return candidates.find((chosen) => labOf(chosen, which).name === name);
}

/** The path of lab.yaml in the present directory, or in the nearest one above it. @throws BadInput */
function nearestLabFile(): string | undefined {
  const isThere = (path: string) => lstatSync(path, { throwIfNoEntry: false }) !== undefined;
  if (isThere(labFile)) return labFile;
  // Refuse a name such as lab.yml. Otherwise lab would ignore the file, and build another lab.
  const similar = readdirSync('.').find((name) => /^\.?lab\.ya?ml(\.txt)?$/i.test(name));
  if (similar !== undefined) throw badInput(similar, `expected the name ${labFile}`, `mv ${similar} ${labFile}`);
  for (let directory = process.cwd(); directory !== '/';) {
    directory = dirname(directory);
    const path = relative('', join(directory, labFile));
    if (isThere(path)) return trusted(path);
  }
  return undefined;
}

/**
 * Refuses the file of another user, as git(1) does (safe.directory). Anybody can write /tmp/lab.yaml, and a lab.yaml
 * can name programs.
 * @throws BadInput
 */
function trusted(path: string): string {
  const { uid } = lstatSync(path);
  if ([0, process.getuid?.(), statSync('.').uid].includes(uid)) return path;
  throw badInput(path, 'belongs to another user', `if you trust it, add: --file ${quoteWord(path)}`);
}

/** @throws BadInput */
function textOfLabFile(file: string): string {
  const bytes = readRegular(file, (why) => badInput(file, why));
  const text = bytes.toString();
  // toString() replaces invalid bytes with U+FFFD. The first one shows the line for the message.
  const line = text.slice(0, text.indexOf('\uFFFD')).split('\n').length;
  if (!isUtf8(bytes)) throw badInput(`${file}:${line}`, 'is not in UTF-8');
  return text;
}
