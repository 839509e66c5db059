import { dirname, resolve } from 'node:path/posix';
import { FileReadError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { readFileBytes } from './file-bytes.ts';

/*
 * A qcow or qcow2 overlay needs its backing file, which a stopped domain's definition does not mention. The header is
 * read directly (QEMU's docs/interop/qcow2.rst), because many dom0s have no qemu-img.
 */

const qcowMagic = Buffer.from('QFI\xfb', 'latin1');
const headerLength = 20;
const maxNameLength = 1023;

/**
 * Returns the given disks, followed by every file that they are based on, directly or not.
 * @throws FileReadError
 */
export async function addBackingFiles(host: HostReader, disks: readonly string[]): Promise<readonly string[]> {
  // Iterating over a Set also visits what is added meanwhile, and stops at a cycle.
  const paths = new Set(disks);
  for (const path of paths) for (const backing of await readBackingFiles(host, path)) paths.add(backing);
  return [...paths];
}

async function readBackingFiles(host: HostReader, path: string): Promise<readonly string[]> {
  const kind = path.startsWith('/') ? (await host.stat(path))?.kind : undefined;
  if (kind !== 'file' && kind !== 'block') return [];
  async function read(offset: number, length: number): Promise<Buffer> {
    const { code, stderr, bytes } = await readFileBytes(host, path, offset, length);
    // A device may be a drive without a medium.
    if (code !== 0 && kind === 'file') throw new FileReadError(host.name, path, stderr.trim());
    return bytes;
  }
  const header = await read(0, headerLength);
  if (header.length < headerLength || !header.subarray(0, 4).equals(qcowMagic)) return [];
  const [offset, length] = [Number(header.readBigUInt64BE(8)), header.readUInt32BE(16)];
  // The name is in the first cluster, which has at most 2 MiB.
  if (offset === 0 || offset > 2 * 1024 ** 2 || length > maxNameLength) return [];
  return parseBackingName((await read(offset, length)).toString()).map((name) => resolve(dirname(path), name));
}

/** Lists the files in a backing file's name, which may be `file:PATH` or `json:` followed by QEMU's options. */
function parseBackingName(name: string): readonly string[] {
  if (!name.startsWith('json:')) return name === '' ? [] : [name.replace(/^file:/, '')];
  const files: string[] = [];
  try {
    JSON.parse(name.slice('json:'.length), (key, value: unknown) => {
      if (key.endsWith('filename') && typeof value === 'string') files.push(value);
      return value;
    });
  } catch {
    // QEMU cannot open such an image either.
  }
  return files;
}
