import { basename } from 'node:path';
import { InvalidInputError } from '../../../../model/errors.ts';
import { parseShebangInterpreter } from '../../../../util/user-program.ts';
import { detectResourceFileFormat } from './format.ts';

/** A line of a script, joined with its continuation lines. Line numbers are 1-based. */
export interface LogicalLine {
  readonly first: number;
  readonly last: number;
  readonly text: string;
}

const stripComments = (script: string) => script.replace(/(^|[ \t])#.*/gm, '');

/** Splits a script into logical lines, without comments or blank lines. */
export function listLogicalLines(script: string): readonly LogicalLine[] {
  const code = stripComments(script);
  let last = 0;
  return code.split(/\n(?<!(?:\\|\| *|&& *)\n)/).flatMap((lines) => {
    const first = last + 1;
    last += lines.split('\n').length;
    const text = lines.replace(/(\\\n|\s)+/g, ' ').trim();
    return text === '' ? [] : { first, last, text };
  });
}

/** Lists the physical lines of the selected logical lines, without comments. Line numbers are 1-based. */
export function listCommandLines(
  script: string,
  isSelected: (command: string, isIndented: boolean) => boolean,
): readonly { readonly line: number; readonly text: string }[] {
  const lines = stripComments(script).split('\n');
  return listLogicalLines(script)
    .filter(({ first, text }) => isSelected(normalizeCommand(text), /^\s/.test(lines[first - 1] ?? '')))
    .flatMap(({ first, last }) => lines.slice(first - 1, last).map((text, n) => ({ line: first + n, text })));
}

/** Whether a normalised pcs or crm command, or a line of crm syntax, is about cluster properties. */
export const isPropertyCommand = (command: string): boolean => /^(crm |pcs )?(configure )?property /.test(command);

/** Strips sudo, the program's directory and, for pcs and crm, the options, so that subcommands can be matched. */
export function normalizeCommand(command: string): string {
  const bare = command.trim().replace(/^(sudo (-\w+ )*)?(\/\S*\/)?/, '');
  return /^(pcs|crm) /.test(bare) ? bare.replace(/ -f \S+| -(?!h\b|-help|-version)\S+/g, '') : bare;
}

/** Commands that only print something. Anything that is not listed is assumed to make a change. */
const queries = [
  /pcs (status|quorum (device )?status|qdevice status|cluster verify|stonith (history|sbd status))/,
  /pcs (config|resource|resource (op )?defaults|stonith( level)?|constraint( (co)?location| order)?|property)$/,
  /pcs \w+( (op )?defaults| level| location| colocation| order| ticket| failcount)? (show|config|status|list)/,
  /pcs \w+ (describe|agents|providers|standards|relations|ref)/,
  /crm (status|verify|ra|help|configure (show|verify|get.property)|\w+ (status|show|list|locate))/,
  /\S+( .*)? (--help|--version)$/,
  /cibadmin( .*)? (-Q\w*|--query)/,
  /crm_attribute( .*)? (-G|--query)/,
  /crm_resource( .*)? (-[LlWqgaA]|--(list\S*|locate|query-xml|get-parameter|constraints|why))/,
  /crm_mon|crm_verify|crmadmin|crm_node (-[lnipq]|--list|--name)|stonith_admin (-[LlIH]|--list\S*|--history)/,
  /corosync-(cmapctl|cfgtool|quorumtool)|systemctl( -\S+)* (status|is-\w+|show|list-\S+)|service \S+ status/,
  /ip( -\S+)* \w+( show| list| s|$)|drbdadm status|journalctl|ps|ss|netstat|ping|df|ls|cat/,
  /e?grep|head|tail|less|more|sort|cut|wc|awk/,
].map(({ source }) => new RegExp(`^(${source})( |$)`));

/** Whether a simple command is read-only. Such a command may fail just because the script cannot reach a daemon. */
export const isQuery = (command: string): boolean => queries.some((query) => query.test(normalizeCommand(command)));

/** Whether a line is a pipeline of queries whose output is only displayed, so that its failure affects nothing. */
function isQueryLine({ text }: LogicalLine): boolean {
  const bare = text.replace(/'[^']*'|"[^"`(]*"/g, 'quoted').replace(/[\d&]?> ?(&\d|\/dev\/null)/g, '');
  return !/[;&<>`(]/.test(bare) && bare.split('|').every(isQuery);
}

/** How run-on-cib-copy.sh runs a resource file. */
export interface ScriptLaunch {
  /** The command to which the file's path is appended. Empty if the file is executed directly. */
  readonly interpreter: readonly string[];
  readonly text: string;
  /** The lines whose failure is ignored. */
  readonly queryLines: readonly number[];
}

/** Makes bash behave like dash, which cannot report line numbers. */
const dashOptions = ['-O', 'xpg_echo', '-O', 'inherit_errexit', '-O', 'expand_aliases'];

/** Chooses the interpreter for a resource file that is not XML. */
export function prepareScriptLaunch(text: string): ScriptLaunch {
  const format = detectResourceFileFormat(text);
  if (format === 'crm-show') return { interpreter: ['crm', 'configure', 'load', 'update'], text, queryLines: [] };
  if (format === 'crm-shell') return { interpreter: ['crm', '--file'], text, queryLines: [] };
  const shebang = format === 'sh' ? '#!/bin/sh -e' : text.replace(/\n[^]*/, '');
  const shell = basename(parseShebangInterpreter(shebang) ?? '');
  if (!/^(ba|da)?sh$/.test(shell)) return { interpreter: [], text, queryLines: [] };
  const lines = listLogicalLines(text);
  return {
    interpreter: shell === 'bash' ? [] : ['bash', ...dashOptions, ...(/(?<=sh +)-\w+/.exec(shebang) ?? [])],
    // A script exits with the status of its last command.
    text: lines.slice(-1).some(isQueryLine) ? `${text}\n\ntrue\n` : text,
    queryLines: lines
      .filter(isQueryLine)
      .flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, n) => first + n)),
  };
}

/**
 * Rejects a pcs or crm command with an unquoted no-break space, as pasted from a web page. It would join two arguments
 * into one value.
 * @throws InvalidInputError
 */
export function assertNoJoinedArguments(script: string, file: string, isCrmSyntax: boolean): void {
  const lines = listCommandLines(script, (command) => isCrmSyntax || /^(pcs|crm) /.test(command));
  const diagnostics = lines.flatMap(({ line, text }) => {
    const index = text.replace(/'[^']*'|"[^"]*"/g, (quoted) => ' '.repeat(quoted.length)).search(/[\u00A0\u202F]/);
    const hint = 'replace it with an ordinary space, or put the value in quotes';
    return index < 0 ? [] : { place: { file, line, column: index + 1 }, message: 'found a no-break space', hint };
  });
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
}
