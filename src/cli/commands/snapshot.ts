import { Command } from 'commander';
import { clocksSet } from '../../../recipes/more/clocks.ts';
import { json, subcommand } from '../options.ts';
import { askConsent } from '../questions.ts';
import { assertOurs, type RunChoices, runChapters } from '../run.ts';
import { bad, openSnapshots, restoreSnapshot } from '../snapshots.ts';

/** Checks the name of a snapshot. QEMU would read a number as an id, and split a name at spaces. @throws BadInput */
function checked(name: string): string {
  if (/^[A-Za-z][\w.-]{0,39}$/.test(name)) return name;
  throw bad(
    `found ${JSON.stringify(name.slice(0, 60))}, expected a letter, then letters, digits, _ . - (40 at most)`,
    'e.g. clean',
  );
}

export const command = new Command().addHelpText(
  'after',
  '\nExamples:\n  lab snapshot save clean\n  lab fence-test --split --yes\n  lab snapshot restore clean --yes',
);

const forOneSnapshot = (name: string, description: string) =>
  subcommand(command, name, description).addOption(json()).argument('<name>', 'the name of the snapshot', checked);

forOneSnapshot('save', 'save memory and disks of all guests as they are now').action(
  async (name: string, options: RunChoices) => {
    const { context, snapshots, existing } = await openSnapshots(options);
    if (existing.some((one) => one.name === name))
      throw bad(`there is a snapshot ${name} already`, `delete it first: lab snapshot delete ${name}`);
    const saved = snapshots.save(name);
    // Only snapshots of containers have `boots`. Containers use the clock of their host.
    const clocks = snapshots.boots ? [] : clocksSet(context.lab, saved);
    const chapter = { id: 'snapshot', title: 'Save the lab', nodes: [saved, ...clocks] };
    process.exitCode = await runChapters(context, [chapter], options, `lab snapshot save ${name}`);
  },
);

subcommand(command, 'list', 'list what was saved, the oldest first')
  .addOption(json())
  .action(async (options: RunChoices) => {
    const { existing } = await openSnapshots(options);
    const width = Math.max(0, ...existing.map(({ name }) => name.length));
    for (const snapshot of existing) {
      const { name, at, size } = snapshot;
      process.stdout.write(options.json ? `${JSON.stringify(snapshot)}\n` : `${name.padEnd(width)}  ${at}  ${size}\n`);
    }
  });

forOneSnapshot('restore', 'go back to what was saved; everything that happened since is lost')
  .option('--yes', 'do not ask')
  .option('--dry-run', 'print what would be done, change nothing')
  .action(async (name: string, options: RunChoices) => {
    const { context } = await openSnapshots(options, name);
    await assertOurs(context, options);
    const question = `This takes the lab back to ${name}; what happened since is lost. Go on?`;
    if (!options.dryRun && !(await askConsent(options.yes, 'lab snapshot', question))) return;
    process.exitCode = await restoreSnapshot(context, name, options);
  });

forOneSnapshot('delete', 'delete what was saved').action(async (name: string, options: RunChoices) => {
  const { context, snapshots } = await openSnapshots(options, name);
  const chapter = { id: 'snapshot', title: 'Delete a snapshot', nodes: [snapshots.remove(name)] };
  process.exitCode = await runChapters(context, [chapter], { ...options, yes: true }, `lab snapshot delete ${name}`);
});
