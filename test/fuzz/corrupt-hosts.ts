import * as fc from 'fast-check';
import { NotReadyError, UnreachableError } from '../../src/model/errors.ts';
import type { Argv, FileReader, Host, HostPool, CommandResult, FileStat } from '../../src/model/host.ts';
import { mutatedText, mutatedBytes } from './mutations.ts';

/** Host responses, keyed by request. */
export type RecordedResponses = Map<string, Promise<unknown>>;

/** Corrupts the response to a request. Whatever it returns or throws replaces the real response. */
export type Corrupter = (request: string, response: unknown) => unknown;

type Interceptor = <T>(request: string, real: () => Promise<T>) => Promise<T>;

/** Wraps a host so that its reads go through `intercept`. Commands and writes still reach the real host. */
function interceptHost(host: Host, intercept: Interceptor): Host {
  const interceptFiles = (files: FileReader, prefix: string): FileReader => ({
    readFile: (path) => intercept(`${prefix}file ${path}`, () => files.readFile(path)),
    stat: (path) => intercept(`${prefix}stat ${path}`, () => files.stat(path)),
    digest: (path) => intercept(`${prefix}digest ${path}`, () => files.digest(path)),
    list: (path) => intercept(`${prefix}list ${path}`, () => files.list(path)),
  });
  return {
    ...interceptFiles(host, `${host.name}: `),
    name: host.name,
    read: (argv) => intercept(`${host.name}: read ${argv.join(' ')}`, () => host.read(argv)),
    disk: (image) => interceptFiles(host.disk(image), `${host.name}: ${image} `),
    // The output of a test step's commands is parsed too.
    run: (argv, options) => intercept(`${host.name}: run ${argv.join(' ')}`, () => host.run(argv, options)),
    writeFile: (...args) => host.writeFile(...args),
  };
}

function interceptHosts(real: HostPool, intercept: Interceptor): HostPool {
  return {
    host: (name) => interceptHost(real.host(name), intercept),
    forget: (name) => real.forget(name),
    lock: (...args) => real.lock(...args),
    lockHolder: (name, path) => real.lockHolder(name, path),
    kill: () => real.kill(),
    argv: (...args: [string, Argv, boolean]) => real.argv(...args),
    close: () => real.close(),
  };
}

/** Wraps hosts so that each read runs once and its response is then replayed, corrupted. */
export function createReplayHosts(
  real: HostPool,
  responses: RecordedResponses,
  corrupt: Corrupter = (_, response) => response,
): HostPool {
  return interceptHosts(real, async <T>(request: string, send: () => Promise<T>) => {
    const recorded = responses.get(request) ?? send();
    responses.set(request, recorded);
    return corrupt(request, await recorded) as T;
  });
}

/** Wraps hosts so that their live responses are corrupted. */
export function createCorruptingHosts(real: HostPool, corrupt: Corrupter): HostPool {
  return interceptHosts(
    real,
    async <T>(request: string, send: () => Promise<T>) => corrupt(request, await send()) as T,
  );
}

const isCommandResult = (response: unknown): response is CommandResult =>
  typeof response === 'object' && response !== null && 'argv' in response;
const isStat = (response: unknown): response is FileStat =>
  typeof response === 'object' && response !== null && 'kind' in response;

/** How to corrupt one response. It is plain data, so a failing case can be printed and shrunk. */
const anyCorruption = fc.record({
  text: mutatedText('', 'error: failed to connect', 'x\ny z\n', '<a/>', '1 2 3'),
  /** The position and length of the span that `text` replaces. */
  position: fc.nat(9999),
  span: fc.oneof(fc.nat(20), fc.constant(1e9)),
  bytes: mutatedBytes('a\n'),
  code: fc.constantFrom(0, 0, 0, 1, 2, 44, 124, 127, 255),
  number: fc.constantFrom(0, 1, 2 ** 53, 2 ** 40, 0o777, 0o4755),
  strategy: fc.constantFrom('text', 'text', 'text', 'text', 'code', 'none', 'empty', 'unreachable', 'not ready'),
});

/** Selects some requests and a corruption for each. The others are unaffected. */
export const anyCorruptions: fc.Arbitrary<readonly { readonly index: number; readonly corruption: Corruption }[]> =
  fc.array(fc.record({ index: fc.nat(), corruption: anyCorruption }), { minLength: 1, maxLength: 3 });

export type Corruption = typeof anyCorruption extends fc.Arbitrary<infer T> ? T : never;

function splice(text: string, { position, span, text: replacement }: Corruption): string {
  const start = span === 1e9 ? 0 : Math.floor((position / 10_000) * (text.length + 1));
  return text.slice(0, start) + replacement + text.slice(start + span);
}

function corruptResponse(request: string, response: unknown, corruption: Corruption): unknown {
  const { strategy, code, number, bytes, text } = corruption;
  if (strategy === 'unreachable') throw new UnreachableError('a host', text);
  if (strategy === 'not ready') throw new NotReadyError('a host');
  if (isCommandResult(response)) {
    if (strategy === 'none') return { ...response, code: code || 1, stdout: '', stderr: text };
    if (strategy === 'empty') return { ...response, code, stdout: '', stderr: '' };
    if (strategy === 'code') return { ...response, code };
    return { ...response, stdout: splice(response.stdout, corruption), stderr: splice(response.stderr, corruption) };
  }
  if (strategy === 'none') return undefined;
  if (response === undefined && !/: (\S+ )?file /.test(request)) {
    if (/: (\S+ )?stat /.test(request))
      return { kind: 'file', size: number, allocated: number, mode: 0o600, modified: number };
    return /: (\S+ )?digest /.test(request) ? 'a'.repeat(64) : [];
  }
  if (isStat(response)) {
    const keys = ['size', 'allocated', 'mode', 'uid', 'modified'] as const;
    const kinds = ['file', 'directory', 'block', 'other'] as const;
    return {
      ...response,
      [keys[corruption.position % keys.length] ?? 'size']: number,
      kind: kinds[corruption.span % 4],
    };
  }
  if (response instanceof Uint8Array || response === undefined) {
    if (strategy === 'empty' || response === undefined) return strategy === 'empty' ? new Uint8Array() : bytes;
    return strategy === 'code'
      ? bytes
      : Buffer.from(splice(Buffer.from(response).toString('latin1'), corruption), 'latin1');
  }
  if (Array.isArray(response))
    return strategy === 'empty' ? [] : [...(response as unknown[]), ...text.split('\n').filter(Boolean)];
  return typeof response === 'string' ? splice(response, corruption) : response;
}

/**
 * Returns a function that corrupts the responses to the selected requests.
 * @param requests - all known requests
 */
export function createCorrupter(
  requests: readonly string[],
  corruptions: readonly { index: number; corruption: Corruption }[],
): Corrupter {
  const corruptionsByRequest = new Map(
    corruptions.map(({ index, corruption }) => [requests[index % requests.length] ?? '', corruption]),
  );
  return (request, response) => {
    const found = corruptionsByRequest.get(request);
    return found ? corruptResponse(request, response, found) : response;
  };
}
