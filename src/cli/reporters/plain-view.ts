import type { EngineEvent, StepInfo, StepEvent } from '../../model/event.ts';
import { formatChange } from '../../formats/change-output.ts';
import { type RunTracker, getStepOutcome } from './summary.ts';
import { formatElapsed, indentLines, toPlainText } from '../../util/text.ts';
import { type OutlinedChapter, formatChapterHeading, type RunOutlineEvent, type TextStyler } from './format.ts';

/** The maximum width of the title column, in characters. */
const TITLE_WIDTH = 58;
/** An up-to-date chapter with more steps than this is collapsed into one line. */
const MAX_UNCOLLAPSED_STEPS = 3;

/**
 * The view for pipes, logs and `--dry-run --full`: one heading per chapter and one line per step.
 * Steps run in parallel but are printed in outline order, so each line is held back until all earlier steps have
 * finished.
 */
export class PlainRunView {
  readonly #history: RunTracker;
  readonly #paint: TextStyler;
  readonly #stdout: NodeJS.WriteStream;
  readonly #isBrief: boolean;
  /** The chapters not yet fully printed, starting with the current one. */
  #chapters: OutlinedChapter[] = [];
  /** How much of the current chapter has been printed. */
  #printed = { steps: 0, heading: false };
  readonly #ended = new Map<string, StepEvent>();
  readonly #widths = { title: 0, host: 0 };

  /** @param isBrief - whether to omit the header and up-to-date steps */
  constructor(history: RunTracker, paint: TextStyler, stdout: NodeJS.WriteStream, isBrief: boolean) {
    this.#history = history;
    this.#paint = paint;
    this.#stdout = stdout;
    this.#isBrief = isBrief;
  }

  handleEvent(event: EngineEvent): void {
    if (event.event === 'outline') this.#begin(event);
    if (event.event !== 'step') return;
    this.#ended.set(event.id, event);
    this.#printEnded(false);
  }

  close(): void {
    this.#printEnded(true);
  }

  #write(text: string): void {
    this.#stdout.write(`${text}\n`);
  }

  #isUpToDate({ id }: StepInfo): boolean {
    const step = this.#ended.get(id);
    return step !== undefined && getStepOutcome(step) === 'met';
  }

  #begin(outline: RunOutlineEvent): void {
    this.#chapters = [...outline.chapters];
    const steps = this.#chapters.flatMap((chapter) => chapter.steps);
    const width = (texts: string[]) => Math.max(0, ...texts.map((text) => text.length));
    this.#widths.title = Math.min(TITLE_WIDTH, width(steps.map(({ title }) => title)));
    this.#widths.host = width(steps.map(({ host }) => host));
    if (!this.#isBrief) this.#write(`Lab ${outline.lab} on ${outline.where}${outline.dryRun ? ' (dry run)' : ''}`);
  }

  /**
   * Prints every line that no longer needs to be held back.
   * @param isOver - whether the run has finished, in which case all lines are flushed
   */
  #printEnded(isOver: boolean): void {
    for (const chapter of [...this.#chapters]) {
      const { steps } = chapter;
      const isComplete = isOver || steps.every(({ id }) => this.#ended.has(id));
      // The chapter may still turn out to be collapsible.
      const mayCollapse =
        !this.#printed.heading && steps.every((step) => this.#isUpToDate(step) || !this.#ended.has(step.id));
      if (mayCollapse && !isComplete) return;
      if (
        mayCollapse &&
        steps.every((step) => this.#isUpToDate(step)) &&
        steps.length > MAX_UNCOLLAPSED_STEPS &&
        !this.#isBrief
      )
        this.#print(chapter, `  ${this.#paint('dim', `ok       all ${steps.length} steps`)}`);
      else this.#printSteps(chapter, isOver);
      if (!isComplete) return;
      this.#chapters.shift();
      this.#printed = { steps: 0, heading: false };
    }
  }

  /** Prints the current chapter's next steps, stopping at the first unfinished one. */
  #printSteps(chapter: OutlinedChapter, isOver: boolean): void {
    for (const { id } of chapter.steps.slice(this.#printed.steps)) {
      const step = this.#ended.get(id);
      if (!step && !isOver) return;
      if (step) this.#printStep(chapter, step);
      this.#printed.steps++;
    }
  }

  #printStep(chapter: OutlinedChapter, step: StepEvent): void {
    const { verdict, changes } = step;
    const dryRun = this.#history.outline?.dryRun ?? false;
    // Only a dry run prints pending steps. After a real run, the summary lists them.
    if (verdict === 'pending' && !dryRun) return;
    if (verdict === 'met' && this.#isBrief) return;
    this.#print(chapter, this.#formatStep(step, dryRun));
    if (!dryRun) return;
    if (verdict === 'pending' && changes.length > 0)
      this.#write(this.#paint('dim', '           planned changes (applied only if still needed):'));
    for (const change of changes) this.#write(this.#colourDiff(indentLines(formatChange(change), 11)));
  }

  /** Prints a line, preceded by the chapter heading if this is the chapter's first. */
  #print(chapter: OutlinedChapter, text: string): void {
    if (!this.#printed.heading) this.#write(`\n${this.#paint('bold', formatChapterHeading(chapter))}`);
    this.#printed.heading = true;
    this.#write(text);
  }

  #formatStep(step: StepEvent, dryRun: boolean): string {
    const { title, host, ms, waitsFor, failure, evidence } = step;
    const [word, colour] = {
      met: ['ok', 'dim'] as const,
      change: [dryRun ? 'change' : 'changed', 'green'] as const,
      passed: ['passed', 'green'] as const,
      skipped: ['skipped', 'yellow'] as const,
      pending: ['pending', 'yellow'] as const,
      failed: ['FAILED', 'red'] as const,
    }[getStepOutcome(step)];
    const details = [
      waitsFor && `depends on ${waitsFor}`,
      failure && toPlainText(failure.message).split('\n')[0],
      evidence && toPlainText(evidence.message),
      ms >= 100 && formatElapsed(ms),
    ];
    const text = details.filter(Boolean).join(' · ');
    const columns = [this.#paint(colour, word.padEnd(7)), title.padEnd(this.#widths.title)];
    return `  ${[...columns, ...(text ? [host.padEnd(this.#widths.host), text] : [host])].join('  ')}`;
  }

  #colourDiff(text: string): string {
    const colours = { '+': 'green', '-': 'red', '@': 'cyan', '!': 'redBright' } as const;
    // Changes are indented by 11 columns, and diffs in them by 13.
    return text.replace(/^ {11,13}([-+@!]).*$/gm, (line, sign: keyof typeof colours) =>
      this.#paint(colours[sign], line),
    );
  }
}
