import { chapterIds } from '../../../recipes/ids.ts';
import type { StepEvent } from '../../model/event.ts';
import { counted, tidy, withAnd } from '../../model/text.ts';
import { heading, type OutlinedChapter, type Paint, titleAndHost } from '../reporters/words.ts';
import { type DryRun, isNeverFolded, type ShownAs, type Sorted, sorted } from './plan.ts';
import { withoutRepeats } from './repeats.ts';
import { flowed, hostWidth, type Row, rowsOf, screenWidth } from './rows.ts';
import { type Block, sumOf } from './sum.ts';

/** A step, with its changes sorted into those that the screen shows and those that it counts. */
interface SortedStep extends Sorted {
  readonly step: StepEvent;
}

/** People can check a plan with this many lines. */
const screenHeight = 80;

const paragraph = (text: string) => flowed('', text, screenWidth);

/** The short form of a dry run. It shows or counts each change of the plan, and reads nothing else. */
export function dryRunScreen(plan: DryRun, paint: Paint): string {
  const { outline } = plan;
  const chapters = outline.chapters.map((chapter) => ({
    chapter,
    steps: plan.steps.filter((step) => step.chapter === chapter.id).map((step) => sortedStep(step, plan)),
  }));
  const left = chapters.filter(({ steps }) => steps.some(({ step }) => step.verdict !== 'met'));
  const title = paragraph(`Lab ${outline.lab} on ${outline.where}: what lab would do; nothing was touched`);
  const notes = plan.steps.flatMap(({ changes }) => changes.flatMap((one) => ('tells' in one && one.tells) || []));
  const told = [...new Set(notes)].flatMap((note) => paragraph(tidy(note)));
  if (left.length === 0)
    return textOf([title, [...told, `nothing to do: ${counted(plan.steps.length, 'step')} up to date`]]);

  const isInGuest = ({ step, shown }: SortedStep) =>
    step.verdict === 'later' && shown.length > 0 && plan.guests.some(({ name }) => name === step.host);
  const firstInGuests = left.find(({ steps }) => steps.some(isInGuest));
  const body = left.flatMap((one) => [
    one === firstInGuests
      ? paragraph('From here on, lab looks into the running guests first, and leaves out what is done.')
      : [],
    chapterLines(one.chapter, one.steps, plan, paint),
  ]);
  const steps = chapters.flatMap((one) => one.steps);
  const top = [title, failureLines(plan, paint), progressLines(plan)];
  const end = [...lastLines(steps, plan, paint), ...told, ...howToSeeAll(steps, plan)];
  const spacious = textOf([...top, ...body, end]);
  // The blank lines between chapters go first.
  return spacious.trimEnd().split('\n').length <= screenHeight ? spacious : textOf([...top, body.flat(), end]);
}

const textOf = (paragraphs: readonly (readonly string[])[]) =>
  `${paragraphs.flatMap((lines) => (lines.length > 0 ? lines.join('\n') : [])).join('\n\n')}\n`;

/** lab builds a sandbox in its own directory. So the titles of these steps stand for most of their changes. */
function sortedStep(step: StepEvent, plan: DryRun): SortedStep {
  const { shown, folded } = sorted(step, plan);
  if (step.chapter !== 'sandbox') return { step, shown, folded };
  const grave = shown.filter((change) => isNeverFolded(change) || ('makes' in change && change.makes !== undefined));
  return { step, shown: grave, folded: folded + shown.length - grave.length };
}

function failureLines({ steps }: DryRun, paint: Paint): readonly string[] {
  const failed = steps.filter(({ verdict }) => verdict === 'failed');
  const text = failed.map(titleAndHost).join('; ');
  return failed.length === 0 ? [] : flowed('FAILED: ', text, screenWidth).map((line) => paint('red', line));
}

/** What is done of a lab that is half built, and where the last run stopped. */
function progressLines({ outline: { chapters }, steps, stoppedAt }: DryRun): readonly string[] {
  const isDone = ({ id }: OutlinedChapter) => steps.every((step) => step.chapter !== id || step.verdict === 'met');
  // A last chapter without work is no sign that a run has begun.
  const done = chapters
    .slice(
      0,
      chapters.findLastIndex((chapter) => !isDone(chapter)),
    )
    .some(isDone)
    ? chapters.filter(isDone)
    : [];
  const stopped = steps.filter(({ id, verdict }) => stoppedAt.includes(id) && verdict !== 'met');
  return [
    ...(done.length > 0 ? flowed('Done: ', done.map(heading).join('; '), screenWidth) : []),
    ...(stopped.length > 0
      ? flowed('The last run stopped at: ', stopped.map(titleAndHost).join('; '), screenWidth)
      : []),
  ];
}

