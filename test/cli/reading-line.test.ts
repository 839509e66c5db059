import { expect, test, vi } from 'vitest';
import type * as module from '../../src/cli/reading-line.ts';

test('without a terminal, lab names each slow host once and within a second, also after another slow one', async () => {
  vi.useFakeTimers();
  // Other tests of this worker may have loaded the module already, with a real timer. The query loads it again.
  const again = '../../src/cli/reading-line.ts?again';
  const { readingLine } = (await import(again)) as typeof module;
  readingLine.terminal = false;
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  for (const host of ['molly', 'frederick']) {
    const end = readingLine.begin(host);
    vi.advanceTimersByTime(30_000);
    end();
    vi.advanceTimersByTime(1000);
  }
  const end = readingLine.begin('frederick');
  vi.advanceTimersByTime(2000);
  end();
  const lines = write.mock.calls.map(([text]) => String(text));
  write.mockRestore();
  vi.useRealTimers();
  for (const host of ['molly', 'frederick'])
    expect(lines.filter((line) => line.includes(host))).toEqual(
      [1, 3, 11].map((seconds) => `lab: reading ${host} … ${seconds} s\n`),
    );
});
