import { Command } from 'commander';
import { withLabContext } from '../../labs/open.ts';
import type { CommonRunOptions } from '../../api/run-chapters.ts';
import { deleteSnapshot, listSnapshots, restoreSnapshot, saveSnapshot } from '../../api/snapshot.ts';
import { createFullPlanOption, createJsonOption, type CommonCliOptions, addLabSubcommand } from '../options.ts';
import { createTerminalSession } from '../session.ts';

export const command = new Command().addHelpText(
  'after',
  '\nExamples:\n  lab snapshot save clean\n  lab fence-test --partition --yes\n  lab snapshot restore clean --yes',
);

const addSnapshotSubcommand = (name: string, description: string) =>
  addLabSubcommand(command, name, description).addOption(createJsonOption()).argument('<name>', 'snapshot name');

addSnapshotSubcommand('save', 'save the memory and disk state of all guests').action(
  (name: string, options: CommonCliOptions) =>
    withLabContext(createTerminalSession(options), (context) => saveSnapshot(context, name)),
);

addLabSubcommand(command, 'list', 'list snapshots, oldest first')
  .addOption(createJsonOption())
  .action(async (options: CommonCliOptions) => {
    const snapshots = await withLabContext(createTerminalSession(options), listSnapshots);
    const width = Math.max(0, ...snapshots.map(({ name }) => name.length));
    for (const snapshot of snapshots) {
      const { name, at, size } = snapshot;
      process.stdout.write(options.json ? `${JSON.stringify(snapshot)}\n` : `${name.padEnd(width)}  ${at}  ${size}\n`);
    }
  });

addSnapshotSubcommand('restore', 'restore a snapshot, discarding all later changes')
  .option('-y, --yes', 'do not prompt for confirmation')
  .option('--dry-run', 'show the plan without applying it')
  .addOption(createFullPlanOption())
  .action((name: string, options: CommonCliOptions & CommonRunOptions) =>
    withLabContext(createTerminalSession(options), (context) => restoreSnapshot(context, name, options)),
  );

addSnapshotSubcommand('delete', 'delete a snapshot').action((name: string, options: CommonCliOptions) =>
  withLabContext(createTerminalSession(options), (context) => deleteSnapshot(context, name)),
);
