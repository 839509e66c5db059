import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { InterruptHandler } from '../../src/cli/interrupt-handler.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Creates a handler that records its stages. `send` delivers a signal to it alone. */
function listenForSignals(isInRun: boolean) {
  const stages: string[] = [];
  vi.spyOn(process, 'exit').mockImplementation((code) => void stages.push(`exit ${code}`) as never);
  const handler = new InterruptHandler({ notify() {}, isInRun: () => isInRun, onEarlyExit: () => stages.push('hint') });
  handler.signal.addEventListener('abort', () => stages.push('stop'));
  handler.forceSignal.addEventListener('abort', () => stages.push('cancel'));
  onTestFinished(handler.listen());
  function send(signal: NodeJS.Signals): void {
    (process.listeners(signal).at(-1) as (signal: NodeJS.Signals) => void)(signal);
    vi.advanceTimersByTime(0);
  }
  return { stages, send };
}

test('during a run, one SIGTERM cancels the commands at once and exits within 30 s', () => {
  const { stages, send } = listenForSignals(true);

  send('SIGTERM');

  expect(stages).toEqual(['stop', 'cancel']);
  vi.advanceTimersByTime(29_000);
  expect(stages).toEqual(['stop', 'cancel', 'hint', 'exit 130']);
});

test('outside a run, SIGTERM leaves time for a restore, even if it arrives twice', () => {
  const { stages, send } = listenForSignals(false);

  send('SIGTERM');
  send('SIGTERM');

  vi.advanceTimersByTime(19_000);
  expect(stages).toEqual(['stop']);
  vi.advanceTimersByTime(10_000);
  expect(stages).toEqual(['stop', 'cancel', 'hint', 'exit 130']);
});

test('during a run, Ctrl-C advances one stage at a time and sets no deadline', () => {
  const { stages, send } = listenForSignals(true);

  send('SIGINT');
  vi.advanceTimersByTime(600_000);
  expect(stages).toEqual(['stop']);
  send('SIGINT');
  expect(stages).toEqual(['stop', 'cancel']);
  send('SIGINT');
  expect(stages).toEqual(['stop', 'cancel', 'hint', 'exit 130']);
});

test('outside a run, the second Ctrl-C cancels the commands before it exits', () => {
  const { stages, send } = listenForSignals(false);

  send('SIGINT');
  send('SIGINT');

  expect(stages).toEqual(['stop', 'cancel', 'hint', 'exit 130']);
});
