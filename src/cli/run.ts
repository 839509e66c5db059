import { writeFile } from 'node:fs/promises';
import { readInterruption } from '../engine/apply.ts';
import type { RunOptions } from '../engine/run-options.ts';
import { dryRun, up } from '../engine/up.ts';
import { badInput, Interrupted, LabError, NotYet } from '../model/errors.ts';
import type { Hosts, Lock } from '../model/host.ts';
import type { Chapter } from '../model/step.ts';
import { boxesGetKvm } from '../sandbox/box/kvm.ts';
import { runningPid } from '../sandbox/running-pid.ts';
import type { Context } from './context.ts';
import { withCause } from './diagnosis.ts';
import { endingSignals, onSignals, terminalIsGone } from './exit.ts';
import { labFile } from './lab-file.ts';
import { resumeCommand, type WhichLab } from './options.ts';
import { newBox } from './places/sandbox.ts';
import { askToLose, mayOverwrite } from './questions.ts';
import { readingLine } from './reading-line.ts';
import { reporterFor } from './reporters/index.ts';
import type { History } from './reporters/summary.ts';
import { canOverwrite, nowhere, showsColours, withColours } from './terminal.ts';
import { timelineOf, timelineSvg, timelineText } from './timeline.ts';
import { showHosts } from './where.ts';

export interface RunChoices extends WhichLab {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** The heading of the list of what the run destroys. lab prints it, and asks whether to go on. Without a heading, lab does not ask. */
  readonly losses?: string;
  readonly json?: boolean;
  /** Whether to hide the steps and the summary. */
  readonly quiet?: boolean;
  /** Whether the output for pipes shows only the steps that change something. For repairs, and for a run that continues another one. */
  readonly brief?: boolean;
  readonly trace?: boolean;
  /** Set if the run deletes the lab. lab then also deletes the lock files. */
  readonly last?: boolean;
  /** `true`: print the timeline as text. A string: write it as SVG to this file. */
  readonly timeline?: boolean | string;
  /** Whether to run trials again that have already succeeded. */
  readonly again?: boolean;
}

/**
 * Runs chapters, or plans them for a dry run.
 * @param command the command that resumes the run, without the options that choose the lab
 * @returns the exit code
 */
export async function runChapters(
  context: Context,
  chapters: readonly Chapter[],
  choices: RunChoices,
  command: string,
): Promise<number> {
  await assertOurs(context, choices);
  const { lab, hosts, journal, sandbox, silent } = context;
  const resume = resumeCommand(command, choices);
  // For tests of lab: LAB_INTERRUPT=HOW:N makes the N-th change of a run fail (docs/faults.md).
  const interruption = readInterruption(process.env.LAB_INTERRUPT);
  const isDryRun = choices.dryRun === true;
  // If a host does not answer, lab does not know all guests and addresses, so it can only plan or destroy. A host that is off (NotYet)
  // is no problem, because no guest runs there.
  if (!isDryRun && !choices.last) for (const error of silent.values()) if (!(error instanceof NotYet)) throw error;
  const lock = isDryRun ? undefined : await context.takeLock();
  const { stdout, stderr } = process;
  const reporter = reporterFor({
    json: choices.json === true,
    // Do not overwrite lines in a dry run, because people scroll and search its output. With --debug, log lines would break the display.
    tty: canOverwrite(stdout) && !isDryRun && !choices.debug && !choices.quiet,
    colours: showsColours(stdout),
    brief: choices.brief,
    stdout: choices.quiet ? nowhere : withColours(stdout),
    stderr: choices.quiet ? nowhere : withColours(stderr),
    resume,
  });
  const { signal, broken, stopListening } = untilInterrupted(hosts, lock, reporter.note);
  const machine = isDryRun && sandbox && hosts.host(sandbox.machine.name);
  const isBoxOff = machine && (await runningPid(machine, sandbox)) === undefined;
  const options: RunOptions = {
    lab: lab.name,
    where: showHosts(lab),
    chapters,
    hosts,
    journal,
    proofs: choices.again ? { evidence: async () => undefined } : journal,
    emit: (event) => {
      // Hide `reading HOST …`, because the reporter now shows what lab is doing. With --json, it shows only steps that have ended.
      if (event.event === 'outline' && !isDryRun && !choices.json) readingLine.hide(true);
      reporter.emit(event);
    },
    // A dry run shows what lab will do in a sandbox that does not run yet.
    foresee: isBoxOff ? newBox(lab, await boxesGetKvm(machine)) : undefined,
    slowness: context.slowness,
    pause: context.pause,
    interruption,
    signal,
    broken,
    yes: choices.yes === true,
    agree: async (losses) => {
      if (choices.losses !== undefined && !choices.yes) await askToLose(losses, command, choices.losses);
    },
    explain: async (trial, evidence) =>
      // The trials of chapter 8 test fencing. If one fails, lab can find the cause.
      trial.id.startsWith('8.') ? withCause(context, evidence) : evidence,
    consent: (edited) => mayOverwrite(edited, choices.yes === true),
  };
  let isLabDeleted = false;
  try {
    if (!isDryRun) await journal.begin(resume);
    const summary = await (isDryRun ? dryRun(options) : up(options));
    isLabDeleted = choices.last === true && summary.failed === 0;
    return summary.failed > 0 ? 1 : 0;
  } finally {
    await reporter.end();
    readingLine.hide(false);
    stopListening();
    await showTimes(choices, hosts, reporter.history);
    await lock?.release(isLabDeleted);
  }
}

