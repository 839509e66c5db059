import { type Change, command } from '../../model/change.ts';
import type { CommandResult } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import { formatBytes, formatTruncatedList } from '../../util/text.ts';
import { streamTarArchives } from './pack-tree.ts';
import type { LocalDirectory, LocalDirectoryEntry } from '../../config/guest-content.ts';
import unpackScript from './unpack.sh';

/**
 * Returns the changes that copy entries from a local directory to a guest. The plan shows only their names.
 * @param description - the source and destination, for display: `from /home/ada/agents to /src`
 */
export function planTreeUpload(
  from: LocalDirectory,
  entries: readonly LocalDirectoryEntry[],
  directory: string,
  description: string,
): readonly Change[] {
  if (entries.length === 0) return [];
  const files = entries.filter(({ kind }) => kind !== 'directory');
  const size = formatBytes(entries.reduce((sum, entry) => sum + entry.size, 0));
  const why =
    `copy ${formatTruncatedList((files.length > 0 ? files : entries).map(({ name }) => name))} ` +
    `(${size}) ${description}`;
  const explain = ({ code }: CommandResult) =>
    code === 127 ? 'tar(1) is not installed; add it to the guest image' : undefined;
  return [
    command(sh(unpackScript, directory), {
      why,
      explain,
      stream: () => streamTarArchives(from.realPath(), entries),
      timeoutMs: 3_600_000,
    }),
  ];
}
