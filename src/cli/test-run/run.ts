import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { quote } from '../../hosts/quote.ts';
import { typed } from '../called.ts';
import { type ClientChoices, type ClientOptions, clientWords, usersClients } from '../clients/users-clients.ts';
import { resumeCommand, type WhichLab } from '../options.ts';
import { prepareOutput } from '../output-file.ts';
import { elapsed } from '../../model/text.ts';
import { canOverwrite, withCursor } from '../terminal.ts';
import type { FreshCluster } from './fresh.ts';
import { junit, type NotRun, type TestResult } from '../../report/junit.ts';
import { runTest } from './program.ts';
import type { Run } from './runs.ts';

export interface TestChoices extends WhichLab, Partial<ClientOptions> {
  /** The timeout of each test, in milliseconds. */
  readonly within: number;
  readonly keep?: boolean;
  readonly junit?: string;
  /** Whether the further clusters are only spares: one test runs at a time, and the other clusters boot meanwhile. */
  readonly hasSpare?: boolean;
  /** The programs that write and read during each test. */
  readonly clients?: ClientChoices;
}

/**
 * Runs each test on a fresh cluster, and prints the results.
 * @param clusters a function for each cluster, which makes it fresh. The clusters work side by side
 * @returns the exit code: 1 if a test failed
 * @throws BadInput before the first test, if lab cannot write the JUnit file
 */
export async function runTests(
  runs: readonly Run[],
  choices: TestChoices,
  clusters: readonly (() => Promise<FreshCluster>)[],
): Promise<number> {
  const { keep, junit: file, hasSpare } = choices;
  const waiting = [...runs];
  const running = new Set<Run>();
  const results: TestResult[] = [];
  const width = Math.max(...runs.map(({ path }) => path.length));
  const isTerminal = canOverwrite(process.stdout);
  const overwrite = (text: string) => void (isTerminal && withCursor(process.stdout).write(`\x1b[K${text}`));
  // The \r moves the cursor to the start of the line, so that the next output overwrites it.
  const showRunning = () => {
    const paths = [...(running.size > 0 ? running : waiting.slice(0, 1))].map(({ path }) => path);
    overwrite(`${`…       ${paths.join(', ')}`.slice(0, process.stdout.columns - 1)}\r`);
  };
  const print = (word: string, text: string) => {
    overwrite('');
    process.stdout.write(`${word.padEnd(8)}${text}\n`);
  };

  const withoutResult = new Set(runs);
  /** lab writes the JUnit file at the start and after each test, so that the file is true even if somebody kills lab. */
  function writeJunit(reason: Omit<NotRun, 'names'> = { why: 'lab ended before this test had a result' }): void {
    const names = [...withoutResult].map(({ name }) => name);
    if (file !== undefined) writeFileSync(file, junit(results, { names, ...reason }));
  }

  async function runOn(cluster: FreshCluster, run: Run, isFirst: boolean): Promise<void> {
    const result = await runOne(cluster, run, choices);
    running.delete(run);
    results.push(result);
    withoutResult.delete(run);
    writeJunit();
    const { failure } = result;
    // Whole seconds: `12 s`, not `12.0 s`.
    const time = elapsed(1000 * Math.round(result.ms / 1000)).replace('.0', '');
    const line = `${run.path.padEnd(width)}    ${time}`;
    print(failure === undefined ? 'ok' : 'FAILED', failure === undefined ? line : `${line}: ${failure}`);
    if (failure === undefined) return;
    if (keep) waiting.length = 0;
    // If another test follows, it restores the cluster. Further clusters end with lab. So the user can look at the cluster only after the last
    // test, or with --keep.
    const isKept = isFirst && waiting.length === 0;
    const keptNote = isKept
      ? `the cluster is kept: ${typed(`lab ssh ${cluster.env.LAB_GUESTS?.split(' ')[0]}`)}; `
      : '';
    const spareNote = hasSpare && !isFirst ? 'it ran on a spare cluster, which has only what lab.yaml says; ' : '';
    print('', `${keptNote}${spareNote}see lab-report/${run.logs}/report.html`);
  }

  let lastTurn = Promise.resolve();
  const inTurn = (test: () => Promise<void>) => (hasSpare ? (lastTurn = lastTurn.then(test)) : test());

  async function work(started: FreshCluster, fresh: () => Promise<FreshCluster>): Promise<void> {
    const isFirst = fresh === clusters[0];
    // A spare leaves the last test to the first cluster, so that the user can look at it.
    const left = hasSpare && !isFirst ? 1 : 0;
    for (let ready: FreshCluster | undefined = started; waiting.length > left; ready = undefined) {
      const run = waiting.shift()!;
      running.add(run);
      showRunning();
      const cluster = ready ?? (await fresh());
      await inTurn(() => runOn(cluster, run, isFirst));
    }
  }

  const errors: unknown[] = [];
  // After an error, the other clusters end the tests that they run now, and begin no more.
  const stop = (error: unknown) => {
    errors.push(error);
    waiting.length = 0;
  };
  if (file !== undefined) prepareOutput('--junit', file);
  writeJunit();
  showRunning();
  try {
    const works: Promise<void>[] = [];
    // Start one cluster after the other, because the first one builds the images that all use.
    for (const fresh of clusters) {
      // The tests also run without a spare.
      const notStarted = hasSpare && works.length > 0 ? () => {} : stop;
      if (waiting.length > 0)
        await fresh().then((started) => void works.push(work(started, fresh).catch(stop)), notStarted);
    }
    await Promise.all(works);
  } finally {
    overwrite('');
  }
  if (errors.length > 0) {
    writeJunit({ why: errors[0] instanceof Error ? errors[0].message : String(errors[0]) });
    throw errors[0];
  }
  writeJunit({ why: '--keep stops after the first failure', isSkipped: true });
  return results.some(({ failure }) => failure !== undefined) ? 1 : 0;
}

/** Runs one test, and writes its report. */
async function runOne(cluster: FreshCluster, { path, name, seed, logs }: Run, choices: TestChoices) {
  const { within, clients: chosen } = choices;
  const words = ['lab', 'test', path, '--seed', String(seed), ...clientWords(choices)];
  const command = typed(resumeCommand(quote(words), choices));
  const recording = await cluster.record(logs);
  const began = Date.now();
  const started = chosen && (await usersClients(chosen, cluster, recording.directory).catch((error: Error) => error));
  const clients = started instanceof Error ? undefined : started;
  const env = { ...cluster.env, LAB_SEED: String(seed) };
  const { failure, output } =
    started instanceof Error
      ? { failure: started.message, output: [] }
      : await runTest(cluster.wrap([resolve(path)]), env, within);
  const wrong = [...(failure === undefined ? [] : [failure]), ...((await clients?.stop())?.wrong ?? [])];
  const outcome = { began, ms: Date.now() - began, output };
  await recording.end({ ...outcome, seed, command, passed: wrong.length === 0, wrong, clients: clients?.seen() });
  return { name, ...outcome, failure: wrong[0] };
}
