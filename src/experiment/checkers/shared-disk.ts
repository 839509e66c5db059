import { randomUUID } from 'node:crypto';
import type { Host, HostName } from '../../model/host.ts';
import { mustRun } from '../../model/must-run.ts';
import { until } from '../../model/until.ts';
import type { Checker } from '../experiment.ts';

export interface SharedDiskUsers {
  /** Where all guests have mounted the shared disk. */
  readonly directory: string;
  readonly guests: readonly string[];
  readonly host: (name: HostName) => Host;
  /** The guest that has survived the fault. */
  readonly survivor: () => string;
  /** In milliseconds. The first read takes long, because GFS2 first replays the journal of the fenced node. */
  readonly timeoutMs: number;
  /** Called when the survivor has read and written. */
  readonly onWorks: () => void;
}

/**
 * Before the fault, each guest writes a word to the shared disk.
 * Before lab repairs anything, the survivor must read all words, and write.
 */
export function sharedDisk({ directory, guests, host, survivor, timeoutMs, onWorks }: SharedDiskUsers): Checker {
  const word = Buffer.from(randomUUID());
  const fileOf = (name: string) => `${directory}/.real-${name}`;
  return {
    layer: 'shared disk',
    async prepare() {
      for (const name of guests) {
        await host(name).writeFile(fileOf(name), word, 0o600);
        // Without sync, the file could be lost when the guest loses its power.
        await mustRun(host(name), ['sync']);
      }
    },
    async meanwhile() {
      const reader = host(survivor());
      for (const writer of guests) {
        const path = fileOf(writer);
        // The read returns an object, because `until` would wait on if a missing file gave undefined.
        const read = await until(async () => ({ bytes: await reader.readFile(path) }), timeoutMs);
        if (!read) return [`${reader.name} could not read ${path}`];
        if (!read.bytes || !word.equals(read.bytes))
          return [`${path} is lost, although ${writer} wrote and synced it before`];
      }
      const after = fileOf('after');
      await reader.writeFile(after, word, 0o600);
      onWorks();
      await mustRun(reader, ['rm', '-f', after, ...guests.map(fileOf)]);
      return [];
    },
  };
}
