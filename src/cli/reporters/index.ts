import type { DryRunFacts, EngineEvent } from '../../model/event.ts';
import { toStepRecord } from '../../formats/change-output.ts';
import { PlainRunView } from './plain-view.ts';
import { formatRunFailures, RunTracker, buildRunSummary } from './summary.ts';
import type { TerminalRunView } from './terminal-view.ts';
import { createStyler } from './format.ts';
import { printMessage } from '../layout.ts';
import { type Advice, type Hint } from '../../model/hint.ts';
import { formatCliHint, formatJsonLine } from '../invocation.ts';

interface ReporterOptions {
  readonly json: boolean;
  /** Set to update stdout in place. The caller imports it, because listr2 is slow to load. */
  readonly TerminalView?: typeof TerminalRunView;
  readonly colours: boolean;
  /** Whether plain output omits the header and up-to-date steps. */
  readonly brief?: boolean;
  /** Must be a terminal if `TerminalView` is set. */
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  /** The command that resumes the run after a failure. */
  readonly resume: Advice;
  /** Set to display a dry run in compact form. */
  readonly short?: DryRunFacts;
}

interface View {
  handleEvent(event: EngineEvent): void;
  note?(message: string): void;
  close?(): void | Promise<void>;
}

/** Creates the reporter that displays a run's events and summary. */
export function createRunReporter(reporterOptions: ReporterOptions) {
  const { json, TerminalView, colours, brief = false, stdout, stderr, resume, short } = reporterOptions;
  const paint = createStyler(colours);
  const history = new RunTracker();
  const textView = () =>
    TerminalView ? new TerminalView(history, paint, stdout) : new PlainRunView(history, paint, stdout, brief);
  const shortView = (facts: DryRunFacts): View => ({
    handleEvent() {},
    async close() {
      if (!history.outline) return;
      // Imported lazily, because a real run does not need the wrapping library.
      const { formatCompactPlan } = await import('../dry-run/screen.ts');
      stdout.write(formatCompactPlan({ ...facts, outline: history.outline, steps: history.ended }, paint));
      const failures = formatRunFailures(history, paint);
      if (failures.length === 0) return;
      await flush(stdout);
      stderr.write(
        `\n${paint('red', 'This plan is incomplete, because the run would fail:')}\n${failures.join('\n\n')}\n`,
      );
    },
  });
  function createView(): View {
    if (json) return createJsonView(stdout);
    return short ? shortView(short) : textView();
  }
  const view = createView();
  return {
    emit(event: EngineEvent): void {
      history.record(event);
      view.handleEvent(event);
    },
    /** Shows a message unrelated to any event. Other code must not write to the terminal during a run. */
    note(message: Hint): void {
      if (view.note) view.note(formatCliHint(message));
      else printMessage(message, stderr);
    },
    /** Prints the summary. Resolves when all output is written. */
    async end(): Promise<void> {
      await view.close?.();
      const summary = json || short ? undefined : buildRunSummary(history, resume, paint);
      if (summary) (summary.succeeded ? stdout : stderr).write(`\n${summary.text}\n`);
      await Promise.all([flush(stdout), flush(stderr)]);
    },
  };
}

/** Resolves when all output is written, or when the reader has closed the pipe (`| head`). */
const flush = (output: NodeJS.WriteStream) => new Promise((resolve) => output.write('', resolve));

const createJsonView = (stdout: NodeJS.WriteStream) => ({
  handleEvent(event: EngineEvent) {
    if (event.event === 'step') stdout.write(formatJsonLine(toStepRecord(event)));
    if (event.event === 'summary') stdout.write(formatJsonLine(event));
  },
});
