import { FileReadError, UnreachableError } from '../model/errors.ts';
import type { FileStat } from '../model/host.ts';
import { assertWithinReadLimit, maxReadBytes, createFileStat } from '../util/files.ts';
import { formatImageFileRemoval } from '../util/image-file-removal.ts';
import { quoteShellWord } from '../model/quote.ts';

/** A scriptlet's output and exit code. */
export interface ScriptletResult {
  readonly code: number;
  readonly stdout: Buffer;
  readonly stderr: string;
}

/** A short read-only script and the parser for its output. It must work with POSIX sh and 2007-era coreutils. */
export interface Scriptlet<T> {
  readonly text: string;
  /** Set if one invocation of `program` can serve several scriptlets. Each output line must end with its path. */
  readonly joint?: { readonly program: string; readonly path: string };
  /**
   * Parses the scriptlet's result.
   * @throws FileReadError if the host denies access to the file
   * @throws UnreachableError if the output is incomplete, in which case a retry may help
   */
  readonly read: (response: ScriptletResult, host: string) => T;
}

/** Parses a program's output. Returns undefined if the format is unexpected. */
type Parser<T> = (stdout: Buffer) => T | undefined;

/** Whether stderr reports a missing file. dash prints just `No such file`, and BusyBox sh `no such file`. */
const isMissing = (stderr: string) => /no such file|Not a directory/i.test(stderr);

/** Extracts the reason from an error message: `cat: /etc/shadow: Permission denied` → `Permission denied`. */
const parseReason = (stderr: string) => stderr.trim().split(': ').at(-1) ?? '';

/**
 * Parses a scriptlet's output.
 * @param path - identifies the file in error messages
 * @throws FileReadError if the output is too long
 * @throws UnreachableError if the program was killed or its output has an unexpected format
 */
function parseOrThrow<T>(
  parse: Parser<T>,
  response: ScriptletResult,
  host: string,
  path: string,
  removeCommand?: string,
): T {
  assertWithinReadLimit(response.stdout, host, path, removeCommand);
  const result = response.code === 0 ? parse(response.stdout) : undefined;
  if (result !== undefined) return result;
  throw new UnreachableError(
    host,
    `incomplete response while reading ${path}: ${response.stderr.trim() || `exit code ${response.code}`}`,
  );
}

/**
 * Returns shell code that exits if `path` is missing. The failed redirect reports why without spawning a process.
 */
const failIfMissingScript = (path: string) => `[ -e ${quoteShellWord(path)} ] || exec < ${quoteShellWord(path)}`;

/** Creates a scriptlet that runs a program on a path. It yields undefined if the path does not exist. */
function pathScriptlet<T>(program: string, path: string, parse: Parser<T>): Scriptlet<T | undefined> {
  return {
    text: `${failIfMissingScript(path)}; ${program} ${quoteShellWord(path)}`,
    read(response, host) {
      const { code, stderr } = response;
      if (code !== 0 && isMissing(stderr)) return undefined;
      // Exit codes above 125 mean that the program failed to start or was killed. `parseOrThrow` reports those.
      if (code > 0 && code <= 125 && stderr !== '') throw new FileReadError(host, path, parseReason(stderr));
      return parseOrThrow(parse, response, host, path);
    },
  };
}

/**
 * Like `pathScriptlet`, for a program that accepts several paths. Only simple paths are combined, since a name
 * containing a space would make the output ambiguous.
 */
const combinableScriptlet = <T>(program: string, path: string, parse: Parser<T>): Scriptlet<T | undefined> => ({
  ...pathScriptlet(program, path, parse),
  joint: /^\/[\w./@-]*$/.test(path) ? { program, path } : undefined,
});

/** Splits the result of one invocation for several paths. Each error line names its path first. */
export function splitResultByPath({ stdout, stderr }: ScriptletResult): ReadonlyMap<string, ScriptletResult> {
  const results = new Map<string, ScriptletResult>();
  for (const [line, path = ''] of stderr.matchAll(/^\S+: [^/\n]*(\/[\w./@-]*).*\n/gm))
    results.set(path, { code: 1, stdout: Buffer.alloc(0), stderr: line });
  for (const [line, path = ''] of String(stdout).matchAll(/^.* (\S+)\n/gm))
    results.set(path, { code: 0, stdout: Buffer.from(line), stderr: '' });
  return results;
}

const parseBytes: Parser<Uint8Array> = (stdout) => stdout;
const parseDigest: Parser<string> = (stdout) => /^[0-9a-f]{64}(?=\s)/.exec(stdout.toString())?.[0];

export const fileContentScriptlet = (path: string) => pathScriptlet(`head -c ${maxReadBytes}`, path, parseBytes);
export const fileDigestScriptlet = (path: string) => combinableScriptlet('sha256sum', path, parseDigest);
export const directoryListingScriptlet = (path: string) =>
  pathScriptlet<readonly string[]>('ls -1A', path, (stdout) => stdout.toString().split('\n').filter(Boolean).sort());
export const statScriptlet = (path: string) => combinableScriptlet("stat -L -c '%f %s %.3Y %b  %n'", path, parseStat);

function parseStat(stdout: Buffer): FileStat | undefined {
  const [, mode, size, modified, blocks] = /^([\da-f]+) (\d+) ([\d.]+) (\d+) {2}.+\n$/s.exec(stdout.toString()) ?? [];
  return mode ? createFileStat(Number.parseInt(mode, 16), Number(size), Number(modified), Number(blocks)) : undefined;
}

