import { chapterIds, preflightChapterId, hostsChapterId } from '../../model/ids.ts';
import { pluralize, stripTerminalCodes, toPlainText } from '../../util/text.ts';
import { formatChapterHeading, type OutlinedChapter, type TextStyler, formatStepTitle } from '../reporters/format.ts';
import { getStepOutcome } from '../reporters/summary.ts';
import { formatFullPlanHint, formatPlanFooter } from './footer.ts';
import { type DryRunPlan, isGuestInPlan, listChangedPaths, type DisplayedStep, toDisplayedStep } from './plan.ts';
import { mergeRepeatedRows } from './merge-rows.ts';
import { wrapWithPrefix, hostColumnWidth, wrapParagraph, type PlanRow, buildChangeRows, getPlanWidth } from './rows.ts';
import { mapHintText, uniqueHints } from '../../model/hint.ts';
import { wrapMessage } from '../layout.ts';
import { formatCliHint } from '../invocation.ts';

/** The target length in lines, short enough for a plan to be reviewed easily. */
const screenHeight = 80;

/** Formats the compact form of a dry run, in which every planned change is either shown or counted. Does no I/O. */
export function formatCompactPlan(plan: DryRunPlan, paint: TextStyler): string {
  const { outline } = plan;
  const chapters = outline.chapters.map((chapter) => ({
    chapter,
    steps: plan.steps.filter((step) => step.chapter === chapter.id).map((step) => toDisplayedStep(step, plan)),
  }));
  const remaining = chapters.filter(({ steps }) => steps.some(({ step }) => step.verdict !== 'met'));
  const title = wrapParagraph(`Lab ${outline.lab} on ${outline.where} (dry run)`);
  const notes = [
    ...listNotices(plan.steps.filter(({ chapter }) => chapter !== preflightChapterId)),
    ...listWaits(plan),
  ];
  const screen = { isTTY: true, columns: getPlanWidth() };
  const noteLines = uniqueHints(notes).map((note) => wrapMessage(mapHintText(note, stripTerminalCodes), screen));
  if (remaining.length === 0)
    return joinParagraphs([
      title,
      formatEdits(plan, paint),
      [
        ...noteLines,
        ...wrapParagraph(`nothing to do: ${pluralize(plan.steps.length, 'step')} up to date; no changes were made`),
      ],
    ]);

  const isInGuest = ({ step, visible }: DisplayedStep) =>
    step.verdict === 'pending' && visible.length > 0 && isGuestInPlan(step.host, plan);
  const firstInGuests = remaining.find(({ steps }) => steps.some(isInGuest));
  const body = remaining.flatMap((item) => [
    item === firstInGuests
      ? wrapParagraph('The steps below will be evaluated once the guests are running, and skipped if already done.')
      : [],
    formatChapter(item.chapter, item.steps, plan, paint),
  ]);
  const steps = chapters.flatMap((item) => item.steps);
  const top = [title, formatEdits(plan, paint), formatProgress(plan)];
  const end = [...formatPlanFooter(steps, plan, paint), ...noteLines, ...formatFullPlanHint(steps, plan)];
  const spacious = joinParagraphs([...top, ...body, end]);
  // If the output is too long, drop the blank lines between chapters.
  return spacious.trimEnd().split('\n').length <= screenHeight ? spacious : joinParagraphs([...top, body.flat(), end]);
}

const joinParagraphs = (paragraphs: readonly (readonly string[])[]) =>
  `${paragraphs.flatMap((lines) => (lines.length > 0 ? lines.join('\n') : [])).join('\n\n')}\n`;

const listNotices = (steps: DryRunPlan['steps']) =>
  steps.flatMap(({ changes }) =>
    changes.flatMap((change) => ('notice' in change && change.notice ? [change.notice] : [])),
  );

/** Says what `lab up` would wait for, if it has nothing else to do. The plan would otherwise be empty. */
function listWaits({ steps }: DryRunPlan): readonly string[] {
  const changes = steps.flatMap((step) => (step.verdict === 'met' ? [] : step.changes));
  const hasWork = steps.some(
    ({ chapter, changes }) => chapter !== chapterIds.health && changes.some(({ is }) => is !== 'wait'),
  );
  if (hasWork) return [];
  return changes.flatMap((change) =>
    change.is === 'wait' && change.problem ? `The lab is not ready: ${change.problem}` : [],
  );
}

