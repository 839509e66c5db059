import { type ClientOptions, toClientCliArgs } from '../../experiment/clients/client-options.ts';
import type { FaultCommandArgs } from '../../experiment/run/run-fault-test.ts';
import { pluralize, formatElapsed } from '../../util/text.ts';
import {
  parsePositiveInteger,
  createLabCliCommand,
  type CommonCliOptions,
  createDurationOption,
  addClientOptions,
} from '../options.ts';
import { waitProgressLine } from '../progress-line.ts';
import { formatSkipped } from '../reporters/format.ts';
import { createTerminalSession } from '../session.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { findTestDirectory } from '../test-directory.ts';
import type { FaultSequenceResult } from '../../experiment/random-faults/fault-sequence.ts';
import { summarizeFigures } from '../../experiment/report/wording/figures.ts';
import { labCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

interface Options extends CommonCliOptions, ClientOptions {
  readonly seed: number;
  readonly faults?: number;
  /** In milliseconds. */
  readonly for?: number;
  readonly shrink: boolean;
}

export const randomFaultSubcommand = addClientOptions(
  createLabCliCommand(`
Injects each type of fault once, in random order. The expectations are the same as for lab check:
a resource must fail over before the fault is cleared and must never be active on two nodes, no
resource operation may fail, no outage may exceed --max-downtime, and no acknowledged client write
may be lost.

The run stops at the first violation. In a sandbox, the faults are then reduced to a minimal failing
sequence, which is saved as a test in test/. The report is written to
lab-report/random-SEED/report.html, alongside a Jepsen-compatible history.jsonl.

Examples:
  lab fault random
  lab fault random --faults 3 --seed 7
  lab fault random --write ./write.sh --read ./read.sh --for 5m --max-downtime 60s

Exit codes: 0 the cluster survived every fault; 1 it did not; 2 invalid input;
            4 the lab is locked by another run.`),
)
  .name('random')
  .description('inject random faults and verify that resources fail over without losing writes')
  .option('--faults <N>', 'number of faults to inject (default: one of each type)', parsePositiveInteger)
  .addOption(createDurationOption('--for <time>', 'keep injecting faults for this long (alternative to --faults)'))
  .option('--seed <N>', 'random seed, for a reproducible fault sequence', parsePositiveInteger, 1)
  .option('--no-shrink', 'if the run fails, do not search for a minimal fault sequence or save it as a test')
  .action((_: unknown, invoked: { optsWithGlobals(): Options }) => run(invoked.optsWithGlobals()));

export const replayFaultSubcommand = addClientOptions(
  createLabCliCommand(`
@NAME stands for the guest that is running the resource NAME when the fault is injected.
When lab fault random fails, it generates a replay command for you.

Examples:
  lab fault replay 'power @web' 'standby @web'

Exit codes: 0 the cluster survived every fault; 1 it did not; 2 invalid input;
            4 the lab is locked by another run.`),
)
  .name('replay')
  .description('inject the given faults in order and run the same checks as lab fault random')
  .argument('<fault...>', "one quoted argument per fault, e.g. 'power molly'")
  .action(async (faults: readonly string[], _: unknown, invoked: { optsWithGlobals(): Options }) => {
    const { replayFaults } = await import('../../experiment/random-faults/random-faults.ts');
    const options = invoked.optsWithGlobals();
    const session = createTerminalSession(options);
    const command = formatRerunCommand(['replay', ...toClientCliArgs(options), ...faults]);
    const verdict = await session.runInterruptibly(() =>
      replayFaults(session, faults, { ...options, command, onLine }),
    );
    printVerdict(verdict);
  });

const formatRerunCommand = (words: readonly string[]) => formatCliHint(labCommand('fault', ...words));

function onLine(text: string, ms: number): void {
  waitProgressLine.setActivity(`last event: ${text}`);
  process.stdout.write(`${formatElapsed(ms).padStart(12)}  ${text}\n`);
}

const print = (word: string, text: string) => void process.stdout.write(`${wrapToTerminal(word.padEnd(8), text)}\n`);
const formatSequence = (series: readonly FaultCommandArgs[]) => series.map((words) => words.join(' ')).join(', ');

function printVerdict({ failures, warnings, injected, skipped, figures, report }: FaultSequenceResult): void {
  for (const text of warnings) print('warning', text);
  for (const text of failures) print('FAILED', text);
  if (failures.length === 0) {
    print(
      'passed',
      `${pluralize(injected.length, 'fault')}: ${[...new Set(injected.map(([name]) => name))].join(', ')}`,
    );
    if (skipped.size > 0) print('', formatSkipped([...skipped].map(([what, why]) => ({ what, why }))));
  }
  const summary = summarizeFigures(figures);
  if (summary !== undefined) print('', summary);
  process.stdout.write(`        see ${report}\n`);
  if (failures.length > 0) process.exitCode = 1;
}

async function run(options: Options): Promise<void> {
  // Loaded lazily because the other fault subcommands do not need it.
  const { runRandomFaults } = await import('../../experiment/random-faults/random-faults.ts');
  const session = createTerminalSession(options);
  const lengthArgs = [
    ...(options.faults === undefined ? [] : ['--faults', String(options.faults)]),
    ...(options.for === undefined ? [] : ['--for', `${options.for / 1000}s`]),
  ];
  const command = formatRerunCommand([
    'random',
    ...toClientCliArgs(options),
    ...lengthArgs,
    '--seed',
    String(options.seed),
  ]);
  const onShrinkStart = () =>
    print('', 'searching for a minimal fault sequence that reproduces the failure; press Ctrl-C to stop');
  const onShrinkAttempt = (series: readonly FaultCommandArgs[], hasFailed: boolean) =>
    print('', `${hasFailed ? 'fails' : 'passes'}: ${formatSequence(series)}`);
  const tests = options.shrink ? findTestDirectory(options) : undefined;
  const runOptions = { ...options, command, tests, onLine, onVerdict: printVerdict, onShrinkStart, onShrinkAttempt };
  const shortest = await session.runInterruptibly(() => runRandomFaults(session, runOptions));
  if (!shortest) return;
  print('', `minimal failing sequence: ${formatSequence(shortest.sequence)}`);
  process.stdout.write(`        rerun: ${formatCliHint(labCommand('test', shortest.test))}\n`);
}
