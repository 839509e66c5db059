import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Option } from 'commander';
import { plan } from '../../engine/plan.ts';
import { nodesOnly } from '../../lab/nodes.ts';
import { LabError } from '../../model/errors.ts';
import { choosesTrial, crashes, losses, type TrialChoice, trialOf } from '../../fence-trials/fence-trial.ts';
import { trialRun } from '../../fence-trials/trial-run.ts';
import { endOfFaults } from '../../faults/begun.ts';
import { type Context, openContext } from '../context.ts';
import { json, labCommand, splitHost } from '../options.ts';
import { askConsent } from '../questions.ts';
import { assertOurs, type RunChoices, runChapters } from '../run.ts';
import { wrapped } from '../wrapped.ts';
import { onStartedHosts } from '../started-hosts.ts';

export const command = labCommand(`
Without options nobody is fenced: each guest asks the fencing host to do nothing.
If --host names a host of the lab, this host loses its power, and its guests must start on another one.

Examples:
  lab fence-test
  lab fence-test --real frederick
  lab fence-test --real frederick --off --direct
  lab fence-test --crash molly --by pause
  lab fence-test --split --yes
  lab fence-test --cut-link ring
  lab fence-test --host host2`)
  .option('--real <guest>', 'really fence a guest, through the cluster; then bring it back')
  .option('--off', 'with --real: power it off instead of rebooting it')
  .option('--direct', 'with --real: ask the fencing host with fence_xvm, without the cluster')
  .option('--crash <guest>', 'stop a guest dead; the cluster must notice, and fence it')
  .addOption(
    new Option('--by <how>', 'with --crash: its kernel panics, or its domain is paused or destroyed')
      .choices(Object.keys(crashes))
      .default(undefined, 'panic'),
  )
  .option('--split', 'cut the network between two guests; one must fence the other')
  .option('--cut-link <network>', 'cut one network of several between the guests; nobody must be fenced')
  .option('--split-hosts', 'cut the network between two hosts; the first must have the second fenced')
  .option('--yes', 'do not ask before a guest is powered off')
  .option('--dry-run', 'print what would be done, change nothing')
  .addOption(json())
  .action(async (given: RunChoices & TrialChoice) => {
    const { which, hostName } = splitHost(given);
    const options = { ...which, power: hostName };
    // `choosesTrial` refuses wrong options, so call it before lab connects to a host.
    const isReal = choosesTrial(options);
    const context = await openContext(options);
    // Chapter 8 is the fencing test. With `again`, it runs even if the journal says that it passed before.
    process.exitCode = isReal
      ? await realFenceTest(context, options)
      : await runChapters(context, context.chapters(['8']), { ...options, again: true }, 'lab fence-test');
  });

/** Really fences a guest, brings it back with `lab up`, and writes a report. @throws BadInput */
async function realFenceTest(context: Context, options: RunChoices & TrialChoice): Promise<number> {
  const lab = nodesOnly(context.lab);
  const trial = trialOf(lab, options);
  const run = trialRun(lab, trial);
  // The guests that lose their power. Undefined if nobody should be fenced (--cut-link).
  const lost = losses(trial);
  const question = lost
    ? `This powers off ${lost} for real. Go on?`
    : `${trial.title}? If the cluster has no other link that works, a guest is fenced.`;
  if (!options.dryRun) {
    await assertOurs(context, options);
    if (!(await askConsent(options.yes, 'lab fence-test', question))) return 0;
    if (!options.json) process.stdout.write('Checking that the lab is complete\n');
    await assertComplete(context);
  }
  const at = new Date();
  const fencing = { id: 'real', title: 'A real fencing', nodes: [run.fencing()] };
  const code = await runChapters(context, [fencing], { ...options, yes: true }, 'lab up');
  // The fault has not begun, for example in a dry run. So there is nothing to repair or to report.
  if (run.results.length === 0) return code;

  const repaired = await onStartedHosts({ ...options, brief: true }, (newContext, choices) => {
    const steps = newContext.chapters().flatMap((chapter) => chapter.nodes);
    // If the cluster should have fenced a guest and did not, lab need not wait for a guest to come back.
    const lacksFencing = lost !== undefined && run.measured.fenced === undefined;
    // The repair is one chapter of this story, although it runs all steps of `lab up`.
    const nodes = lacksFencing ? steps : [...steps, run.rejoining(steps)];
    const back = { id: 'back', title: 'Back in the cluster', nodes };
    // The user agreed only to the fencing. So `lab up` asks again before it removes something.
    const asking = { ...choices, yes: false, losses: `lab up removes from ${lab.name}` };
    return runChapters(newContext, [back], asking, 'lab up');
  });
  const report = run.report(at);
  const path = join(context.state, 'reports', `${report.at.replaceAll(/[:.]/g, '-')}-${report.ordeal}`);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(`${path}.json`, `${JSON.stringify(report, null, 2)}\n`);
  writeFileSync(
    `${path}.txt`,
    storyOf(report, (prefix, text) => prefix + text),
  );
  process.stdout.write(
    options.json
      ? `${JSON.stringify({ event: 'report', ...report, path: `${path}.json` })}\n`
      : `\n${storyOf(report, wrapped)}Report: ${path}.txt, ${path}.json\n`,
  );
  return code || repaired;
}

/** What happened in a fence trial, as text. @param line writes a text after a prefix */
function storyOf(report: Report, line: (prefix: string, text: string) => string): string {
  const { ordeal, passed, at, verdict, transcript } = report;
  const timeWidth = '1234.5 s  '.length;
  const events = transcript.map((event) => line(`  ${event.slice(0, timeWidth)}`, event.slice(timeWidth)));
  return [`${ordeal}: ${passed ? 'passed' : 'FAILED'} (${at})`, line('  ', verdict), ...events, ''].join('\n');
}

type Report = ReturnType<ReturnType<typeof trialRun>['report']>;

/**
 * Checks that `lab up` has nothing to do. lab runs it after the trial to bring the fenced guest back, and it must not change anything else.
 * @throws LabError
 */
async function assertComplete({ lab, hosts, journal, chapters }: Context): Promise<void> {
  const nodes = chapters().flatMap((chapter) => chapter.nodes);
  const planned = await plan(nodes, { hosts, proofs: journal });
  // Faults of `lab fault` may continue, so that users can test whether fencing works in spite of them.
  const missing = [...planned].flatMap(([{ id, title }, { is }]) =>
    is === 'met' || id === endOfFaults ? [] : [title],
  );
  if (missing.length === 0) return;
  const more = missing.length > 3 ? `, and ${missing.length - 3} more` : '';
  const steps = `${missing.slice(0, 3).join('; ')}${more}`;
  const message = `${lab.name} is not as lab.yaml says, and nobody is fenced. lab up would still: ${steps}`;
  throw new LabError(message, 'first: lab up');
}
