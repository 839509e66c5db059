import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { tarEnd, tarHeader, tarPadding } from '../../formats/tar.ts';
import type { LocalEntry } from '../../config/lab.ts';
import { type Change, command } from '../../model/change.ts';
import { LabError, messageOf } from '../../model/errors.ts';
import type { Ran } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import { inUnits } from '../../model/text.ts';
import unpack from './unpack.sh';

/** Names a few things, and counts the others: `a, b, c and 7 more`. */
export function someOf(names: readonly string[]): string {
  const shown = names.slice(0, 5).join(', ');
  return names.length > 5 ? `${shown} and ${names.length - 5} more` : shown;
}

/**
 * The change that copies entries of a local directory into a directory of a guest. The plan shows only their names.
 * @param route tells the user from where to where: `from /home/ada/agents to /src`
 */
export function sendTree(entries: readonly LocalEntry[], directory: string, route: string): readonly Change[] {
  if (entries.length === 0) return [];
  const files = entries.filter(({ kind }) => kind !== 'directory');
  const size = inUnits(entries.reduce((sum, entry) => sum + entry.size, 0));
  const why = `copy ${route}: ${someOf((files.length > 0 ? files : entries).map(({ name }) => name))} (${size})`;
  const explain = ({ code }: Ran) => (code === 127 ? 'the guests need tar(1): add it to their image' : undefined);
  return [command(sh(unpack, directory), { why, explain, stream: () => archiveOf(entries), timeoutMs: 3_600_000 })];
}

async function* archiveOf(entries: readonly LocalEntry[]): AsyncGenerator<Uint8Array> {
  for (const entry of entries) {
    if (entry.kind === 'file') yield* memberOf(entry);
    else yield tarHeader({ ...entry, target: entry.content() });
  }
  yield tarEnd();
}

/** A file as it is now, because people edit while lab runs. Nothing if it is gone. @throws LabError */
async function* memberOf(entry: LocalEntry): AsyncGenerator<Uint8Array> {
  const file = await open(entry.path, constants.O_RDONLY | constants.O_NOFOLLOW).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new LabError(`cannot read ${entry.path}: ${messageOf(error)}`);
  });
  if (!file) return;
  try {
    const { size } = await file.stat();
    yield tarHeader({ ...entry, size });
    for (let left = size; left > 0;) {
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(Math.min(left, 262_144)));
      if (bytesRead === 0) throw new LabError(`${entry.path} became shorter while lab copied it`, 'try again');
      left -= bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    if (size % 512 > 0) yield tarPadding(size);
  } finally {
    await file.close();
  }
}
