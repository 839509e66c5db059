import { Option } from 'commander';
import { badInput } from '../../model/errors.ts';
import { withoutGuests } from '../../../recipes/more/without.ts';
import type { Chapter } from '../../model/step.ts';
import type { Lab } from '../../lab/lab.ts';
import { nodesOnly } from '../../lab/nodes.ts';
import { typed } from '../called.ts';
import type { Context } from '../context.ts';
import { json, labCommand, repeated, resumeCommand, type WhichLab } from '../options.ts';
import { prepareOutput } from '../output-file.ts';
import { type RunChoices, runChapters } from '../run.ts';
import { onStartedHosts } from '../started-hosts.ts';
import { readWhere } from '../where.ts';

export const command = labCommand(`
Examples:
  lab up --cookbook --dry-run  # every command and file of the cookbook's own lab
  lab up --dry-run --host simulated:/tmp/world
  lab up --only 7 --only 8
  lab up --host ssh://root@ayanami --file mylab.yaml
  lab up --adopt molly --adopt /guests/molly.img
  lab up --adopt all --yes     # what somebody made by hand, as in the cookbook`)
  .option('--dry-run', 'print every command and file, change nothing')
  .option(
    '--yes',
    'agree to losses that the plan shows, and to files from outside the project; files that were edited by hand are kept as copies',
  )
  .option(
    '--adopt <NAME>',
    'take over a domain or a file that lab did not make, or a lab of somebody else (repeatable); all: whatever is there',
    repeated,
  )
  .option('--brief', 'print no next commands; in a pipe or a log, print only the steps that change something')
  .addOption(json())
  .option('--hosts <N>', 'make several hosts on one machine, and spread the guests over them', hostCount)
  .option('--only <CHAPTER>', 'run one chapter of the cookbook, e.g. 4 (repeatable)', repeated)
  .addOption(
    new Option(
      '--without <guest>',
      'cut the power of a guest that does not boot, and start the cluster on the others (repeatable)',
    )
      .argParser(repeated)
      .conflicts('only'),
  )
  .option('--trace', 'print at the end how many round trips each host took')
  .addOption(
    new Option('--timeline [FILE.svg]', 'print or draw at the end what ran when, and the critical path')
      .argParser(svgFile)
      .conflicts('dryRun'),
  )
  .action(async (options: UpOptions) => {
    if (typeof options.timeline === 'string') prepareOutput('--timeline', options.timeline);
    const { dryRun, json: isJson, only, brief } = options;
    process.exitCode = await onStartedHosts(options, async (context, choices) => {
      const code = await up(context, choices);
      if (code === 0 && !dryRun && !isJson && !only && !brief) printNext(context.lab, options);
      return code;
    });
  });

/** @throws BadInput */
function hostCount(text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= 16) return count;
  throw badInput('--hosts', `found "${text}", expected a number from 1 to 16`);
}

interface UpOptions extends RunChoices {
  readonly only?: readonly string[];
  readonly without?: readonly string[];
}

async function up(context: Context, options: UpOptions): Promise<number> {
  const { lab } = context;
  const { adopt = [], without = [] } = options;
  const leaving = lab.leaving.map(({ name }) => name).join(', ');
  const why = leaving === '' ? '' : `lab.yaml no longer has ${leaving}: `;
  // Without `losses`, lab does not ask. The user has named the guests that lose their power.
  const losses = without.length > 0 ? undefined : `${why}lab up removes from ${lab.name}`;
  const flags = [...adopt.flatMap((name) => ['--adopt', name]), ...without.flatMap((name) => ['--without', name])];
  const resume = ['lab up', ...flags].join(' ');
  return runChapters(context, chaptersFor(context, options), { ...options, losses }, resume);
}

function printNext(lab: Lab, { hosts: _onlyForUp, ...which }: WhichLab): void {
  const { guests, cluster } = nodesOnly(lab);
  const name = guests[0]?.name ?? '';
  const next = [
    // A simulated guest has no shell.
    ...(readWhere(lab.firstHost.at, '--host').is === 'simulated' ? [] : [['Log in:', `lab ssh ${name}`]]),
    ['See the state:', 'lab status'],
    ...(guests.length > 1 && cluster.stack !== 'none' ? [['Fence a guest:', `lab fence-test --real ${name}`]] : []),
  ];
  for (const [purpose = '', command = ''] of next)
    process.stdout.write(`${purpose.padEnd(15)}${typed(resumeCommand(command, which))}\n`);
}

function chaptersFor(context: Context, { only, without }: UpOptions): readonly Chapter[] {
  if (!without) return context.chapters(only);
  // Chapter 7 starts the fencing daemon on the host. The cluster needs it early, because it fences absent guests before it uses the shared disk.
  const fencing = context.chapters(['7']);
  const before = fencing.flatMap(({ nodes }) => nodes);
  return [...fencing, withoutGuests(context.lab, without, before)];
}

/** @throws BadInput */
function svgFile(path: string): string {
  if (path.endsWith('.svg')) return path;
  throw badInput('--timeline', `found "${path}", expected a file that ends in .svg, or nothing`);
}