/** A scriptlet's exit code if the image is missing or unreadable. stat(1)'s stderr distinguishes the two. */
const noImageExitCode = 44;

/** Printed if debugfs is killed by a signal. A pipeline's exit code reflects only its last command. */
const killedMarker = 'debugfs was killed';

/**
 * Creates a scriptlet that reads a file in an unmounted ext image with debugfs(8), which exits with 0 even if it
 * rejects the request or cannot open the image. `then` is appended to the output pipeline.
 */
function debugfsScriptlet<T>(
  image: string,
  path: string,
  { request, then = '', parse }: { request: 'cat' | 'stat' | 'ls -l'; then?: string; parse: Parser<T> },
): Scriptlet<T | undefined> {
  // Only debugfs understands the `?offset=BYTES` suffix on some image paths (`HostReader.disk`).
  const file = quoteShellWord(image.replace(/\?offset=\d+$/, ''));
  // After a power loss, the bitmaps are inconsistent until the next mount. -c makes debugfs skip them.
  const debugfs = `debugfs -c -R ${quoteShellWord(`${request} "${path}"`)} ${quoteShellWord(image)}`;
  // If the output is too long, head(1) exits first and debugfs dies of SIGPIPE (141), which is not a failure.
  const limited = `{ ${debugfs} || [ $? = 141 ] || echo ${killedMarker} >&2; } | head -c ${maxReadBytes}`;
  return {
    text: `[ -e ${file} ] || { stat ${file}; exit ${noImageExitCode}; }; ${limited}${then}`,
    read(response, host) {
      const { code, stderr } = response;
      if (code === noImageExitCode && !isMissing(stderr)) throw new FileReadError(host, image, parseReason(stderr));
      // The image, its filesystem or the requested file does not exist.
      if (
        code === noImageExitCode ||
        /Bad magic number|short read|not found by|not a directory|many symbolic/.test(stderr)
      )
        return undefined;
      const [, why] = /(?:^|: )([^:\n]+) while (?:trying to open|opening filesystem)/m.exec(stderr) ?? [];
      if (why !== undefined) throw new FileReadError(host, image, why);
      const [rejection] = /Usage: .*|.*Command not found.*/.exec(stderr) ?? [];
      if (rejection !== undefined) throw new FileReadError(host, image, `debugfs rejected the request: ${rejection}`);
      const isComplete = !stderr.includes(killedMarker) && !/ while (opening|reading|writing) /.test(stderr);
      const removeCommand = formatImageFileRemoval(image, path);
      return parseOrThrow(isComplete ? parse : () => undefined, response, host, `${path} in ${image}`, removeCommand);
    },
  };
}

export const imageFileContentScriptlet = (image: string, path: string) =>
  debugfsScriptlet(image, path, { request: 'cat', parse: parseBytes });

/**
 * Creates a scriptlet that hashes a file in an image. Hashing happens on the host because the file may be secret.
 * Only the first `maxReadBytes` bytes are covered, which is enough for the keys and short config files that lab
 * compares.
 */
export const imageFileDigestScriptlet = (image: string, path: string) =>
  debugfsScriptlet(image, path, { request: 'cat', then: ' | sha256sum', parse: parseDigest });

export const imageFileStatScriptlet = (image: string, path: string) =>
  debugfsScriptlet(image, path, { request: 'stat', parse: parseDebugfsStat });

/**
 * Parses debugfs `ls -l` output, including `.` and `..`. e2fsprogs 1.39 has no `ls -p`. Each line has the inode, which
 * is 0 for an unused entry, the mode, the type, the owner, the group, the size, the time and the name:
 * `    171  100644 (1)      0      0     220  2-Jan-2027 05:36 hosts`
 */
const parseDebugfsListing: Parser<readonly string[]> = (stdout) =>
  [...stdout.toString().matchAll(/^ *[1-9][^:\n]*:\d\d (.+)$/gm)].map(([, name = '']) => name).sort();

export const imageListingScriptlet = (image: string, path: string) =>
  debugfsScriptlet(image, path, { request: 'ls -l', parse: parseDebugfsListing });

function parseInodeType(type: string): FileStat['kind'] {
  if (type === 'regular') return 'file';
  return type === 'directory' || type === 'block' ? type : 'other';
}

/**
 * Parses debugfs `stat` output, in which Blockcount is in 512-byte blocks:
 * `Inode: 171 Type: regular Mode: 0600 Flags: 0x80000` … `User: 0 Group: 0 Project: 0 Size: 4096` …
 * `Blockcount: 8` … `mtime: 0x5f3e1a2b:00000000 -- …`
 */
function parseDebugfsStat(stdout: Buffer): FileStat | undefined {
  const text = stdout.toString();
  const field = (pattern: RegExp) => pattern.exec(text)?.[1];
  const type = field(/Type:\s*(\w+)/);
  if (type === undefined) return undefined;
  return {
    kind: parseInodeType(type),
    size: Number(field(/Size:\s*(\d+)/) ?? 0),
    allocated: Number(field(/Blockcount:\s*(\d+)/) ?? 0) * 512,
    mode: Number.parseInt(field(/Mode:\s*(\d+)/) ?? '0', 8) & 0o7777,
    modified: Number.parseInt(field(/mtime:\s*0x([0-9a-f]+)/) ?? '0', 16),
  };
}
