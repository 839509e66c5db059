import { setImmediate } from 'node:timers/promises';
import { quoteArgv } from '../../../model/quote.ts';
import { assertWithinReadLimit, createFileStat } from '../../../util/files.ts';
import { command } from '../../../model/change.ts';
import { FileReadError } from '../../../model/errors.ts';
import type { Argv, FileReader, HostReader, FileStat } from '../../../model/host.ts';
import { toInlineScript } from '../../../model/sh.ts';
import type { OfflineGuestDisk } from '../../../steps/guest-disk.ts';
import readFiles from './read-files.pl';
import writeFiles from './write-files.pl';

/*
 * A container's filesystem is an overlay: its `changes` directory on top of the shared root filesystem. lab mounts
 * the overlay in a private namespace, so it reads and writes exactly what the container would see.
 */

const perlInMountNamespaceArgv = (program: string, ...args: readonly string[]): Argv => [
  'unshare',
  '--mount',
  'perl',
  '-e',
  toInlineScript(program),
  ...args,
];

/**
 * Provides access to a stopped container's files.
 * @param home - the container's directory on the host
 * @param newRootfs - the root filesystem directory that a new container would use
 */
export function createContainerDisk(home: string, newRootfs: string): OfflineGuestDisk {
  const changes = `${home}/changes`;
  const work = `${home}/work-of-lab`;
  // In a dry run, a new container is not yet linked to its root filesystem (rootfs.ts).
  const resolveRootfs = async (host: HostReader) =>
    `${(await host.stat(`${home}/host`)) ? `${home}/host` : newRootfs}/root`;
  return {
    path: changes,
    files: (host) => createOverlayReader(host, resolveRootfs, changes),
    original: (host) => createOverlayReader(host, resolveRootfs, ''),
    removal: (_, path) => Promise.resolve(quoteArgv(['rm', changes + path])),
    async copy(host, staging, requests) {
      // Requests other than `rm` only occur with init scripts, and containers always use systemd.
      const pathsToRemove = requests.map((request) => request.replace(/^rm /, ''));
      const argv = perlInMountNamespaceArgv(
        writeFiles,
        await resolveRootfs(host),
        changes,
        work,
        staging,
        ...pathsToRemove,
      );
      return [
        command(argv, { why: `copy these files into ${changes}`, leavesNoProcess: true }),
        command(['rm', '-rf', work, staging]),
      ];
    },
  };
}

/** Reads files through read-files.pl. Concurrent reads are batched, because each invocation mounts the overlay. */
function createOverlayReader(
  host: HostReader,
  resolveRootfs: (host: HostReader) => Promise<string>,
  changes: string,
): FileReader {
  let rootfs: Promise<string> | undefined;
  let batch: { readonly requests: (readonly string[])[]; readonly answers: Promise<Map<number, string>> } | undefined;

  async function runBatch(requests: readonly (readonly string[])[]) {
    const [directory] = await Promise.all([(rootfs ??= resolveRootfs(host)), setImmediate()]);
    batch = undefined;
    const { code, stdout, stderr } = await host.read(
      perlInMountNamespaceArgv(readFiles, directory, changes, ...requests.flat()),
    );
    if (code !== 0) throw new FileReadError(host.name, changes || directory, stderr.trim() || `exit code ${code}`);
    return new Map([...stdout.matchAll(/^(\d+) (.*)$/gm)].map(([, index, response = '']) => [Number(index), response]));
  }

  /** @returns undefined if the file does not exist */
  async function query<T>(operation: string, path: string, parse: (response: string) => T): Promise<T | undefined> {
    const requests = batch?.requests ?? [];
    const index = requests.push([operation, path]) - 1;
    batch ??= { requests, answers: runBatch(requests) };
    const response = (await batch.answers).get(index);
    return response === undefined ? undefined : parse(response);
  }

  function decodeHex(path: string, hex: string): Uint8Array {
    const bytes = Buffer.from(hex, 'hex');
    assertWithinReadLimit(bytes, host.name, changes + path);
    return bytes;
  }

  return {
    readFile: (path) => query('bytes', path, (hex) => decodeHex(path, hex)),
    stat: (path) => query('stat', path, parseStatLine),
    digest: (path) => query('digest', path, (line) => line.slice(0, 64)),
    list: (path) => query('names', path, (hex) => Buffer.from(hex, 'hex').toString().split('/').filter(Boolean).sort()),
  };
}

/** Parses the decimal st_mode, st_size, st_mtime and st_blocks fields from lstat(2). */
function parseStatLine(response: string): FileStat {
  const [mode = 0, size = 0, modified = 0, blocks = 0] = response.split(' ').map(Number);
  return createFileStat(mode, size, modified, blocks);
}
