import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { TerminalRunView } from '../../src/cli/reporters/terminal-view.ts';
import { createRunReporter } from '../../src/cli/reporters/index.ts';
import type { EngineEvent } from '../../src/model/event.ts';
import {
  boot,
  clone,
  failedRunEvents,
  createStepInfo,
  other,
  createOutlineEvent,
  runWithPassedTest,
  createStepEvent,
  createUniformRun,
} from './sample-runs.ts';
import { createTestTerminal } from './screen.ts';
import { labUp } from '../../src/model/hint.ts';

const waitOptions = { timeout: 20_000 };

function createTerminalReporter(columns = 80, rows = 24) {
  const screen = createTestTerminal(columns, rows);
  const { stream } = screen;
  const options = { json: false, TerminalView: TerminalRunView, colours: true, resume: labUp };
  return { ...screen, reporter: createRunReporter({ ...options, stdout: stream, stderr: stream }) };
}

async function renderEvents(events: readonly EngineEvent[]) {
  const { reporter, text } = createTerminalReporter();
  for (const event of events) reporter.emit(event);
  await reporter.end();
  return text();
}

describe('a terminal', () => {
  it('ends with one line per chapter and the outcome', async () => {
    expect(await renderEvents(createUniformRun('change'))).toMatch(
      new RegExp(
        /^✔ 0 Before you begin · 4 changed\n/.source +
          /✔ 4 The guests · 3 changed\n/.source +
          /✔ 6 Boot · 3 changed\n/.source +
          /✔ 7 The fencing host · 4 changed\n\n/.source +
          /14 changed, 0 up to date, in \d\.\d s$/.source,
      ),
    );
  });

  it('counts passed tests separately from changes', async () => {
    expect(await renderEvents(runWithPassedTest)).toMatch(
      /^✔ 8 Fence test · 1 changed, 1 passed, 1 up to date\n\n1 changed, 1 passed, 1 up to date, in \d\.\d s$/,
    );
  });

  it('after a failure, shows what failed where, what remains and how to resume', async () => {
    expect((await renderEvents(failedRunEvents)).replace(/in \d\.\d s/, 'in 0.1 s'))
      .toBe(`✔ 0 Before you begin · 4 up to date
✔ 4 The guests · 2 changed, 1 up to date
✖ 6 Boot · 1 changed, 1 failed, 1 to go
    Step "Start molly" failed after 63.0 s
↓ 7 The fencing host · 4 to go

Done: 3 changed, 5 up to date, in 0.1 s
Remaining: 5 steps
  6 Boot: Check that molly is who it should be
  7 The fencing host: Have conf; Have unit; Have service; Have list
Failed: Start molly, after 63.0 s (6.boot-molly)
  on dom0: \`virsh start molly\` ended with exit code 1
      error: no memory
      \\u0007last words
    console: Kernel panic
    console: not syncing
  Hint: free some memory
To resume: lab up`);
  });

  it('shows each running step under its chapter, and the upcoming chapters', async () => {
    const { reporter, text } = createTerminalReporter();
    for (const event of failedRunEvents.slice(0, 14)) reporter.emit(event);
    reporter.emit({
      event: 'progress',
      id: boot.id,
      message: '/guests/molly.img: 300 MiB of\n800 MiB',
      timeoutMs: 540_000,
    });
    await expect
      .poll(text, waitOptions)
      .toMatch(
        new RegExp(
          /^✔ 0 Before you begin · 4 up to date\n/.source +
            /. 4 The guests · 1 changed, 2 to go\n/.source +
            / {4}● Edit \/etc\/xen\/molly \([1-9]\d* s\)\n/.source +
            /[^◼] 6 Boot · 3 to go\n/.source +
            / {4}● Start molly \([1-9]\d* s, timeout 9 min\): \/guests\/molly\.img: 300 MiB of 800 MiB\n/.source +
            /◼ 7 The fencing host · 4 to go$/.source,
        ),
      );
    reporter.note('waiting for running steps to end');
    await expect.poll(text, waitOptions).toMatch(/to go\n {4}waiting for running steps to end\n {4}● Edit/);
    await reporter.end();
    expect(await text()).not.toContain('●');
  });

  it.each([
    ['change', '✔ 1 Later · 1 changed'],
    ['failed', '✖ 1 Later · 1 failed'],
  ] as const)(
    'shows a chapter that finishes early with its outcome (%s), and keeps its place',
    async (verdict, line) => {
      const [slow, quick] = [createStepInfo('0', 'slow', 'Slow'), createStepInfo('1', 'quick', 'Quick')];
      const chapters = [
        { id: '0', title: 'Earlier', steps: [slow] },
        { id: '1', title: 'Later', steps: [quick] },
      ];
      const { reporter, text } = createTerminalReporter();
      reporter.emit(createOutlineEvent(false, chapters));

      reporter.emit(createStepEvent(quick, verdict));
      await expect.poll(text, waitOptions).toBe(`◼ 0 Earlier · 1 to go\n${line}`);
      reporter.emit(createStepEvent(slow, 'change'));
      await reporter.end();

      expect(await text()).toContain(`✔ 0 Earlier · 1 changed\n${line}\n`);
    },
  );

  it('keeps chapters in order when they end at once with different outcomes', async () => {
    const verdicts = ['failed', 'change', undefined, 'change', 'failed', undefined, 'failed'] as const;
    const chapters = verdicts.map((_, n) => ({ id: `${n}`, title: 'C', steps: [createStepInfo(`${n}`, 'step', 'S')] }));
    const steps = chapters.flatMap((chapter) => chapter.steps);
    const events = steps.flatMap((step, n) => (verdicts[n] ? createStepEvent(step, verdicts[n]) : []));
    const { reporter, text } = createTerminalReporter();
    reporter.emit(createOutlineEvent(false, chapters));
    await expect.poll(text, waitOptions).toContain('◼ 6');

    for (const event of events) reporter.emit(event);
    await reporter.end();

    expect((await text()).match(/^[✔✖↓] \d/gm)).toEqual(['✖ 0', '✔ 1', '↓ 2', '✔ 3', '✖ 4', '↓ 5', '✖ 6']);
  });

  it('closes if the run aborted or never started', async () => {
    expect(
      await renderEvents([createOutlineEvent(), createStepEvent(clone, 'change'), createStepEvent(other, 'met')]),
    ).toMatch(/^Done: 1 changed, 1 up to date, in \d\.\d s\nRemaining: 12 steps[^]*\nInterrupted\./m);
    expect(await renderEvents([])).toBe('');
  });

  it('fits a small screen however many steps are running', async () => {
    const steps = Array.from({ length: 40 }, (_, guest) =>
      createStepInfo('0', `guest${guest}`, `Do it for guest${guest}`),
    );
    const { reporter, text, scrolled } = createTerminalReporter(80, 24);
    reporter.emit(createOutlineEvent(false, [{ id: '0', title: 'Chapter', steps }]));
    for (const info of steps) {
      reporter.emit({ event: 'started', ...info });
      reporter.emit({ event: 'progress', id: info.id, message: 'a very long text '.repeat(20) });
    }
    await sleep(600);
    expect(await scrolled()).toBe(0);
    expect(await text()).toMatch(/^. 0 Chapter · 40 to go\n {4}● Do it for guest0 .*…\n {4}● Do it for guest1 /);
    await reporter.end();
  });
});
