import { escapeControlCharacters } from '../util/text.ts';
import { redactSecrets } from '../model/redact.ts';

/** Whether a terminal understands escape sequences. */
const supportsEscapes = ({ isTTY }: NodeJS.WriteStream) => isTTY && !['', 'dumb'].includes(process.env.TERM ?? '');

export const supportsColour = (stream: NodeJS.WriteStream) => supportsEscapes(stream) && !process.env.NO_COLOR;

/** Whether lines can be updated in place. Serial consoles and some containers report 0 columns. */
export const canOverwriteLines = (stream: NodeJS.WriteStream) =>
  supportsEscapes(stream) && !process.env.CI && stream.columns > 0;

/** The sequences that hide and show the cursor. listr2 writes them to stderr whichever stream it is given. */
const cursorToggles = ['\x1b[?25l', '\x1b[?25h'];

/**
 * Patches a stream to strip escape sequences from every string, so that text from guests and hosts cannot move the
 * cursor and overwrite lab's output. Also redacts secrets.
 * Buffers pass through unchanged, which `lab ssh`, `lab rewrite`, `createColourStream` and `createRawStream` rely on.
 */
export function installEscapeFilter(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream) as (chunk: string | Uint8Array, ...more: unknown[]) => boolean;
  stream.write = (chunk: string | Uint8Array, ...more: unknown[]) =>
    write(
      typeof chunk === 'string' && !cursorToggles.includes(chunk)
        ? escapeControlCharacters(redactSecrets(chunk))
        : chunk,
      ...more,
    );
}

/** The styles that lab uses, with the SGR codes that turn them on. 22 and 39 turn them off. */
export const styleCodes = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, magenta: 35, cyan: 36, redBright: 91 };

/** Matches the sequences that `createStyler` emits. The capture group makes split() keep them at odd indexes. */
const colourPattern = new RegExp(String.raw`(\x1b\[(?:${Object.values(styleCodes).join('|')}|22|39)m)`);

/** Wraps a stream so that lab's colours pass through. All other escape sequences are still stripped. */
export function createColourStream(stream: NodeJS.WriteStream): NodeJS.WriteStream {
  if (!supportsColour(stream)) return stream;
  // Each part is also redacted on its own, or a colour code would count as the end of the secret before it.
  return bypassFilter(stream, (text) =>
    text
      .split(colourPattern)
      .map((part, n) => (n % 2 === 0 ? escapeControlCharacters(redactSecrets(part)) : part))
      .join(''),
  );
}

/**
 * Wraps a stream so that all escape sequences pass through. The caller must sanitise text from guests and hosts.
 */
export const createRawStream = (stream: NodeJS.WriteStream) => bypassFilter(stream, (text) => text);

/**
 * Wraps a stream to write strings as buffers, bypassing `installEscapeFilter`. Ignores listr2's attempts to replace
 * `write`.
 */
const bypassFilter = (stream: NodeJS.WriteStream, transform: (text: string) => string): NodeJS.WriteStream =>
  new Proxy(stream, {
    get(target, key) {
      if (key !== 'write') return Reflect.get(target, key) as unknown;
      return (chunk: string | Uint8Array, ...more: []) =>
        target.write(typeof chunk === 'string' ? Buffer.from(redactSecrets(transform(chunk))) : chunk, ...more);
    },
    set: (target, key, value) => key === 'write' || Reflect.set(target, key, value),
  });
