import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, join, parse } from 'node:path';
import { readFirstLine } from '../../util/user-program.ts';
import { invalidInput } from '../../model/errors.ts';
import { isExecutable } from '../programs/runnable.ts';

/** One run of a test. With --repeat, a test has several. */
export interface TestRun {
  /** The path of the test program. */
  readonly path: string;
  /** Passed to the test as LAB_SEED. */
  readonly seed: number;
  /** The name in the JUnit file. */
  readonly name: string;
  /** The unique name of this run's report directory under lab-report. */
  readonly logs: string;
}

export interface TestRunSelection {
  readonly repeat: number;
  /** The seed for each test's first run. */
  readonly seed: number;
  readonly shard?: ReturnType<typeof parseShardOption>;
}

/**
 * Lists the runs of all tests, or only those in one shard. Run names do not depend on the shard, so results from
 * all shards can be merged.
 */
export function listTestRuns(
  paths: readonly string[],
  { repeat, seed: first, shard }: TestRunSelection,
): readonly TestRun[] {
  const taken = new Set<string>();
  const claimUniqueName = (name: string) => {
    let free = name;
    for (let n = 2; taken.has(free); n++) free = `${name}.${n}`;
    taken.add(free);
    return free;
  };
  const runs = paths.flatMap((path) =>
    Array.from({ length: repeat }, (_, n) => {
      const seed = first + n;
      const name = repeat > 1 ? `${path} (seed ${seed})` : path;
      const logs = repeat > 1 ? `${parse(path).name}-${seed}` : parse(path).name;
      return { path, seed, name, logs: claimUniqueName(logs) };
    }),
  );
  return shard ? runs.filter((_, n) => n % shard.of === shard.number - 1) : runs;
}

/**
 * Parses a `--shard` value: `2/5` selects the second of five shards.
 * @throws InvalidInputError
 */
export function parseShardOption(text: string) {
  const [number = 0, of = 0] = /^\d{1,6}\/\d{1,6}$/.test(text) ? text.split('/').map(Number) : [];
  if (number >= 1 && number <= of) return { number, of };
  throw invalidInput(
    '--shard',
    `invalid shard "${text}"; specify INDEX/TOTAL, such as 2/5 for the second of five shards`,
  );
}

/** Matches backup files left by editors and patch(1), which inherit the test's executable bit. */
const isBackup = (name: string) => /(~|\.(bak|orig|rej|swp))$|^#.*#$/.test(name);

const isTest = (path: string) =>
  statSync(path, { throwIfNoEntry: false })?.isFile() === true &&
  !isBackup(basename(path)) &&
  (isExecutable(path) || /^\uFEFF?#!/.test(readFirstLine(path)));

/**
 * Lists the test programs in a directory and, separately, its other entries. Both lists are sorted and exclude
 * hidden files.
 * @throws InvalidInputError if there are no tests
 */
export function discoverTests(directory: string): {
  readonly tests: readonly string[];
  readonly others: readonly string[];
} {
  const names = existsSync(directory) ? readdirSync(directory).filter((name) => !name.startsWith('.')) : [];
  const paths = names.map((name) => join(directory, name)).sort();
  const tests = paths.filter(isTest);
  if (tests.length > 0) return { tests, others: paths.filter((path) => !tests.includes(path)) };
  throw invalidInput(directory, 'no tests found', 'a test is any executable that exits with code 0 on success');
}
