import { counted, elapsed } from '../../model/text.ts';
import type { Operation } from './start-clients.ts';

/**
 * Checks that the software lost no acknowledged write, returned no number twice, had one active instance, and was not silent for too long.
 * @param allowed the longest time in which no client may get an answer, in milliseconds
 * @returns a sentence for each mistake of the software, and the longest time in which no client got an answer, in milliseconds
 */
export function verdictOf(operations: readonly Operation[], allowed: number) {
  const silence = longestSilence(operations);
  const lost = lostWrites(operations);
  const doubled = doubledNumbers(operations);
  const wrong = [
    ...lost.slice(0, 1).map(({ number, to, readFrom }) => {
      const example = `${number} was acknowledged after ${elapsed(to)}, and a read after ${elapsed(readFrom)} lacks it`;
      return `${counted(lost.length, 'acknowledged write')} lost: ${example}`;
    }),
    ...(doubled.length > 0 ? [`written once, but read twice: ${doubled.slice(0, 5).join(', ')}`] : []),
    ...activeAtOnce(operations).map(
      ({ from, names }) => `two active instances after ${elapsed(from)}: ${names.join(' and ')}`,
    ),
    ...(silence > allowed ? [`no answer for ${elapsed(silence)}, allowed are ${elapsed(allowed)}`] : []),
    ...(operations.at(-1)?.answered ? [] : ['the last read failed']),
  ];
  return { wrong, silence };
}

const writesIn = (operations: readonly Operation[]) => operations.filter(({ f, answered }) => f === 'add' && answered);
const readsIn = (operations: readonly Operation[]) => operations.filter(({ f, answered }) => f === 'read' && answered);

/** The times between two answers, and the time after the last one. */
export function silencesIn(operations: readonly Operation[]) {
  const answers = operations.filter(({ answered }) => answered).map(({ to }) => to);
  const ends = [0, ...answers, operations.at(-1)?.to ?? 0].sort((a, b) => a - b);
  return ends.slice(1).map((to, n) => ({ from: ends[n] ?? 0, to }));
}

export const longestSilence = (operations: readonly Operation[]): number =>
  silencesIn(operations).reduce((longest, { from, to }) => Math.max(longest, to - from), 0);

/** Finds lost writes. Each read must contain all writes that were acknowledged before the read began. */
export function lostWrites(operations: readonly Operation[]) {
  const writes = writesIn(operations);
  const lackedBy = new Map<Operation, Operation>();
  for (const read of readsIn(operations)) {
    const numbers = new Set(read.numbers);
    for (const write of writes)
      if (write.to < read.from && !numbers.has(write.numbers[0] ?? 0) && !lackedBy.has(write))
        lackedBy.set(write, read);
  }
  return writes.flatMap((write) => {
    const read = lackedBy.get(write);
    return read ? [{ number: write.numbers[0] ?? 0, to: write.to, instance: write.instance, readFrom: read.from }] : [];
  });
}

/** Numbers that a read contains twice. */
export function doubledNumbers(operations: readonly Operation[]): readonly number[] {
  const doubled = readsIn(operations).flatMap(({ numbers }) => {
    const seen = new Set<number>();
    return numbers.filter((number) => seen.size === seen.add(number).size);
  });
  return [...new Set(doubled)];
}

/** Finds two instances that were active at the same time. Each is active at least from its first answer until its last request began. */
export function activeAtOnce(operations: readonly Operation[]) {
  const spans = new Map<string, { from: number; to: number }>();
  for (const { instance, from, to } of writesIn(operations)) {
    const span = spans.get(instance) ?? { from: Infinity, to: 0 };
    spans.set(instance, { from: Math.min(span.from, to), to: Math.max(span.to, from) });
  }
  // The user's program did not tell which instance answered these writes.
  spans.delete('');
  const sorted = [...spans].sort(([, a], [, b]) => a.from - b.from);
  return sorted.flatMap(([name, { from, to }], n) => {
    const [other, before] = sorted.slice(0, n).find(([, span]) => span.to > from) ?? [];
    return other !== undefined && before
      ? [{ from, to: Math.max(from, Math.min(to, before.to)), names: [other, name] }]
      : [];
  });
}