function chapterLines(
  chapter: OutlinedChapter,
  steps: readonly SortedStep[],
  plan: DryRun,
  paint: Paint,
): readonly string[] {
  const withRows = steps.flatMap(({ step, shown }) => (shown.length > 0 ? { step, rows: rowsOf(shown) } : []));
  const titled = steps.filter(
    ({ step, shown, folded }) => step.chapter === 'sandbox' && shown.length === 0 && folded > 0,
  );
  const checks = steps.flatMap(
    ({ step }) => (step.verdict === 'met' && /^Check (?:that )?(.*)/.exec(step.title)?.[1]) || [],
  );
  const rows: readonly Row[] = [
    ...(checks.length > 0 && chapter === plan.outline.chapters[0]
      ? [{ on: 'ok', lines: flowed('', checks.join('; ')) }]
      : []),
    ...(titled[0]
      ? [{ on: titled[0].step.host, lines: flowed('* ', titled.map(({ step }) => step.title).join('; ')) }]
      : []),
    ...withoutRepeats(withRows, plan),
  ];
  if (rows.length === 0) return [];
  return [paint('bold', heading(chapter)), ...rows.flatMap((row, n) => rowLines(row, rows[n - 1], paint))];
}

/** The colours of `git diff`, by the sign of a line. */
const colours = { '+': 'green', '-': 'red', '@': 'cyan', '~': 'bold', '!': 'redBright' } as const;

function rowLines({ on, lines }: Row, above: Row | undefined, paint: Paint): readonly string[] {
  const label = on === above?.on ? '' : `  ${on}`;
  const isLong = label.length >= hostWidth;
  const coloured = lines.map((line) => {
    const sign = /^\$ rm /.test(line) ? '-' : /^(?: {2})?([-+@~!])/.exec(line)?.[1];
    return sign === undefined ? line : paint(colours[sign as keyof typeof colours], line);
  });
  return [
    ...(isLong ? flowed('  ', on, screenWidth) : []),
    ...coloured.map((line, n) => (n === 0 && !isLong ? label : '').padEnd(hostWidth) + line),
  ];
}

/** The sum, and what lab does not know yet. */
function lastLines(steps: readonly SortedStep[], plan: DryRun, paint: Paint): readonly string[] {
  const { sandbox, guests } = plan;
  const onHosts = plan.steps.filter(({ host }) => !guests.some(({ name }) => name === host));
  const hosts = [...new Set(onHosts.map(({ host }) => host))].filter((host) => host !== sandbox?.machine);
  const isUnread = (host: string) =>
    onHosts.every(
      (step) => step.host !== host || (step.verdict === 'later' && !step.changes.some(({ is }) => is === 'file')),
    );
  const unread = hosts.filter(isUnread);
  const hasFailed = plan.steps.some(({ verdict }) => verdict === 'failed');
  const shown = steps.flatMap((one) => one.shown);
  const blocks: readonly Block[] = [
    ...(sandbox
      ? [
          {
            heading: `On ${sandbox.machine === 'local' ? 'this machine' : sandbox.machine}`,
            changes: [...forSandbox(steps, sandbox), ...shown.filter(({ on }) => on === sandbox.machine)],
          },
        ]
      : []),
    {
      heading: sandbox ? 'In the sandbox' : `On ${withAnd(hosts) || 'the host'}`,
      changes: shown.filter(({ on }) => on !== sandbox?.machine),
    },
  ];
  return [
    ...sumOf(blocks, plan, !hasFailed && unread.length === 0).map((line) =>
      /^\S.*:$/.test(line) ? paint('bold', line) : line,
    ),
    ...(unread.length > 0
      ? paragraph(`lab can read ${withAnd(unread)} only after the start. Then it does what is missing there.`)
      : []),
    ...(hasFailed ? [paint('red', 'The run would fail: see the first lines. This plan is not complete.')] : []),
  ];
}

/** One change that stands for the files of a sandbox in the sum, if the plan builds any. */
function forSandbox(
  steps: readonly SortedStep[],
  { machine, directory }: NonNullable<DryRun['sandbox']>,
): readonly ShownAs[] {
  const changes = steps.flatMap(({ step }) => (step.chapter === 'sandbox' ? step.changes : []));
  const atFirst = changes.reduce((sum, change) => sum + (('room' in change && change.room?.atFirst) || 0), 0);
  const makes = `the sandbox in ${directory}, and its systems in lab's cache`;
  return atFirst > 0 ? [{ is: 'command', argv: ['true'], on: machine, makes, room: { atFirst } }] : [];
}

function howToSeeAll(steps: readonly SortedStep[], { outline, directory }: DryRun): readonly string[] {
  const folded = steps.reduce((sum, one) => sum + one.folded, 0);
  const number = outline.chapters.map(({ id }) => id).filter((id) => /^\d+$/.test(id));
  return [
    ...(folded > 0
      ? paragraph(`Not shown: ${counted(folded, 'change')} for lab itself (temporary names, marks, and ${directory}).`)
      : []),
    `To see every command and file, add --full.${number.length > 4 ? ` For one chapter, add --full --only ${chapterIds.guests}.` : ''}`,
  ];
}