/** Shows what took how long, for `--trace` and `--timeline`. */
async function showTimes({ trace, timeline }: RunChoices, hosts: Hosts, history: History): Promise<void> {
  const counts = Object.entries(hosts.roundTrips()).map(([name, count]) => `${name} ${count}`);
  if (trace) process.stderr.write(`lab: round trips: ${counts.join(', ') || 'none'}\n`);
  if (timeline === true) process.stderr.write(timelineText(timelineOf(history)));
  else if (timeline) await writeFile(timeline, timelineSvg(timelineOf(history)));
}

/** @throws BadInput if somebody else made the lab, and `--adopt` does not name it */
export async function assertOurs({ lab, hosts, maker }: Context, which: WhichLab): Promise<void> {
  const other = which.adopt?.includes(lab.name) ? undefined : await maker.other(hosts);
  if (other === undefined) return;
  throw badInput(
    which.file ?? labFile,
    `the lab ${lab.name} on ${showHosts(lab)} was made by ${other}`,
    `if yours is another lab, give it another name in lab.yaml; to take this one over: ${resumeCommand(`lab up --adopt ${lab.name}`, which)}`,
  );
}

/**
 * Handles signals. After the first Ctrl-C, running steps finish and no new one starts. The second Ctrl-C interrupts the running steps, and trials
 * undo their changes. The third one ends lab at once. SIGTERM, a closed terminal and a lost lock count as the first Ctrl-C.
 */
function untilInterrupted(hosts: Hosts, lock: Lock | undefined, note: (says: string) => void) {
  const stopping = new AbortController();
  const breaking = new AbortController();
  lock?.onLost(() => {
    note('the connection that held the lock of the lab is lost; waiting for running steps to end');
    stopping.abort(new LabError('the lock of the lab was lost: another run may hold it now', 'run it again'));
  });
  const stopListening = onSignals(endingSignals, (name) => {
    if (name === 'SIGHUP') terminalIsGone();
    if (breaking.signal.aborted) process.exit(130);
    if (stopping.signal.aborted) {
      note('interrupting the running steps; press Ctrl-C again to end lab at once');
      breaking.abort(new Interrupted('interrupted'));
      hosts.kill();
      return;
    }
    note('waiting for running steps to end; press Ctrl-C again to interrupt them');
    stopping.abort(new Interrupted('interrupted'));
  });
  return { signal: stopping.signal, broken: breaking.signal, stopListening };
}
