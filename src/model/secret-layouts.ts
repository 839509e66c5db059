import { isSecretName, isSecretSetting, secretMentionPattern } from './secret-names.ts';

/*
 * Finds secrets in free text by what surrounds them. The same layouts serve to learn the secrets in the user's files
 * (secrets.ts) and to redact those that lab has not seen before (redact.ts). Each takes linear time.
 */

/** The text shown in place of a secret. */
export const secretPlaceholder = '(secret)';

/** A secret in a text. The offsets exclude any quotes around it. */
export interface FoundSecret {
  readonly start: number;
  readonly end: number;
  /** The setting that holds it, or an empty string. */
  readonly name: string;
  /** The quote around it, or an empty string. */
  readonly quote: string;
}

/** One way to write a secret. */
interface Layout {
  /** Matches the text before the secret. If it has a group `name`, that must be the name of a secret. */
  readonly before: RegExp;
  /** Matches the secret unless it is quoted. The default is `word`. */
  readonly value?: RegExp;
}

/** A quoted value, which may be escaped for another level of quoting. A truncated one ends with its line. */
const quoted = /(?<quote>\\*["']|&quot;)(?![\s>]|\/>)(?<text>(?:'\\''|''|\\.|.)*?)(?:\k<quote>(?!'|\\'')|$)/dmy;

/** A separator belongs to a word unless a space or another setting follows: `a;b`, but not `a;user=b`. */
const word = /(?![=[{|<>])(?:\\.|[^\s"'\\&;,|<>)}]|[&;,|<>)}](?![\w-]{0,50}=|[\s"'&|/)}]|$))+/y;
/** A word, unless it starts a sentence, as in `bad password: try again`. */
const wordOutsideProse = new RegExp(String.raw`(?![(A-Za-z][a-z]*(?:[,;:]? +[^\s#]|[.,;:]$))${word.source}`, 'my');
/** The rest of a line, unless that opens a YAML block or collection, or is code such as `getenv("A")`. */
const restOfLine = /(?![=[{]|[|>][-+]?$|[\w.]{1,50}[([]["']|\w{1,50}\.[\w.]{1,50}\()\S(?:(?! #).)*(?<!\s)/my;

const name = String.raw`(?<![\w.-])(?<name>[\w.-]{1,100})`;
/** The start of a line, which may be indented, a list item or part of a diff. */
const lineStart = String.raw`^[-+ \t]{0,80}`;
const compile = (source: string) => new RegExp(source, 'gm');

/** Each of these fits on one line, and has a name. */
const settingLayouts: readonly Layout[] = [
  // Shell variables, options, XML attributes, query strings and connection strings.
  { before: compile(String.raw`${name}=(?: (?=["']))?`) },
  // INI files and source code, but not a shell's comparison.
  { before: compile(String.raw`(?<!"\$)${name}["']?[ \t]{1,40}=>?[ \t]{0,40}`), value: restOfLine },
  // YAML. The exceptions start the messages of passwd(1), its relatives and test runners.
  { before: compile(String.raw`${lineStart}(?!\w*passwd:|PASS:)${name}: +`), value: restOfLine },
  { before: compile(String.raw`[{,] ?${name}: +`), value: /(?![[{])[^,}\n]*[^\s,}]/y },
  // JSON, HTTP headers and log messages.
  { before: compile(String.raw`(?<!/)(?!PASS:|\w*passwd:\S)${name}\\{0,4}["']?: ?`), value: wordOutsideProse },
  { before: compile(String.raw`(?<![\w-])--?(?!no-|ask-)(?<name>\w[\w-]{1,100}) +(?!-)`) },
  // Directives without a separator, as in slapd.conf and named.conf.
  { before: compile(String.raw`${lineStart}(?=[a-z])${name}[ \t]+(?![a-z]+\W?$)(?=\S+$|"[^"\n]*";?$)`) },
  { before: compile(String.raw`<${name}>`), value: /[^<\n]+(?=<\/)/y },
];

/** Matches a program's arguments up to one of its options. */
const optionOf = (programs: string, option: string) =>
  compile(String.raw`\b(?:${programs}) (?:(?:[^\n|;\\]|\\[^]){0,300}? )??${option}`);

/** Short options such as `-p` mean a password only to certain programs. */
const programLayouts: readonly Layout[] = [
  // fence_xvm and fence_virt use -p for a port.
  { before: optionOf(String.raw`fence_(?!xvm|virt|kdump)\w+`, '-p ') },
  { before: optionOf('ipmitool|mosquitto_[ps]ub', '-P ?') },
  { before: optionOf('pcs (?:host|cluster) auth|user(?:add|mod)|mongo(?:sh)?|(?:docker|podman) login', '-p ') },
  { before: /\bsshpass -p ?/g },
  { before: optionOf(String.raw`(?:mysql|mariadb)(?:-?admin|-?dump)?|mariabackup`, '-p') },
  { before: optionOf('(?:redis|valkey)-cli', '-a ') },
  { before: optionOf('ldap(?:add|modify|search|delete|passwd|whoami)', '-w ?') },
  { before: optionOf('curl|etcdctl', String.raw`(?:-u ?|--user[ =])["']?[^\s:]{0,100}:`) },
  { before: /\b(?:rabbitmqctl (?:add_user|change_password)|htpasswd -\w*b\w* \S{1,200}) \S{1,100} /g },
  { before: /\b(?:auth_pass|requirepass|masterauth|shared-secret|insecure-password|auth-pass \S{1,100})[ \t]+/g },
  { before: /\bstats auth [^\s:]{1,100}:/g },
  // chpasswd(8) reads USER:PASSWORD, and passwd(1) may read a password, from a pipe or a here-document.
  {
    before: /\b(?:echo|printf) (?=[^\n|]{1,300}\| ?(?:sudo )?chpasswd\b)[^\n|:]*:/g,
    value: /[^\n|]+?(?=(?:\\n)?["']? ?\|)/y,
  },
  { before: /\bchpasswd\b[^\n<|;]{0,20}<<(?:< ?["']?|.{1,20}\n\s{0,80})[\w-]{1,32}:/g },
  { before: /\b(?:echo|printf) (?=[^\n|]{1,300}\| ?(?:sudo )?passwd\b)(?:-[en]+ |["']%s\S* )?/g },
  // A line of PostgreSQL's .pgpass: HOST:PORT:DATABASE:USER:PASSWORD.
  { before: /(?<![^\s"'+-])[\w.*/]{1,100}:(?:\d{4,5}|\*):[a-z_*][\w-]*:[a-z_*][\w-]*:/gi },
];

const protocolLayouts: readonly Layout[] = [
  // An image reference may have a tag and a digest.
  { before: /:\/\/[^\s/:@]*:/g, value: /[^\s/]+(?=@(?!sha\d+:))/y },
  // A token in place of a user name, and a signed URL.
  { before: /\bhttps?:\/\//g, value: /[\w-]{20,}(?=@)/y },
  { before: /[?&](?:sig|key|(?:X-\w+-)?Signature)=/gi },
  { before: /\bAuthorization: (?:Bearer|Basic|Token) /gi },
  { before: /\b(?:PASSWORD(?: | ?\()|IDENTIFIED (?:WITH \w+ )?BY )(?=\\?')/gi },
  { before: /-----BEGIN [A-Z ]{0,30}PRIVATE KEY-----\s*/g, value: /(?:(?![-+ ]?-----)[^])*(?<!\s)/y },
];

function matchAt(pattern: RegExp, text: string, offset: number): RegExpExecArray | null {
  pattern.lastIndex = offset;
  return pattern.exec(text);
}

function readValue(text: string, offset: number, unquoted: RegExp): Omit<FoundSecret, 'name'> {
  const match = matchAt(quoted, text, offset);
  const [start, end] = match?.indices?.groups?.text ?? [];
  if (start !== undefined && end !== undefined) return { start, end, quote: match?.groups?.quote ?? '' };
  return { start: offset, end: offset + (matchAt(unquoted, text, offset)?.[0].length ?? 0), quote: '' };
}

function* findInLayout(text: string, { before, value = word }: Layout): Generator<FoundSecret> {
  let offset = 0;
  for (let match; (match = matchAt(before, text, offset));) {
    offset = match.index + match[0].length;
    const name = match.groups?.name;
    if (name !== undefined && !isSecretName(name)) continue;
    const found = readValue(text, offset, value);
    const secret = text.slice(found.start, found.end);
    offset = found.end;
    if (secret === '' || secret.startsWith(secretPlaceholder.slice(0, -1))) continue;
    // Within single quotes, `$` is not a reference to a variable.
    if (isSecretSetting(name ?? 'password', found.quote === "'" ? secret.replace(/^\$/, '_') : secret))
      yield { ...found, name: name ?? '' };
  }
}

/** Matches a CIB `nvpair` tag. Attribute values may contain `>`. */
export const nvpairPattern = /<nvpair\b(?:"[^"<]*"|'[^'<]*'|[^<>"'])*/g;

const findAttribute = (tag: string, name: string) =>
  [...tag.matchAll(/\s([\w-]+)\s*=\s*(["'])(.*?)\2/dgs)].find((match) => match[1] === name);

/** Returns an attribute of an XML tag, without unescaping it. */
export const getRawAttribute = (tag: string, name: string): string => findAttribute(tag, name)?.[3] ?? '';

function* findInNvpairs(text: string): Generator<FoundSecret> {
  for (const { 0: tag, index } of text.matchAll(nvpairPattern)) {
    const name = getRawAttribute(tag, 'name');
    const [start = 0, end = 0] = findAttribute(tag, 'value')?.indices?.[3] ?? [];
    if (isSecretName(name) && end > start) yield { start: index + start, end: index + end, name, quote: '' };
  }
}

const mentioningLinePattern = new RegExp(`^.*?(?:${secretMentionPattern.source}).*`, 'gim');

/** Searches only the lines that mention a secret, because the layouts would try every word of a log. */
function* findInSettings(text: string): Generator<FoundSecret> {
  for (const { 0: line, index } of text.matchAll(mentioningLinePattern))
    for (const found of settingLayouts.flatMap((layout) => [...findInLayout(line, layout)]))
      yield { ...found, start: index + found.start, end: index + found.end };
}

/** Finds the secrets in a text. They may overlap, and are in no particular order. */
export const findSecrets = (text: string): readonly FoundSecret[] => [
  ...findInSettings(text),
  ...[...programLayouts, ...protocolLayouts].flatMap((layout) => [...findInLayout(text, layout)]),
  ...findInNvpairs(text),
];
