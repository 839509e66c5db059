import { createHash } from 'node:crypto';

/*
 * lab marks each text file that it writes with a comment. This mark names the lab and contains a seal: a digest of the
 * rest of the file. If the seal does not match, somebody edited the file.
 *
 * On a host, the mark also contains a digest of the file's path. A copy of the file has another path,
 * so the copy is not lab's. The path itself cannot be in the mark, because it may contain `--`.
 */

/**
 * Matches a mark. The groups are the first words, the name of the lab, the seal, the digest of the path, and the
 * punctuation. The name may contain spaces, because markWords writes `--` as `- -`: comments in XML must not contain
 * `--`. The length of the name is limited, because otherwise a guest could write a text that takes hours to match.
 */
const markPattern = new RegExp(
  /(Written by lab for|This guest belongs to the lab) ([\w -]{1,200}?)/.source +
    /(?: \(seal ([0-9a-f]{16})(?:, path ([0-9a-f]{8}))?\))?([;.:])/.source,
);

/** The mark without its seal. `withSeal` adds the seal. */
export function markWords(lab: string): string {
  return `Written by lab for ${lab.replace(/-(?=-)/g, '- ')}; lab up writes it again, lab destroy removes it.`;
}

/** The mark as the first line of a file with `#` comments. */
export const markLine = (lab: string): string => `# ${markWords(lab)}`;

/** A script with the mark as its second line, because `#!` must come first. */
export const markedScript = (lab: string, script: string): string => script.replace('\n', `\n${markLine(lab)}\n`);

export const withoutSeal = (text: string): string => text.replace(markPattern, '$1 $2$5');

/**
 * The lines that people added below those of lab. Undefined if somebody edited lab's own lines, or if there is no seal.
 */
export function addedBelow(text: string): string | undefined {
  const seal = markPattern.exec(text)?.[3];
  if (seal === undefined) return undefined;
  const hash = createHash('sha256');
  const lines = withoutSeal(text).split(/(?<=\n)/);
  // The seal is the digest of lab's own lines. So they end at the line after which the digest is the same.
  for (const [n, line] of lines.entries())
    if (hash.update(line).copy().digest('hex').startsWith(seal)) return lines.slice(n + 1).join('');
  return undefined;
}

const digestOf = (text: string, digits: number) => createHash('sha256').update(text).digest('hex').slice(0, digits);
const sealOf = (text: string) => digestOf(withoutSeal(text), 16);

/**
 * Adds the seal to the mark in a text. A text without a mark stays unchanged.
 * @param path the path of the file on a host.
 *   Files in guests need none, because lab never searches a guest for its marks
 */
export function withSeal(text: string, path?: string): string {
  const place = path === undefined ? '' : `, path ${digestOf(path, 8)}`;
  return text.replace(markPattern, `$1 $2 (seal ${sealOf(text)}${place})$5`);
}

/**
 * Reads the mark in a text. `intact` means that nobody edited the text. It is false without a seal.
 * @param path the path of the file on a host
 * @returns undefined if lab did not write the text, or wrote it for another path
 */
export function readMark(text: string, path?: string) {
  const [, , lab, seal, place] = markPattern.exec(text) ?? [];
  const isCopy = path !== undefined && seal !== undefined && place !== digestOf(path, 8);
  if (lab === undefined || isCopy) return undefined;
  return { lab: lab.replaceAll(' ', ''), intact: seal === sealOf(text) };
}
