import { Command } from 'commander';
import { pruneUnusedImages, formatUnusedCacheEntry, type UnusedCacheEntry } from '../../places/sandbox/prune.ts';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import { formatBytes } from '../../util/text.ts';
import { createJsonOption, type CommonCliOptions, createServerOption, type ServerOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = new Command()
  .addHelpText(
    'after',
    `
Prunes the image cache on this machine and on every server that has hosted one of your labs.
To remove a lab itself, use lab destroy.

Examples:
  lab prune --dry-run
  lab prune`,
  )
  .option('-y, --yes', 'do not prompt for confirmation')
  .option('--dry-run', 'list what would be removed, without removing it')
  .addOption(createServerOption())
  .addOption(createJsonOption())
  .action(async ({ host: servers, ...flags }: Omit<CommonCliOptions, 'host'> & ServerOptions & CommonRunOptions) => {
    const verb = flags.dryRun ? 'would remove' : 'removed';
    const sizes: number[] = [];
    const onEntry = (entry: UnusedCacheEntry) => {
      sizes.push(entry.disk);
      const line = flags.json
        ? JSON.stringify({ ...entry, removed: !flags.dryRun })
        : `${verb} ${formatUnusedCacheEntry(entry)}`;
      process.stdout.write(`${line}\n`);
    };
    await pruneUnusedImages(createTerminalSession(flags), { ...flags, servers, onEntry });
    const total = formatBytes(sizes.reduce((sum, size) => sum + size, 0));
    if (!flags.json) process.stdout.write(sizes.length > 0 ? `${verb} ${total} in total\n` : 'nothing to remove\n');
  });
