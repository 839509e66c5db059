import type { RunStartedEvent, Session, SessionEvent } from '../labs/session.ts';
import { InterruptHandler } from './interrupt-handler.ts';
import { printMessage } from './layout.ts';
import { createCommandObserver } from './observer.ts';
import type { CommonCliOptions } from './options.ts';
import { promptForConfirmation, printQuestionDetails } from './prompts.ts';
import { lendTerminalToSsh, readProgressLine, waitProgressLine } from './progress-line.ts';
import type { createRunReporter } from './reporters/index.ts';
import { canOverwriteLines, supportsColour, createColourStream } from './terminal.ts';
import { places } from '../places/index.ts';
import { labProgramArgv, setHintSelection } from './invocation.ts';
import { advise, type Advice, type Hint } from '../model/hint.ts';

/** A session attached to this process's terminal. */
export interface TerminalSession extends Session {
  /**
   * Handles Ctrl-C while `work` runs so that an experiment can still write its report, then clears the progress
   * line.
   */
  readonly runInterruptibly: <T>(work: () => Promise<T>) => Promise<T>;
}

interface DisplayedRun {
  readonly reporter: ReturnType<typeof createRunReporter>;
  readonly resume: Advice;
  readonly stopListening: () => void;
}

/** Reports an exit that leaves no time for the usual summary. */
function reportEarlyExit(resume: Advice | undefined): void {
  const hint = resume === undefined ? '' : advise('; to resume, run: ', resume);
  printMessage(advise('exiting before all work has stopped, so commands may still be running', hint));
}

interface DisplayOptions {
  /** Where to print a run's steps. Default: stdout. */
  readonly steps?: NodeJS.WriteStream;
}

async function buildReporterOptions(event: RunStartedEvent, flags: CommonCliOptions, steps: NodeJS.WriteStream) {
  const { resume, dryRun, isBrief } = event;
  const { json = false, debug = false } = flags;
  // No in-place updates for a dry run, whose output users scroll and search, or with --debug, whose log lines
  // would garble the display.
  const tty = canOverwriteLines(steps) && !dryRun && !debug;
  const streams = { stdout: createColourStream(steps), stderr: createColourStream(process.stderr) };
  const appearance = {
    json,
    TerminalView: tty && !json ? (await import('./reporters/terminal-view.ts')).TerminalRunView : undefined,
    colours: supportsColour(steps),
    brief: isBrief,
    short: flags.full ? undefined : dryRun,
  };
  return { ...streams, ...appearance, resume };
}

/**
 * Creates a session that connects the library to the terminal: it prints events, prompts the user and forwards
 * Ctrl-C. From then on, suggested commands select its lab.
 * @throws InvalidInputError
 */
export function createTerminalSession(
  flags: CommonCliOptions,
  { steps = process.stdout }: DisplayOptions = {},
): TerminalSession {
  const { file, name, isNameFromEnv, mayBeNew, host, hypervisor, hosts, adopt, cookbook } = flags;
  const { json = false, debug = false } = flags;
  /** The run currently being displayed. */
  let run: DisplayedRun | undefined;
  const note = (message: Hint) => (run ? run.reporter.note(message) : printMessage(message));
  const interruptions = new InterruptHandler({
    notify: note,
    isInRun: () => run !== undefined,
    onEarlyExit: () => reportEarlyExit(run?.resume),
  });

  async function begin(event: RunStartedEvent) {
    // Imported lazily: the reporters are slow to load, and commands such as `lab ssh` never start a run.
    const reporters = await import('./reporters/index.ts');
    const reporter = reporters.createRunReporter(await buildReporterOptions(event, flags, steps));
    run = { reporter, resume: event.resume, stopListening: interruptions.listen() };
  }

  async function end(): Promise<void> {
    await run?.reporter.end();
    readProgressLine.hide(false);
    run?.stopListening();
    run = undefined;
  }

  function show(event: SessionEvent): Promise<void> | undefined {
    if (event.event === 'run-began') return begin(event);
    if (event.event === 'run-ended') return end();
    // The reporter takes over from the progress line, except with --json, which reports only finished steps.
    if (event.event === 'outline' && !event.dryRun && !json) readProgressLine.hide(true);
    if (event.event === 'notice') note(event.message);
    else if (event.event === 'resource-failed') note(event.message);
    else if (event.event === 'unasked') printQuestionDetails(event.question);
    else run?.reporter.emit(event);
    return undefined;
  }

  const selection = { file, name, isNameFromEnv, mayBeNew, host, hypervisor, hosts, adopt, cookbook };
  setHintSelection(selection);
  return {
    ...selection,
    places,
    onEvent: show,
    onWait: waitProgressLine.begin,
    ask: (question) => waitProgressLine.hideDuring(promptForConfirmation(question)),
    signal: interruptions.signal,
    broken: interruptions.forceSignal,
    observe: createCommandObserver(debug),
    terminal: lendTerminalToSsh,
    program: labProgramArgv,
    runInterruptibly(work) {
      const stopListening = interruptions.listen();
      return work().finally(stopListening).finally(waitProgressLine.setActivity);
    },
  };
}
