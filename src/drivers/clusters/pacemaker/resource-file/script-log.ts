import { stripVTControlCharacters } from 'node:util';
import { RefusedError } from '../../../../model/errors.ts';
import type { CommandResult } from '../../../../model/host.ts';
import { isQuery, listLogicalLines, type LogicalLine, normalizeCommand } from './script.ts';
import { advise, labUp } from '../../../../model/hint.ts';

/*
 * Whatever a script's result lacks is removed from the cluster, so a partial result must never be applied. The exit
 * code cannot tell, because most scripts carry on after an error. The guest therefore logs what the script did
 * (script-log.sh), and this file judges the log.
 */

interface LogEntry {
  /**
   * `called`: a cluster tool ran. `skipped`: a bootstrap command did not. `missing`: a program was not found.
   * `unhandled`: any command failed outside a condition.
   */
  readonly kind: string;
  /** 0 if the file is not a shell script. */
  readonly line: number;
  readonly code: number;
  /** May contain passwords. */
  readonly command: string;
  readonly errors: string;
}

function parseLog(text: string): readonly LogEntry[] {
  const decode = (base64 = '') => Buffer.from(base64, 'base64').toString();
  return [...text.matchAll(/^(\w+):(\d+):(\d+):(.*):(.*)$/gm)].map(([, kind = '', line, code, command, errors]) => ({
    kind,
    line: Number(line),
    code: Number(code),
    command: decode(command),
    errors: stripVTControlCharacters(decode(errors)),
  }));
}

/** Names a command by its first words only, because a password may follow. */
const nameCommand = ({ command }: LogEntry) => /^[^\s=]*( [\w.-]+(?!\S)){0,2}/.exec(normalizeCommand(command))?.[0];

/** Finds an entry's line. For crm syntax, it is the one that the error quotes: crm's own numbers skip blank lines. */
function findLine({ line, errors }: LogEntry, lines: readonly LogicalLine[]): LogicalLine | undefined {
  if (line > 0) return lines.find(({ last }) => line <= last);
  const id = /ERROR: .* parsing '\S+ ([^\s']+)/.exec(errors)?.[1] ?? /ERROR: (?:\d+: )?(\S+):/.exec(errors)?.[1];
  return id === undefined ? undefined : lines.find(({ text }) => text.replace(/^configure /, '').split(' ')[1] === id);
}

/** Whether a command tried to remove or stop something that does not exist, so that nothing was left to do. */
const isNeedlessRemoval = ({ command, errors }: LogEntry) =>
  /^(pcs|crm)( \w+){1,2} (delete|remove|unset|clear|disable|stop) /.test(normalizeCommand(command)) &&
  /not exist|not found|unable to find|not present/i.test(errors);

/**
 * Whether an entry shows that the result is incomplete. `|| true` and `if` do not excuse pcs or crm: scripts
 * use them to ignore "already exists", which cannot happen in the scratch CIB, so they would only hide typos.
 */
function isFailedChange(entry: LogEntry, log: readonly LogEntry[], lines: readonly LogicalLine[]): boolean {
  const { kind, line, code, command } = entry;
  if (code === 0 || isQuery(command)) return false;
  const source = findLine(entry, lines)?.text ?? '';
  const isGuarded = /\|\||^(if|elif) /.test(source);
  // Low-level tools are often chained as fallbacks: `cibadmin --modify … || cibadmin --create …`.
  if (kind === 'called') return !isGuarded || (/^(pcs|crm) /.test(command) && !isNeedlessRemoval(entry));
  const isMisspelledTool = /^(if )?\S+ (-f|resource|constraint|property|stonith|configure) /.test(source);
  if (kind === 'missing') return !isQuery(source) && (!isGuarded || isMisspelledTool);
  // The shell could not start the command, for example because of a bad redirection.
  const wasCalled = log.some((other) => other.kind === 'called' && other.line === line);
  return code === 126 || code === 127 || (!wasCalled && /^(pcs|crm|cibadmin) /.test(normalizeCommand(source)));
}

/** Returns the file that a `pcs -f` command edits, unless that is the scratch CIB. */
const getEditedFile = ({ command }: LogEntry) =>
  isQuery(command) || command.includes(' cluster cib')
    ? undefined
    : /^pcs -f ?(?!\/run\/lab-resources\/)(\S+)/.exec(command)?.[1];

/** Finds a `pcs -f` command after which nothing loads a file into the CIB. */
function findUnpushedEdit(calls: readonly LogEntry[]): LogEntry | undefined {
  const lastPush = calls.findLastIndex(
    ({ command }) => !isQuery(command) && /^(cibadmin|crm) | cib-push /.test(command),
  );
  return calls.slice(lastPush + 1).find(getEditedFile);
}

const retryHint = advise('nothing in the file was applied. Fix it, then run: ', labUp);
const isolationHint = advise(
  'the commands run against a copy of the CIB and cannot contact daemons or modify files; ',
  'commands that modify a guest belong under setup.run in lab.yaml\n',
  retryHint,
);

/** Indents the informative part of a command's output: the start of a usage message, or else the end. */
function formatEvidence(output: string): string {
  const lines = output.split('\n').filter((line) => line.trim() !== '');
  return (lines[0]?.startsWith('Usage:') ? lines.slice(0, 4) : lines.slice(-8)).map((line) => `\n    ${line}`).join('');
}

/**
 * Judges a run of run-on-cib-copy.sh.
 * @returns the resulting CIB, and the first words of each skipped command
 * @throws RefusedError if the result may be incomplete. A `CommandFailedError` would make the engine retry.
 */
export function validateScriptRun(file: string, script: string, { code, stdout, stderr }: Omit<CommandResult, 'argv'>) {
  const [logText = '', cib = ''] = stdout.split(/(<[^]*)/);
  const log = parseLog(logText);
  const lines = listLogicalLines(script);
  const locate = (entry: LogEntry) => [file, findLine(entry, lines)?.first].filter(Boolean).join(':');
  const output = stderr.replaceAll('/run/lab-resources/commands: line ', () => `${file}:`);
  const failed =
    log.find((entry) => isFailedChange(entry, log, lines)) ??
    log.slice(-1).find((entry) => entry.kind === 'unhandled' && entry.code === code);
  if (failed)
    throw new RefusedError(
      `${locate(failed)}: \`${nameCommand(failed) ?? ''}\` failed with exit code ${failed.code}` +
        formatEvidence(failed.errors || output),
      failed.kind === 'called' ? retryHint : isolationHint,
    );
  if (code !== 0)
    throw new RefusedError(`${file}: the script failed with exit code ${code}${formatEvidence(output)}`, isolationHint);
  const calls = log.filter(({ kind }) => kind === 'called');
  const skipped = log.filter(({ kind }) => kind === 'skipped').flatMap((entry) => nameCommand(entry) ?? []);
  if (calls.length === 0 && skipped.length === 0)
    throw new RefusedError(`${file}: the script ran no pcs, crm or cibadmin command`, retryHint);
  const unpushed = findUnpushedEdit(calls);
  if (unpushed)
    throw new RefusedError(
      `${locate(unpushed)}: this command edits a file that is never pushed to the cluster`,
      advise(`end the script with "pcs cluster cib-push ${getEditedFile(unpushed) ?? ''} --config", then run: `, labUp),
    );
  return { cib, skipped: [...new Set(skipped)] };
}
