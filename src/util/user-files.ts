import { accessSync, closeSync, constants, openSync, readSync, type Stats, statSync } from 'node:fs';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { InvalidInputError, LabError, getErrorMessage, getLocationAtOffset, invalidInput } from '../model/errors.ts';

/* The one way to read a file that the user gives lab: check its size, then decode it without replacing anything. */

/** The size limit for each kind of file. docs/reference/scale.md lists them. */
export const sizeLimits = {
  'lab.yaml': [256, 'KiB'],
  'a domain file': [1, 'MiB'],
  'a resource file': [4, 'MiB'],
  'cluster.conf': [1, 'MiB'],
  // Such a file is streamed, but a mistaken path to a disk image would take many minutes just to hash.
  'a copied file': [64, 'GiB'],
} as const;

export type UserFileKind = keyof typeof sizeLimits;

/** Creates the error for a file that cannot be read. `reason` follows the file's name: `does not exist`. */
export type FileErrorFactory = (reason: string) => Error;

function getMaxBytes(kind: UserFileKind): number {
  const [count, unit] = sizeLimits[kind];
  return count * { KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3 }[unit];
}

/** Returns the reason, such as `is larger than 1 MiB, …`, if `bytes` exceeds the limit for this kind of file. */
export const describeExcessSize = (bytes: number, kind: UserFileKind): string | undefined =>
  bytes > getMaxBytes(kind) ? `is larger than ${sizeLimits[kind].join(' ')}, the limit for ${kind}` : undefined;

/** @throws the result of `createError` if `bytes` exceeds the limit for this kind of file */
export function assertWithinSizeLimit(bytes: number, kind: UserFileKind, createError: FileErrorFactory): void {
  const reason = describeExcessSize(bytes, kind);
  if (reason !== undefined) throw createError(reason);
}

/** Runs `read` and converts filesystem errors with `createError`. */
export function translateFsErrors<T>(createError: FileErrorFactory, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw translateFsError(createError, error);
  }
}

function translateFsError(createError: FileErrorFactory, error: unknown): Error {
  if (error instanceof LabError) return error;
  const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
  return createError(isMissing ? 'does not exist' : `cannot be read: ${getErrorMessage(error)}`);
}

/** Rejects anything but a readable regular file: reading a FIFO would block, and a device may be endless. */
export function statRegularFile(path: string, createError: FileErrorFactory): Stats {
  const stat = translateFsErrors(createError, () => statSync(path));
  if (!stat.isFile()) throw createError('is not a regular file');
  translateFsErrors(createError, () => accessSync(path, constants.R_OK));
  return stat;
}

/**
 * Reads a regular file without decoding it.
 * @throws the result of `createError` if the file is missing, unreadable or too large
 */
function readUserBytes(path: string, kind: UserFileKind, createError: FileErrorFactory): Buffer {
  assertWithinSizeLimit(statRegularFile(path, createError).size, kind, createError);
  // The read has its own bound, because a file can grow, and those in /proc report a size of 0.
  const bytes = translateFsErrors(createError, () => readAtMost(path, getMaxBytes(kind) + 1));
  assertWithinSizeLimit(bytes.length, kind, createError);
  return bytes;
}

/** Reads the start of a file. Throws any error from open(2) or read(2). */
export function readAtMost(path: string, maxBytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(maxBytes);
  const descriptor = openSync(path, 'r');
  try {
    let length = 0;
    for (let count; (count = readSync(descriptor, buffer, { offset: length })) > 0;) length += count;
    return Buffer.copyBytesFrom(buffer, 0, length);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Reads a regular file as text.
 * @param createError - reports a file that is missing, unreadable or too large
 * @throws InvalidInputError if the file is not text; see `decodeUserText`
 */
export function readUserText(
  path: string,
  kind: UserFileKind,
  createError: FileErrorFactory = (reason) => invalidInput(path, reason),
): string {
  return decodeUserText(readUserBytes(path, kind, createError), path, kind);
}

/**
 * Reads stdin, a pipe or a file as text, and stops as soon as it exceeds the limit.
 * @param file - the stream's name in messages
 * @throws InvalidInputError if the stream is unreadable, too large or not text
 */
export async function readUserStream(
  open: () => AsyncIterable<Uint8Array>,
  file: string,
  kind: UserFileKind,
): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of open()) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > getMaxBytes(kind)) break;
    }
  } catch (error) {
    throw translateFsError((reason) => invalidInput(file, reason), error);
  }
  return decodeUserText(Buffer.concat(chunks), file, kind);
}

/**
 * Decodes UTF-8, or the encoding that a byte order mark names. The mark is not part of the result.
 * Call this directly for a user's file that was read from a host.
 * @param file - the file's name in messages
 * @throws InvalidInputError if there are too many bytes, or at the line of the first that is invalid or NUL
 */
export function decodeUserText(bytes: Uint8Array, file: string, kind: UserFileKind): string {
  assertWithinSizeLimit(bytes.length, kind, (reason) => invalidInput(file, reason));
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    // The decoder's error has no position, but a lenient decoder marks the place.
    const marked = new TextDecoder(encoding).decode(bytes);
    assertNoNul(marked, file);
    throw createNotTextError(marked, marked.indexOf('\uFFFD'), file, `invalid ${encoding.toUpperCase()}`);
  }
  assertNoNul(text, file);
  return text;
}

function assertNoNul(text: string, file: string): void {
  const message = 'found a NUL byte: the file is binary, UTF-32, or UTF-16 without a byte order mark';
  if (text.includes('\0')) throw createNotTextError(text, text.indexOf('\0'), file, message);
}

const createNotTextError = (text: string, offset: number, file: string, message: string): InvalidInputError =>
  new InvalidInputError([{ place: getLocationAtOffset(text, offset, file), message, hint: 'save the file as UTF-8' }]);
