import { InvalidInputError, invalidInput, getLocationAtOffset } from '../../../../model/errors.ts';
import { type Hint, advise, labUp, verbatim } from '../../../../model/hint.ts';

/** The format of a resource file. `program` starts with a shebang, and `sh` is anything else: see `assertIsScript`. */
export type ResourceFileFormat = 'xml' | 'crm-show' | 'crm-shell' | 'program' | 'sh';

/** Matches the keywords that start a line of `crm configure show` output (crm(8), "configure"). */
const crmElements = new RegExp(
  '^(node|primitive|group|clone|ms|master|bundle|rsc_template|location|coll?ocation|order|rsc_ticket|' +
    'property|rsc_defaults|op_defaults|fencing_topology|tag|alert|role|user|acl_target|acl_group|xml)\\s',
);

/** Replaces comments with spaces, preserving offsets. Prompt lines such as `[root@db1 ~]# pcs config` count too. */
const blankComments = (text: string) =>
  text.replace(/^([^\s@]+@\S+( \S+)?|[ \t]*)#.*/gm, (line) => ' '.repeat(line.length));

/** Detects a resource file's format from its first non-comment line. */
export function detectResourceFileFormat(text: string): ResourceFileFormat {
  if (text.startsWith('#!')) return 'program';
  const first = blankComments(text).trimStart();
  if (text.trimStart().startsWith('<')) return 'xml';
  if (/^configure\s/.test(first)) return 'crm-shell';
  return crmElements.test(first) ? 'crm-show' : 'sh';
}

/** Lists the packages that provide the programs a resource file calls. */
export function listResourceFilePackages(text: string): readonly string[] {
  const format = detectResourceFileFormat(text);
  if (format === 'xml') return [];
  if (format === 'crm-show' || format === 'crm-shell') return ['crmsh'];
  const calls = (program: string) => new RegExp(`(?<![\\w.-])${program}(?![\\w./-])`).test(blankComments(text));
  return [...(calls('pcs') ? ['pcs'] : []), ...(calls('crm') ? ['crmsh'] : [])];
}

/** Matches the first word of a shell command: a program, keyword, assignment, function or other shell syntax. */
const shellWord = /^(?:[a-z_][\w.+-]*(?:[ \t\n;&|<>]|$)|\w+(?:\+?=| ?\(\))|[\w.~"'-]*[/$]\S|[.:![{]\s|\[\[\s|\(|\\\w)/;

/** Matches a program that can edit the CIB, also in a variable's value or behind a wrapper such as sudo. */
const clusterTool = /(?<![\w.-])(?:pcs|crm|cibadmin|crm_[a-z]+|stonith_admin|attrd_updater)["'}]?(?![^\s;)`])/;

const commandStart = /(?:^|[;&|({]|\b(?:then|do|else|sudo) )[ \t]*/.source;
const interpreter = /(?:\.|source|exec|eval|env|xargs|make|(?:ba|da)?sh|python3?|perl|ruby)\s/.source;
const pathOrVariable = /["']?(?:\.{0,2}\/|~\/|\$)\S/.source;
/** Matches a command that runs code from another file, which may call such a program. */
const otherCode = new RegExp(`${commandStart}(?:${interpreter}|${pathOrVariable})`, 'm');

const exportHint = advise(
  'on a node in the original cluster, run: ',
  verbatim('pcs cluster cib > resources.xml'),
  '\n  then set cluster.resources to "resources.xml" in lab.yaml',
);

/**
 * Checks that a file of no other format is a shell script: it starts like a command, and calls something that could
 * define a resource. Anything else would be run as root, and might succeed and so remove all of the user's resources.
 * @param installed - the names of the files that `setup.files` copies into the guest
 * @throws InvalidInputError at the first line that is not understood
 */
export function assertIsScript(text: string, file: string, installed: readonly string[] = []): void {
  const code = blankComments(text);
  const start = code.search(/\S/);
  const refuse = (offset: number, message: string, hint: Hint) =>
    new InvalidInputError([{ place: getLocationAtOffset(text, offset, file), message, hint }]);
  // In a script, XML follows a here-document's operator or an opening quote.
  const xmlStart = code.search(/^[ \t]*<(\?xml|cib|configuration)\b/m);
  if (xmlStart >= 0 && !/<<|['"\\]$/.test(code.slice(0, xmlStart).trimEnd())) {
    const { line = 1 } = getLocationAtOffset(text, xmlStart, file);
    throw refuse(text.search(/\S/), `unexpected text before the XML on line ${line}`, 'remove that text');
  }
  // The reports of `pcs config`, `pcs status` and `crm status` start with a list item or a heading.
  const [heading] = /^(\* \S+|[A-Z][\w ]*:(?=\s))/.exec(code.slice(start)) ?? [];
  if (heading !== undefined)
    throw refuse(
      start,
      `this file looks like a pcs or crm report ("${heading}"), which cannot be imported; ` +
        'provide CIB XML, crm configuration syntax or a list of commands',
      exportHint,
    );
  const words = new Set(code.split(/[\s;&|()`'"/]+/));
  const callsProgram = clusterTool.test(code) || otherCode.test(code) || installed.some((name) => words.has(name));
  if (callsProgram && shellWord.test(code.slice(start))) return;
  throw refuse(
    start,
    'unknown format: expected CIB XML, crm configuration syntax, or a script of commands such as pcs and crm',
    'remove any shell prompts and other output; if the file is a script, add this first line: #!/bin/sh -e',
  );
}

/**
 * Rejects a script that consists of comments, because applying it would remove all of the user's resources.
 * @throws InvalidInputError if the text has no command other than `set`
 */
export function assertHasCommands(text: string, file: string): void {
  if (!/^[ \t]*(?!set [-+][\w -]+$)\S/m.test(blankComments(text)))
    throw invalidInput(
      file,
      'this file contains no commands',
      /# *(sudo +)?(pcs|crm) /.test(text)
        ? advise('remove the "#" or shell prompt before each command, then run: ', labUp)
        : advise('add pcs or crm commands, or empty the file to remove all of its resources, then run: ', labUp),
    );
}
