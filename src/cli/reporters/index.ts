import type { DryRunFacts, Event } from '../../model/event.ts';
import { shownStep } from '../../formats/shown-changes.ts';
import { dryRunScreen } from '../dry-run/screen.ts';
import { PlainView } from './plain.ts';
import { failuresInWords, History, summaryOf } from './summary.ts';
import { TerminalView } from './terminal-view.ts';
import { painter } from './words.ts';

interface ReporterOptions {
  readonly json: boolean;
  /** Whether to overwrite the lines of stdout. */
  readonly tty: boolean;
  readonly colours: boolean;
  /** Whether the output for pipes leaves out its first line and the steps that are up to date. */
  readonly brief?: boolean;
  /** With `tty`, it must be a terminal. */
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  /** The command that resumes the run after a failure: `lab up --file x.yaml`. */
  readonly resume: string;
  /** The options that choose the lab, each after a blank. */
  readonly options?: string;
  /** Set for the short form of a dry run. */
  readonly short?: DryRunFacts;
}

interface View {
  tell(event: Event): void;
  note?(says: string): void;
  close?(): void | Promise<void>;
}

/** Shows a run to the user. */
export function reporterFor(chosen: ReporterOptions) {
  const { json, tty, colours, brief = false, stdout, stderr, resume, options = '', short } = chosen;
  const paint = painter(colours);
  const history = new History();
  const textView = () =>
    tty ? new TerminalView(history, paint, stdout) : new PlainView(history, paint, stdout, brief);
  const shortView = (facts: DryRunFacts): View => ({
    tell() {},
    close() {
      if (!history.outline) return;
      for (const failure of failuresInWords(history, options, paint)) stderr.write(`${failure}\n\n`);
      stdout.write(dryRunScreen({ ...facts, outline: history.outline, steps: history.ended }, paint));
    },
  });
  const view: View = json ? jsonView(stdout) : short ? shortView(short) : textView();
  return {
    emit(event: Event): void {
      history.note(event);
      view.tell(event);
    },
    /** Shows a message that belongs to no event. Other code must not write to the terminal during a run. */
    note(says: string): void {
      if (view.note) view.note(says);
      else stderr.write(`lab: ${says}\n`);
    },
    /** Prints the summary. Resolves when all output is written. */
    async end(): Promise<void> {
      await view.close?.();
      const summary = json || short ? undefined : summaryOf(history, { resume, options }, paint);
      if (summary) (summary.wentWell ? stdout : stderr).write(`\n${summary.text}\n`);
      await Promise.all([flushed(stdout), flushed(stderr)]);
    },
  };
}

/** Resolves when all output is written, or when the reader has closed the pipe (`| head`). */
const flushed = (output: NodeJS.WriteStream) => new Promise((resolve) => output.write('', resolve));

const jsonView = (stdout: NodeJS.WriteStream) => ({
  tell(event: Event) {
    if (event.event === 'step') stdout.write(`${JSON.stringify(shownStep(event))}\n`);
    if (event.event === 'summary') stdout.write(`${JSON.stringify(event)}\n`);
  },
});
