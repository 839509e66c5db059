import { color, DefaultRenderer, figures, Listr, ListrLogger, type ListrTaskWrapper, ProcessOutput } from 'listr2';
import type { EngineEvent } from '../../model/event.ts';
import { createRawStream } from '../terminal.ts';
import { formatTiming } from '../timing.ts';
import { type RunTracker, getStepOutcome } from './summary.ts';
import { formatElapsed, toPlainText } from '../../util/text.ts';
import { type OutlinedChapter, formatChapterHeading, type TextStyler, formatStepTitle } from './format.ts';
import { redactSecrets } from '../../model/redact.ts';

/** The icons of tasks whose chapter has finished, but which stay open to keep their place. */
const earlyIcons = new WeakMap<object, string>();

/** A listr2 renderer that skips listr2's own TTY detection. */
class Renderer extends DefaultRenderer {
  static override nonTTY = true as const;

  /** All tasks start at once, so show the spinner only while one of the chapter's steps is running. */
  protected override style(...[task, isOutput]: Parameters<DefaultRenderer['style']>): string {
    if (task.isStarted() && !task.output) return earlyIcons.get(task) ?? color.dim(figures.squareSmallFilled);
    return super.style(task, isOutput);
  }
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- listr2 gives its renderers' types no other name here
type Task = ListrTaskWrapper<unknown, any, any>;

const verdicts = {
  change: 'changed',
  passed: 'passed',
  met: 'up to date',
  skipped: 'skipped',
  failed: 'failed',
} as const;

/** The interactive view. Each chapter is a listr2 task that does no work itself and only reflects events. */
export class TerminalRunView {
  readonly #history: RunTracker;
  readonly #paint: TextStyler;
  readonly #screen: NodeJS.WriteStream;
  /** The latest message passed to `note`, if any. */
  #lastNote: readonly string[] = [];
  /** The unfinished chapters' tasks, in order. Calling `end` completes a task. */
  readonly #open = new Map<OutlinedChapter, { readonly task: Task; readonly end: () => void }>();
  #list: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  // Redraw on a timer: a run emits hundreds of events, and elapsed times change even when there are none.
  readonly #timer = setInterval(() => this.#draw(), 100).unref();

  constructor(history: RunTracker, paint: TextStyler, stdout: NodeJS.WriteStream) {
    this.#history = history;
    this.#paint = paint;
    this.#screen = createRawStream(stdout);
  }

  handleEvent(event: EngineEvent): void {
    if (event.event === 'outline') this.#begin(event.chapters);
  }

  note(message: string): void {
    this.#lastNote = [this.#paint('yellow', message)];
    this.#draw();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#isClosed = true;
    this.#draw();
    await this.#list;
  }

  #listFinishedSteps({ id }: OutlinedChapter) {
    return this.#history.ended.filter(({ chapter, verdict }) => chapter === id && verdict !== 'pending');
  }

  #listFailedSteps(chapter: OutlinedChapter) {
    return this.#listFinishedSteps(chapter).filter(({ verdict }) => verdict === 'failed');
  }

  #countRemaining(chapter: OutlinedChapter): number {
    return chapter.steps.length - this.#listFinishedSteps(chapter).length;
  }

  #begin(chapters: readonly OutlinedChapter[]): void {
    const tasks = chapters.map((chapter) => ({
      title: this.#formatTitle(chapter),
      task: async (_: unknown, task: Task) => {
        await new Promise<void>((end) => {
          this.#open.set(chapter, { task, end });
          this.#draw();
        });
        const failed = this.#listFailedSteps(chapter);
        if (failed.length > 0)
          throw new Error(
            failed.map((step) => `Step "${formatStepTitle(step)}" failed after ${formatElapsed(step.ms)}`).join('; '),
          );
        if (this.#countRemaining(chapter) > 0) task.skip(this.#formatTitle(chapter));
      },
    }));
    const logger = new ListrLogger({ useIcons: true, processOutput: new ProcessOutput(this.#screen, this.#screen) });
    this.#list = new Listr(tasks, {
      concurrent: true,
      exitOnError: false,
      // `InterruptHandler` handles Ctrl-C.
      registerSignalListeners: false,
      renderer: Renderer,
      rendererOptions: { logger, icon: { OUTPUT: ' ' }, collapseErrors: false, formatOutput: 'truncate' },
    }).run();
  }

  /** Formats a chapter heading with counts: `4 Guest definitions · 2 changed, 1 up to date, 2 to go`. */
  #formatTitle(chapter: OutlinedChapter): string {
    const steps = this.#listFinishedSteps(chapter);
    const counts = Object.entries(verdicts).map(
      ([name, words]) => [steps.filter((step) => getStepOutcome(step) === name).length, words] as const,
    );
    const shownCounts = [...counts, [this.#countRemaining(chapter), 'to go'] as const].filter(([count]) => count > 0);
    return (
      formatChapterHeading(chapter) + this.#paint('dim', ` · ${shownCounts.map((words) => words.join(' ')).join(', ')}`)
    );
  }

  /** Formats one line for each of a chapter's running steps. */
  #formatRunningSteps({ id }: OutlinedChapter): string[] {
    const running = [...this.#history.running.values()].filter(({ step }) => step.chapter === id);
    return running.map(({ step, startedAt, message, timeoutMs }) => {
      const time = formatTiming(performance.now() - startedAt, timeoutMs);
      const activity = message && `: ${toPlainText(message).replace(/\s+/g, ' ')}`;
      return `${this.#paint('cyan', '●')} ${formatStepTitle(step)} ${this.#paint('dim', time)}${activity}`;
    });
  }

  #draw(): void {
    // Leave a line for each chapter and one for the cursor.
    let freeRows = Math.max(3, (this.#screen.rows || 24) - (this.#history.outline?.chapters.length ?? 0) - 1);
    // The note appears under the first unfinished chapter.
    let note = this.#lastNote;
    for (const [chapter, { task, end }] of this.#open) {
      // listr2 redraws the whole screen on every assignment, so assign only what has changed.
      if (task.title !== this.#formatTitle(chapter)) task.title = this.#formatTitle(chapter);
      const isFinished = this.#countRemaining(chapter) === 0;
      // listr2 moves a task above all unfinished ones when it ends, so tasks must end in order.
      if (this.#isClosed || (isFinished && this.#open.keys().next().value === chapter)) {
        this.#open.delete(chapter);
        end();
        continue;
      }
      if (isFinished) {
        const hasFailed = this.#listFailedSteps(chapter).length > 0;
        earlyIcons.set(task.task, hasFailed ? color.red(figures.cross) : color.green(figures.tick));
      }
      // listr2 truncates the lines, after which the stream would not recognise a secret.
      const lines = [...note, ...this.#formatRunningSteps(chapter)].slice(0, freeRows).map(redactSecrets);
      if (((task.output as string | undefined) ?? '') !== lines.join('\n')) task.output = lines.join('\n');
      freeRows -= lines.length;
      note = [];
    }
  }
}
