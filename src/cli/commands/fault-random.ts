import { setTimeout } from 'node:timers/promises';
import type { Fault } from '../../faults/fault.ts';
import { type RandomFault, randomFault } from '../../faults/random.ts';
import { quote } from '../../hosts/quote.ts';
import { badInput, LabError } from '../../model/errors.ts';
import { typed } from '../called.ts';
import {
  chosenClients,
  type ClientOptions,
  clientWords,
  usersClients,
  withClientOptions,
} from '../clients/users-clients.ts';
import { openContext } from '../context.ts';
import { count, labCommand, resumeCommand, timeOption, type WhichLab } from '../options.ts';
import { elapsed } from '../../model/text.ts';
import { warnIfEmulated } from '../test-run/emulated.ts';
import { sayEvent, type TimedEvent } from '../../report/events.ts';
import { type Line, runLab } from '../test-run/program.ts';
import { record } from '../test-run/record.ts';
import { inherited, surroundingsOf } from '../test-run/surroundings.ts';
import { quorateView } from '../wait-for-view.ts';

interface Options extends WhichLab, ClientOptions {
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
  const { seed, for: duration } = options;
  // inherited() sets LAB_FILE and similar variables, so that the commands of runLab() use the same lab.
  const which = inherited(options);
  const context = await openContext(which);
  const chosen = chosenClients(context.lab, options);
  if (!chosen)
    throw badInput('lab fault random', 'found no clients, expected --write and --read, or clients in lab.yaml');
  const surroundings = await surroundingsOf(context);
  await warnIfEmulated(context);
  const recording = await record(context, `random-${seed}`, which.file);
  const { began } = recording;
  const output: Line[] = [];
  const tell = (text: string) => {
    output.push({ at: Date.now(), text });
    process.stdout.write(`${elapsed(Date.now() - began).padStart(12)}  ${text}\n`);
  };

  const wrong: string[] = [];
  let clients;
  try {
    clients = await usersClients(chosen, surroundings, recording.directory);
    for (let n = 0, notBegun = 0, isRight = true; isRight && Date.now() < began + duration; n++) {
      const next = randomFault(context.lab, await quorateView(context), seed, n);
      const since = Date.now();
      notBegun = (await suffer(next, tell)) ? 0 : notBegun + 1;
      if (notBegun === 5) throw new LabError('five faults in a row did not begin');
      isRight = await clients.areContent();
      const failure = recording.events().find((one) => one.at > since && isAgentsMistake(one, next.fault));
      if (failure) throw new LabError(`${sayEvent(failure)}, after lab fault ${next.words.join(' ')}`);
    }
  } catch (error) {
    if (!(error instanceof LabError)) throw error;
    wrong.push(error.message);
  }

  const { wrong: seenByClients = [], summary } = (await clients?.stop()) ?? {};
  wrong.push(...seenByClients);
  const passed = wrong.length === 0;
  for (const text of wrong) process.stdout.write(`FAILED  ${text}\n`);
  if (summary) process.stdout.write(`${passed ? 'ok      ' : '        '}${summary}\n`);
  const choices = [...clientWords(options), '--for', `${duration / 1000}s`, '--seed', String(seed)];
  const command = typed(resumeCommand(`lab fault random ${quote(choices)}`, options));
  await recording.end({ seed, command, passed, wrong, output, clients: clients?.seen() });
  if (!passed) process.exitCode = 1;
  process.stdout.write(`        see ${recording.directory}/report.html\n`);
}

/**
 * Begins a fault, lets the cluster react, and makes it whole again.
 * @param tell gets each command
 * @returns whether the fault began
 * @throws LabError if the cluster does not become whole
 */
async function suffer({ fault, words }: RandomFault, tell: (text: string) => void): Promise<boolean> {
  const lab = async (...args: readonly string[]) => {
    const text = `lab ${args.join(' ')}`;
    tell(text);
    await runLab(args).catch(({ message }: Error) => {
      throw new LabError(`${text} failed: ${message.trim().split('\n').slice(-3).join('\n')}`);
    });
  };
  try {
    await lab('fault', ...words);
  } catch (error) {
    // Some faults cannot begin. For example, kill-resource finds no process of an IP address, or the kernel lacks the module for delay.
    tell(`this fault did not begin: ${(error as Error).message.split('\n').at(-1)?.trim()}`);
    return false;
  }
  // In 30 s, the cluster can notice a fault and fence a guest.
  await setTimeout(fault.isGentle ? 10_000 : 30_000);
  // `lab up` ends faults too, but first reads the cluster, which may not answer during a fault.
  await lab('fault', 'end');
  await lab('up');
  await lab('wait');
  return true;
}

/**
 * After a gentle fault, no operation of the user's agents may fail. A guest may lack an agent. If the fault broke the resource, its monitor may fail, and
 * demote may say that the resource does not run.
 */
function isAgentsMistake({ resource, failure }: TimedEvent, { isGentle, breaksResource }: Fault): boolean {
  if (!failure || !isGentle || resource?.startsWith('fence-')) return false;
  const allowed = breaksResource ? /^(probe|monitor|asyncmon|demote not running)/i : /^probe not installed/i;
  return !allowed.test(`${failure.operation} ${failure.result}`);
}
