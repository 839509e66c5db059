import { resumeCommand } from '../../api/resume.ts';
import { type ClientOptions, clientWords } from '../../experiment/clients/choices.ts';
import { quote } from '../../hosts/quote.ts';
import { elapsed } from '../../model/text.ts';
import { typed } from '../called.ts';
import { count, labCommand, type LabFlags, timeOption, withClientOptions } from '../options.ts';
import { sessionFor } from '../session.ts';

interface Options extends LabFlags, ClientOptions {
  readonly seed: number;
  /** In milliseconds. */
  readonly for: number;
}

export const command = withClientOptions(
  labCommand(`
Three clients write numbers and read them back. They reach the guests as tests do (lab test --help).
Two of three faults are gentle, such as move and standby, and last 10 s. The others, such as power and cut, last 30 s.
After each fault, lab up makes the cluster whole again. The run ends at the first mistake.
lab-report/random-SEED/report.html shows what happened. history.jsonl beside it has the form that Jepsen's checkers read.

Examples:
  lab fault random --write ./write.sh --read ./read.sh --for 5m --back-within 60s

Exit codes: 0 the software kept all that it acknowledged; 1 it did not, its agent failed, or lab could not make the cluster whole.`),
)
  .name('random')
  .description('random faults while clients write and read: does your software keep what it acknowledged?')
  .addOption(timeOption('--for <time>', 'how long new faults begin', '5m'))
  .option('--seed <N>', 'the same number gives the same faults', count, 1)
  .action((_: unknown, called: { optsWithGlobals(): Options }) => run(called.optsWithGlobals()));

async function run(options: Options): Promise<void> {
  // The other faults do not need this code.
  const { runRandomFaults } = await import('../../experiment/scenarios/random-faults.ts');
  const session = sessionFor(options);
  const words = [...clientWords(options), '--for', `${options.for / 1000}s`, '--seed', String(options.seed)];
  const repeat = typed(resumeCommand(`lab fault random ${quote(words)}`, options));
  const onLine = (text: string, ms: number) => process.stdout.write(`${elapsed(ms).padStart(12)}  ${text}\n`);
  const { wrong, ofClients, report } = await session.interruptibly(() =>
    runRandomFaults(session, { ...options, command: repeat, onLine }),
  );
  for (const text of wrong) process.stdout.write(`FAILED  ${text}\n`);
  if (ofClients) process.stdout.write(`${wrong.length === 0 ? 'ok      ' : '        '}${ofClients}\n`);
  process.stdout.write(`        see ${report}\n`);
  if (wrong.length > 0) process.exitCode = 1;
}
