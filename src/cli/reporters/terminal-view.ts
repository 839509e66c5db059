import { color, DefaultRenderer, figures, Listr, ListrLogger, type ListrTaskWrapper, ProcessOutput } from 'listr2';
import type { Event } from '../../model/event.ts';
import { withCursor } from '../terminal.ts';
import type { History } from './summary.ts';
import { elapsed, tidy } from '../../model/text.ts';
import { type OutlinedChapter, heading, type Paint, titleAndHost } from './words.ts';

/** A renderer for listr2 that does not check again whether stdout is a terminal. */
class Renderer extends DefaultRenderer {
  static override nonTTY = true as const;

  /** All tasks start at once. A task gets the spinner only while a step of its chapter runs. */
  protected override style(...[task, isOutput]: Parameters<DefaultRenderer['style']>): string {
    if (task.isStarted() && !task.output) return color.dim(figures.squareSmallFilled);
    return super.style(task, isOutput);
  }
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- listr2 gives its renderers' types no other name here
type Task = ListrTaskWrapper<unknown, any, any>;

const verdicts = { change: 'changed', met: 'up to date', failed: 'failed' } as const;

/** The output for a terminal: each chapter is a task of listr2. The tasks do no work. They wait for events. */
export function terminalView(history: History, paint: Paint, stdout: NodeJS.WriteStream) {
  const screen = withCursor(stdout);
  /** The last message of `note`. Empty before the first one. */
  let lastNote: readonly string[] = [];
  /** The tasks of the chapters that have not ended, in their order. `end` ends the task. */
  const open = new Map<OutlinedChapter, { readonly task: Task; readonly end: () => void }>();
  let list: Promise<unknown> = Promise.resolve();
  let isClosed = false;
  // Draw by the clock and not after each event, because a run has hundreds of events, and the elapsed times change without any.
  const timer = setInterval(draw, 100).unref();

  const endedIn = ({ id }: OutlinedChapter) =>
    history.ended.filter(({ chapter, verdict }) => chapter === id && verdict !== 'later');
  const remaining = (chapter: OutlinedChapter) => chapter.nodes.length - endedIn(chapter).length;

  function begin(chapters: readonly OutlinedChapter[]): void {
    const tasks = chapters.map((chapter) => ({
      title: titleOf(chapter),
      task: async (_: unknown, task: Task) => {
        await new Promise<void>((end) => {
          open.set(chapter, { task, end });
          draw();
        });
        const failed = endedIn(chapter).filter(({ verdict }) => verdict === 'failed');
        if (failed.length > 0)
          throw new Error(failed.map((step) => `${titleAndHost(step)} failed after ${elapsed(step.ms)}`).join('; '));
        if (remaining(chapter) > 0) task.skip(titleOf(chapter));
      },
    }));
    const logger = new ListrLogger({ useIcons: true, processOutput: new ProcessOutput(screen, screen) });
    list = new Listr(tasks, {
      concurrent: true,
      exitOnError: false,
      // interruptions.ts handles Ctrl-C.
      registerSignalListeners: false,
      renderer: Renderer,
      rendererOptions: { logger, icon: { OUTPUT: ' ' }, collapseErrors: false, formatOutput: 'truncate' },
    }).run();
  }

  /** A chapter with counts: `4 The guests · 2 changed, 1 up to date, 2 to go`. */
  function titleOf(chapter: OutlinedChapter): string {
    const steps = endedIn(chapter);
    const counts = Object.entries(verdicts).map(
      ([name, words]) => [steps.filter(({ verdict }) => verdict === name).length, words] as const,
    );
    const shownCounts = [...counts, [remaining(chapter), 'to go'] as const].filter(([count]) => count > 0);
    return heading(chapter) + paint('dim', ` · ${shownCounts.map((words) => words.join(' ')).join(', ')}`);
  }

  /** A line for each running step of a chapter. */
  function runningIn({ id }: OutlinedChapter): string[] {
    const running = [...history.running.values()].filter(({ node }) => node.chapter === id);
    return running.map(({ node, began, says }) => {
      const seconds = Math.floor((performance.now() - began) / 1000);
      const time = seconds < 100 ? `${seconds} s` : elapsed(seconds * 1000);
      const doing = says && `: ${tidy(says).replace(/\s+/g, ' ')}`;
      return `${paint('cyan', '●')} ${titleAndHost(node)} ${paint('dim', time)}${doing}`;
    });
  }

  function draw(): void {
    // Leave a line for each chapter and one for the cursor.
    let room = Math.max(3, (stdout.rows || 24) - (history.outline?.chapters.length ?? 0) - 1);
    // The note stands below the first chapter that has not ended.
    let note = lastNote;
    for (const [chapter, { task, end }] of open) {
      // listr2 draws the whole screen after each assignment, so assign only what has changed.
      if (task.title !== titleOf(chapter)) task.title = titleOf(chapter);
      if (isClosed || remaining(chapter) === 0) {
        open.delete(chapter);
        end();
        continue;
      }
      const lines = [...note, ...runningIn(chapter)].slice(0, room);
      if ((task.output ?? '') !== lines.join('\n')) task.output = lines.join('\n');
      room -= lines.length;
      note = [];
    }
  }

  return {
    tell(event: Event): void {
      if (event.event === 'outline') begin(event.chapters);
    },
    note(says: string): void {
      lastNote = [paint('yellow', says)];
      draw();
    },
    async close(): Promise<void> {
      clearInterval(timer);
      isClosed = true;
      draw();
      await list;
    },
  };
}
