import { expect, onTestFinished, test, vi } from 'vitest';
import type * as module from '../../src/cli/progress-line.ts';

let loadCount = 0;

/** Loads a fresh progress line that uses fake timers, and captures its writes to stderr. */
async function loadProgressLine({ terminal = false } = {}) {
  vi.useFakeTimers();
  // Another test in this worker may already have loaded the module with a real timer. The query bypasses the cache.
  const path = `../../src/cli/progress-line.ts?copy${loadCount++}`;
  const { readProgressLine, waitProgressLine } = (await import(path)) as typeof module;
  readProgressLine.terminal = terminal;
  const lines: string[] = [];
  const write = vi.spyOn(process.stderr, 'write').mockImplementation((text) => lines.push(String(text)) > 0);
  readProgressLine.eraseBeforeWrites(process.stderr);
  onTestFinished(() => {
    write.mockRestore();
    vi.useRealTimers();
  });
  return { readProgressLine, waitProgressLine, lines };
}

test('a terminal shows each slow host within a second', async () => {
  const { readProgressLine, lines } = await loadProgressLine({ terminal: true });

  for (const host of ['molly', 'frederick']) {
    const end = readProgressLine.begin(host);
    vi.advanceTimersByTime(900);
    expect(lines.at(-1)).toBe(`\r\x1b[Kwaiting for ${host} (1 s)\r`);
    end();
    vi.advanceTimersByTime(1000);
  }
});

test("progress lines stay out of a test's output", async () => {
  vi.stubEnv('LAB_NO_PROGRESS', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { readProgressLine, waitProgressLine, lines } = await loadProgressLine();

  readProgressLine.begin('molly');
  waitProgressLine.begin(() => ({ message: 'waiting for web' }));
  vi.advanceTimersByTime(60_000);

  expect(lines).toEqual([]);
});

test('piped output has a heartbeat for a slow host every 10 s, and none earlier', async () => {
  const { readProgressLine, lines } = await loadProgressLine();

  const end = readProgressLine.begin('molly');
  vi.advanceTimersByTime(9900);
  expect(lines).toEqual([]);
  vi.advanceTimersByTime(15_000);
  end();
  vi.advanceTimersByTime(60_000);

  expect(lines).toEqual(['lab: waiting for molly (10 s)\n', 'lab: waiting for molly (20 s)\n']);
});

test('other output postpones the heartbeat', async () => {
  const { waitProgressLine, lines } = await loadProgressLine();

  waitProgressLine.begin(() => ({ message: 'Boot molly' }));
  vi.advanceTimersByTime(8000);
  process.stderr.write('output\n');
  vi.advanceTimersByTime(10_000);

  expect(lines).toEqual(['output\n', 'lab: Boot molly (18 s)\n']);
});

test("the heartbeat shows the step's elapsed time and timeout", async () => {
  const { waitProgressLine, lines } = await loadProgressLine();
  const startedAt = performance.now() + 3000;

  waitProgressLine.begin(() => ({ message: 'Boot molly: no ARP reply', startedAt, timeoutMs: 540_000 }));
  vi.advanceTimersByTime(110_000);

  expect(lines[0]).toBe('lab: Boot molly: no ARP reply (7 s, timeout 9 min)\n');
  expect(lines.at(-1)).toBe('lab: Boot molly: no ARP reply (1 min 47 s, timeout 9 min)\n');
});

test('the heartbeat describes the innermost wait, and pauses during a prompt', async () => {
  const { waitProgressLine, lines } = await loadProgressLine();

  const endOuter = waitProgressLine.begin(() => ({ message: 'running test/a.sh' }));
  const endInner = waitProgressLine.begin(() => ({ message: 'node2 is\noffline' }));
  vi.advanceTimersByTime(20_000);
  endInner();
  vi.advanceTimersByTime(10_000);
  await waitProgressLine.hideDuring(vi.advanceTimersByTimeAsync(60_000));
  endOuter();
  vi.advanceTimersByTime(60_000);

  expect(lines).toEqual([
    'lab: node2 is offline (10 s)\n',
    'lab: node2 is offline (20 s)\n',
    'lab: running test/a.sh (30 s)\n',
  ]);
});

test('reads during a wait neither delay its heartbeat nor add another', async () => {
  const { readProgressLine, waitProgressLine, lines } = await loadProgressLine();

  waitProgressLine.begin(() => ({ message: 'Boot node1' }));
  for (const ms of [1000, 1000, 15_000]) {
    const end = readProgressLine.begin('node1');
    vi.advanceTimersByTime(ms);
    end();
    vi.advanceTimersByTime(1000);
  }

  expect(lines).toEqual(['lab: Boot node1 (10 s)\n', 'lab: Boot node1 (20 s)\n']);
});
