import type { EngineEvent, StepInfo, StepEvent } from '../../model/event.ts';
import { groupStepFailures, type FailureGroup } from '../../model/failures.ts';
import { wrapMessage } from '../layout.ts';
import { stripTerminalCodes, pluralize, formatElapsed, indentLines, toPlainText } from '../../util/text.ts';
import { formatChapterHeading, type RunOutlineEvent, type TextStyler, formatStepTitle } from './format.ts';
import { type Advice, advise, indentHint, mapHintText, type Hint, joinHints } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

/** If more steps than this remain, only a count per chapter is printed. */
const MAX_LISTED_STEPS = 5;

type Outcome = StepEvent['verdict'] | 'passed' | 'skipped';

/** The result to display for a finished step. A test that ran successfully counts as passed, not as a change. */
export function getStepOutcome({ verdict, evidence, changes }: StepEvent): Outcome {
  if (evidence?.passed) return 'passed';
  return changes.some((change) => change.is === 'wait' && change.isSkipped) ? 'skipped' : verdict;
}

/** Tracks a run's outline and its running and finished steps. */
export class RunTracker {
  readonly #startedAt = performance.now();
  outline: RunOutlineEvent | undefined;
  readonly ended: StepEvent[] = [];
  readonly running = new Map<
    string,
    { readonly step: StepInfo; readonly startedAt: number; message: string; timeoutMs?: number }
  >();

  record(event: EngineEvent): void {
    if (event.event === 'outline') this.outline = event;
    if (event.event === 'started')
      this.running.set(event.id, { step: event, startedAt: performance.now(), message: '' });
    const running = 'id' in event ? this.running.get(event.id) : undefined;
    if (event.event === 'progress' && running)
      Object.assign(running, { message: event.message, timeoutMs: event.timeoutMs });
    if (event.event !== 'step') return;
    this.ended.push(event);
    this.running.delete(event.id);
  }

  listByOutcome(outcome: Outcome): StepEvent[] {
    return this.ended.filter((step) => getStepOutcome(step) === outcome);
  }

  /** Returns the unfinished steps in outline order. */
  remaining(): StepInfo[] {
    const ended = new Set(this.ended.flatMap(({ verdict, id }) => (verdict === 'pending' ? [] : [id])));
    return (this.outline?.chapters ?? []).flatMap(({ steps }) => steps.filter(({ id }) => !ended.has(id)));
  }

  /** Formats the step counts and elapsed time: `3 changed, 5 up to date, in 12.3 s`. */
  formatCounts(): string {
    const upToDate = this.listByOutcome('met').length;
    const changed = this.listByOutcome('change').length;
    const pending = this.listByOutcome('pending').length;
    const failed = this.listByOutcome('failed').length;
    const time = `in ${formatElapsed(performance.now() - this.#startedAt)}`;
    if (upToDate === this.outline?.chapters.flatMap(({ steps }) => steps).length)
      return `nothing to do: ${pluralize(upToDate, 'step')} up to date, ${time}`;
    const passed = this.listByOutcome('passed').length;
    const skipped = this.listByOutcome('skipped').length;
    const unchanged = [`${upToDate} up to date`, skipped && `${skipped} skipped`];
    const join = (...parts: readonly (string | number)[]) => parts.filter(Boolean).join(', ');
    if (!this.outline?.dryRun) return join(`${changed} changed`, passed && `${passed} passed`, ...unchanged, time);
    const more = [pending && `${pending} pending`, failed && `${failed} failed`];
    return `${join(`${changed} to change`, ...unchanged, ...more, time)}; no changes were made`;
  }
}

/**
 * Builds a run's closing summary. For an unsuccessful run, it reports what remains, what failed and how to resume.
 * After a permanent failure, rerunning would not help, so only the hint is shown.
 */
export function buildRunSummary(history: RunTracker, resume: Advice, paint: TextStyler) {
  if (!history.outline) return undefined;
  const failed = history.listByOutcome('failed');
  const failures = formatRunFailures(history, paint);
  const remaining = history.outline.dryRun ? [] : history.remaining();
  const succeeded = failures.length === 0 && remaining.length === 0;
  const changes = (['skipped', 'met', 'change'] as const)
    .flatMap((outcome) => history.listByOutcome(outcome))
    .flatMap((step) => step.changes);
  // Several guests may produce the same message.
  const messages = new Set(
    changes.flatMap((change) =>
      'notice' in change && change.notice
        ? wrapMessage(mapHintText(change.notice, stripTerminalCodes), process.stdout)
        : [],
    ),
  );
  if (succeeded || history.outline.dryRun)
    return { succeeded, text: [...messages, history.formatCounts(), ...failures].join('\n') };
  const lines = [
    ...messages,
    `${paint('bold', 'Done:')} ${history.formatCounts()}`,
    ...(remaining.length > 0 ? [`${paint('bold', 'Remaining:')} ${formatRemaining(history.outline, remaining)}`] : []),
    ...(failures.length > 0 ? failures : [paint('yellow', 'Interrupted.')]),
    ...(failed.some(({ failure }) => failure?.permanent)
      ? []
      : [`${paint('bold', 'To resume:')} ${formatCliHint(resume)}`]),
  ];
  return { succeeded, text: lines.join('\n') };
}

/** Formats each distinct failure with its hint. */
export const formatRunFailures = (history: RunTracker, paint: TextStyler): readonly string[] =>
  groupStepFailures(history.listByOutcome('failed')).map((reason) => wrapMessage(formatFailure(reason, paint)));

function formatFailure({ steps: [step, ...others], failure, isConflictList }: FailureGroup, paint: TextStyler): Hint {
  const time = step.ms >= 100 ? `, after ${formatElapsed(step.ms)}` : '';
  const what = isConflictList ? `Conflicts on ${step.host}` : `${formatStepTitle(step)}${time} (${step.id})`;
  return joinHints(
    [
      paint(['red', 'bold'], `Failed: ${what}`),
      indentLines(toPlainText(failure.message), 2),
      ...(failure.detail ?? []).map((line) => paint('dim', indentLines(toPlainText(line), 4))),
      ...(failure.hint
        ? [advise(`  ${paint('yellow', 'Hint:')} `, indentHint(mapHintText(failure.hint, stripTerminalCodes), 8))]
        : []),
      ...(others.length > 0 && !isConflictList
        ? [`  ${pluralize(others.length, 'more step')} failed for the same reason`]
        : []),
    ],
    '\n',
  );
}

function formatRemaining({ chapters }: RunOutlineEvent, remaining: readonly StepInfo[]): string {
  const lines = chapters.flatMap((chapter) => {
    const stepsLeft = remaining.filter((step) => step.chapter === chapter.id);
    if (stepsLeft.length === 0) return [];
    const what =
      remaining.length <= MAX_LISTED_STEPS
        ? stepsLeft.map(formatStepTitle).join('; ')
        : pluralize(stepsLeft.length, 'step');
    return [`  ${formatChapterHeading(chapter)}: ${what}`];
  });
  return [pluralize(remaining.length, 'step'), ...lines].join('\n');
}
