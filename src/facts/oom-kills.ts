import { decodeText } from '../model/change.ts';
import type { FileReader } from '../model/host.ts';

/**
 * Reads whether the `oom_kill` counter in /proc/vmstat or in a memory cgroup's file is above zero.
 * @returns undefined if there is no such counter, as before Linux 4.13
 */
export async function hasCountedOomKill(
  host: Pick<FileReader, 'readFile'>,
  path: string,
): Promise<boolean | undefined> {
  const [, count] = /^oom_kill (\d+)$/m.exec(decodeText(await host.readFile(path)) ?? '') ?? [];
  return count === undefined ? undefined : Number(count) > 0;
}