const listEdits = ({ steps }: DryRunPlan) => listNotices(steps.filter(({ chapter }) => chapter === preflightChapterId));

function formatEdits(plan: DryRunPlan, paint: TextStyler): readonly string[] {
  const lines = listEdits(plan).flatMap((edit) =>
    wrapWithPrefix('  ', toPlainText(formatCliHint(edit)), getPlanWidth()),
  );
  return lines.length === 0 ? [] : [paint('bold', 'Edits to lab.yaml'), ...lines];
}

/** Reports which chapters of a partially built lab are complete, and where the last run stopped. */
function formatProgress(plan: DryRunPlan): readonly string[] {
  const { outline, steps, stoppedAt, directory } = plan;
  const isDone = ({ id }: OutlinedChapter) =>
    id !== preflightChapterId && steps.every((step) => step.chapter !== id || step.verdict === 'met');
  // Even a new lab can have chapters with nothing to do. It is recognised by its missing state directory.
  const labExists = !steps.flatMap(({ changes }) => changes.flatMap(listChangedPaths)).includes(directory);
  const done = labExists && listEdits(plan).length === 0 ? outline.chapters.filter(isDone) : [];
  const stopped = steps.filter(({ id, verdict }) => stoppedAt.includes(id) && verdict !== 'met');
  return [
    ...(done.length > 0 ? wrapWithPrefix('Done: ', done.map(formatChapterHeading).join('; '), getPlanWidth()) : []),
    ...(stopped.length > 0
      ? wrapWithPrefix('The last run stopped at: ', stopped.map(formatStepTitle).join('; '), getPlanWidth())
      : []),
  ];
}

/** Builds a row that lists the host checks that passed, taken from their step titles. */
function buildChecksRow(plan: DryRunPlan): readonly PlanRow[] {
  const met = plan.steps.filter((step) => getStepOutcome(step) === 'met' && !isGuestInPlan(step.host, plan));
  const checks = new Set(
    met.flatMap(({ title }) => /^Check (?:that )?(.*)/.exec(title)?.[1]?.replace(/^for /, 'no ') ?? []),
  );
  return checks.size > 0 ? [{ on: 'ok', lines: wrapWithPrefix('', [...checks].join('; ')) }] : [];
}

/** Builds a row with the titles of the sandbox steps whose changes are all hidden. */
function buildTitlesRow(steps: readonly DisplayedStep[]): readonly PlanRow[] {
  const titled = steps.filter(
    ({ step, visible, hiddenCount }) => step.chapter === hostsChapterId && visible.length === 0 && hiddenCount > 0,
  );
  const titles = titled.map(({ step }) => step.title).join('; ');
  return titled[0] ? [{ on: titled[0].step.host, lines: wrapWithPrefix('* ', titles) }] : [];
}

function formatChapter(chapter: OutlinedChapter, steps: readonly DisplayedStep[], plan: DryRunPlan, paint: TextStyler) {
  const withRows = steps.flatMap(({ step, visible }) =>
    visible.length > 0 ? { step, rows: buildChangeRows(visible) } : [],
  );
  const rows = [
    ...(chapter.id === chapterIds.prerequisites && listEdits(plan).length === 0 ? buildChecksRow(plan) : []),
    ...buildTitlesRow(steps),
    ...mergeRepeatedRows(withRows, plan),
  ];
  if (rows.length === 0) return [];
  return [
    paint('bold', formatChapterHeading(chapter)),
    ...rows.flatMap((row, n) => formatRow(row, rows[n - 1], paint)),
  ];
}

/** `git diff` colours, keyed by a line's leading symbol. */
const colours = { '+': 'green', '-': 'red', '@': 'cyan', '~': 'bold', '!': 'redBright' } as const;

function formatRow({ on, lines }: PlanRow, above: PlanRow | undefined, paint: TextStyler): readonly string[] {
  const label = on === above?.on ? '' : `  ${on}`;
  const isLong = label.length >= hostColumnWidth;
  const coloured = lines.map((line) => {
    const sign = /^\$ rm /.test(line) ? '-' : /^(?: {2})?([-+@~!])/.exec(line)?.[1];
    return sign === undefined ? line : paint(colours[sign as keyof typeof colours], line);
  });
  return [
    ...(isLong ? wrapWithPrefix('  ', on, getPlanWidth()) : []),
    ...coloured.map((line, n) => (n === 0 && !isLong ? label : '').padEnd(hostColumnWidth) + line),
  ];
}
