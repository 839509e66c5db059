import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type LabContext, withLabContext } from '../../context/context.ts';
import { listGuestsWhereActive } from '../clusters/instances.ts';
import { clearAllFaults, findUnmetFaultRequirement } from '../faults/inject.ts';
import { assertLabExists } from '../../context/lab-not-found.ts';
import { emitNotice, type Session } from '../../context/session.ts';
import { getFaultByName } from '../faults/all.ts';
import { pickRandomFault, getRandomFaultAvailability, type RandomFaultTargets } from '../faults/random.ts';
import { quoteArgv } from '../../util/quote.ts';
import { invalidInput, LabError } from '../../model/errors.ts';
import { listClientCheckers } from '../verdict/checkers/client-checkers.ts';
import {
  resolveClientConfig,
  type ClientConfig,
  type ClientOptions,
  toClientCliArgs,
} from '../clients/client-options.ts';
import { createTestbed, warnIfEmulated } from '../run/testbed.ts';
import { AnomalyError, type Experiment, type ExperimentRunner, type ExperimentResult } from '../run/experiment.ts';
import { type LabCheckpoint, createCheckpoint, restoreAndDeleteCheckpoint } from '../run/checkpoint.ts';
import { establishBaseline } from '../run/baseline.ts';
import { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { type FaultCommandArgs, IneffectiveFaultError, runFaultTest } from '../run/run-fault-test.ts';
import { type HistoryVerdict, summarizeHistory } from '../report/wording/findings.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { shrinkFailingSequence } from './shrink.ts';
import { isInsideLabTest } from '../run/test-lock.ts';
import { readFileKind } from '../report/manifest.ts';

/** Receives each activity line and its time, in milliseconds since the experiment started. */
type LineCallback = (text: string, ms: number) => void;

export interface RandomFaultRunOptions extends ClientOptions, Pick<Experiment, 'command'> {
  /** The same seed produces the same faults. */
  readonly seed: number;
  /** How many faults to inject. Defaults to one of each kind, unless `for` is given. */
  readonly faults?: number;
  /** How long to keep injecting faults, in milliseconds. */
  readonly for?: number;
  /** The directory for the test that reproduces a failing run. Undefined disables shrinking. */
  readonly tests?: string;
  readonly onLine: LineCallback;
  /** Called with the result, before a failing run is shrunk. */
  readonly onVerdict: (verdict: FaultSequenceResult) => void;
  readonly onShrinkStart: () => void;
  /** Called after each attempt with a shorter sequence. */
  readonly onShrinkAttempt: (sequence: readonly FaultCommandArgs[], hasFailed: boolean) => void;
}

/** The outcome of running a sequence of faults. */
export interface FaultSequenceResult extends ExperimentResult {
  /** The faults that were injected, in order. */
  readonly injected: readonly FaultCommandArgs[];
  /** Maps each kind of fault that was not injected to the reason. */
  readonly skipped: ReadonlyMap<string, string>;
}

/** The shortest fault sequence that still fails. `test` is the path of the generated test that replays it. */
export interface MinimalFailingSequence {
  readonly sequence: readonly FaultCommandArgs[];
  readonly test: string;
}

interface FaultSequence extends Pick<Experiment, 'name' | 'command' | 'seed' | 'clients'> {
  /**
   * Returns fault number `n` (zero-based), or undefined to end the sequence.
   * @param count - how many faults have taken effect so far
   */
  readonly next: (n: number, count: number, ms: number) => FaultCommandArgs | undefined;
  readonly onLine?: LineCallback;
  /** Whether the sequence fails if any of its faults has no effect. */
  readonly needsAll?: boolean;
}

/**
 * Implements `lab fault random`.
 * @returns undefined unless a failing run was shrunk
 * @throws InvalidInputError, InterruptedError
 */
export function runRandomFaults(
  session: Session,
  options: RandomFaultRunOptions,
): Promise<MinimalFailingSequence | undefined> {
  return withTestedCluster(session, 'lab fault random', options, async (tested, clients) => {
    const { seed, command, onLine, tests } = options;
    const findSkipReason: RandomFaultTargets['findSkipReason'] = (fault) =>
      findUnmetFaultRequirement(tested.context.lab, fault);
    const targets = { nodes: tested.nodes, resources: tested.running, findSkipReason };
    const kinds = getRandomFaultAvailability(targets);
    const roundLength = [...kinds.values()].filter((reason) => reason === undefined).length;
    const next: FaultSequence['next'] = (n, count, ms) => {
      const isEnough =
        options.faults === undefined ? options.for === undefined && n >= roundLength : count >= options.faults;
      // A run with no faults would prove nothing.
      const isOver = count > 0 ? isEnough || ms > (options.for ?? Infinity) : n >= roundLength;
      return isOver ? undefined : pickRandomFault(targets, seed, n);
    };
    // Skip this under `lab test`, which has its own snapshot of the clean cluster and a time limit.
    const saved = tests === undefined || isInsideLabTest() ? undefined : await createCheckpoint(tested, 'random');
    let mustRestore = false;
    try {
      const verdict = await runSequence(tested, { name: `random-${seed}`, command, seed, clients, next, onLine });
      const missing = [...kinds].filter(([kind]) => !verdict.injected.some(([name]) => name === kind));
      const reasons = missing.map(
        ([kind, reason]) =>
          [kind, reason ?? verdict.skipped.get(kind) ?? 'the run ended before this fault was selected'] as const,
      );
      options.onVerdict({ ...verdict, skipped: new Map(reasons) });
      if (!saved || tests === undefined || verdict.violations.length === 0 || verdict.injected.length === 0)
        return undefined;
      if (verdict.injected.length > 1) options.onShrinkStart();
      mustRestore = true;
      const sequence = await shrinkFaults(tested, saved, verdict.injected, { ...options, clients });
      const shortest: MinimalFailingSequence = { sequence, test: writeReplayTest(tests, sequence, options) };
      return shortest;
    } finally {
      if (saved && mustRestore) {
        const reason = await restoreAndDeleteCheckpoint(saved, true);
        if (reason !== undefined) emitNotice(session, reason);
      } else await saved?.remove();
    }
  });
}

/**
 * Implements `lab fault replay`, which injects the given faults under the same rules as `lab fault random`.
 * @throws InvalidInputError, InterruptedError
 */
export function replayFaults(
  session: Session,
  texts: readonly string[],
  options: ClientOptions & Pick<RandomFaultRunOptions, 'command' | 'onLine'>,
): Promise<FaultSequenceResult> {
  const sequence = texts.map((text): FaultCommandArgs => {
    const [name = '', target, ...others] = text.trim().split(/\s+/);
    if (getFaultByName(name).randomArgs && target !== undefined) return [name, target, ...others];
    throw invalidInput(
      'lab fault replay',
      `cannot replay "${text}"; specify a fault that "lab fault random" can inject, such as "power molly"`,
    );
  });
  return withTestedCluster(session, 'lab fault replay', options, async (tested, clients) => {
    const known = [
      ...tested.nodes,
      ...tested.running.flatMap((resource) => [
        `@${resource.id}`,
        ...[resource, ...resource.primitives].map(({ id }) => id),
      ]),
    ];
    for (const [, target] of sequence)
      if (!known.includes(target))
        throw invalidInput(
          'lab fault replay',
          `unknown guest or resource "${target}"; available targets: ${[...new Set(known)].join(', ')}`,
        );
    return runSequence(tested, { ...options, name: 'replay', clients, next: (n) => sequence[n], needsAll: true });
  });
}

function withTestedCluster<T>(
  session: Session,
  command: string,
  options: ClientOptions,
  work: (tested: ClusterUnderTest, clients: ClientConfig | undefined) => Promise<T>,
): Promise<T> {
  return withLabContext(session, async (context: LabContext) => {
    // Report invalid clients before anything else.
    resolveClientConfig(context.lab, options);
    await assertLabExists(context);
    const tested = await ClusterUnderTest.open(context, command);
    const isEmulated = await warnIfEmulated(context);
    return work(tested, resolveClientConfig(context.lab, options, isEmulated));
  });
}

/** Returns a runner that also passes each log line to `onLine`. */
function withLogEcho(baseRunner: ExperimentRunner, onLine: FaultSequence['onLine']): ExperimentRunner {
  const withEcho = (log: (text: string) => void) => (text: string) => {
    log(text);
    onLine?.(text, Date.now() - baseRunner.began);
  };
  return {
    ...baseRunner,
    log: withEcho(baseRunner.log),
    logRepair: withEcho(baseRunner.logRepair),
  };
}

/** Tests one fault. After a violation, the cluster is left as it is for the user to inspect. */
async function testFault(
  tested: ClusterUnderTest,
  runner: ExperimentRunner,
  fault: FaultCommandArgs,
): Promise<HistoryVerdict> {
  let anomaly = undefined as string | undefined;
  const history = await runFaultTest(tested, runner, {
    faults: [fault],
    // The clients outlive this fault, so the experiment's checkers evaluate their requests.
    async readClients() {
      anomaly = await runner.runCheckers();
      return undefined;
    },
    shouldKeepFault: (soFar) => anomaly !== undefined || summarizeHistory(soFar).verdict !== 'passed',
  });
  const summary = summarizeHistory(history);
  if (anomaly === undefined) return summary;
  return { verdict: 'failed', message: [anomaly, summary.message].filter(Boolean).join('; ') };
}

/** Injects faults one at a time while the clients write and read. Stops at the first violation. */
async function runSequence(
  tested: ClusterUnderTest,
  { next, onLine, needsAll, ...experiment }: FaultSequence,
): Promise<FaultSequenceResult> {
  const injected: FaultCommandArgs[] = [];
  const skipped = new Map<string, string>();

  async function scenario(baseRunner: ExperimentRunner): Promise<void> {
    const runner = withLogEcho(baseRunner, onLine);
    const baseline = summarizeHistory((await establishBaseline(tested, tested.resources)).history);
    if (baseline.verdict !== 'passed') throw new LabError(`before any fault, ${baseline.message}`);
    for (let n = 0; ; n++) {
      const args = next(n, injected.length, Date.now() - runner.began);
      if (!args) break;
      const resolved = await resolveTarget(tested, args);
      const from = Date.now();
      const commandLine = `lab fault ${resolved.join(' ')}`;
      try {
        const judgement = await testFault(tested, runner, resolved);
        const { verdict } = judgement;
        const violation =
          verdict === 'unknown'
            ? `cannot determine whether the cluster survived: ${judgement.message}`
            : judgement.message;
        injected.push(args);
        const message = verdict === 'passed' ? commandLine : `${commandLine}: ${violation}`;
        runner.recordVerdict({ from, to: Date.now(), verdict, message });
        // The client checkers have already recorded their violation.
        if (runner.hasFailed()) return;
        if (verdict !== 'passed') throw new AnomalyError(undefined, `${violation}, after ${commandLine}`);
      } catch (error) {
        if (!(error instanceof IneffectiveFaultError)) throw error;
        skipped.set(args[0], error.message);
        runner.log(`the fault did not take effect: ${error.message}`);
      }
    }
    if (needsAll && skipped.size > 0)
      throw new LabError(
        [...skipped].map(([name, reason]) => `the "${name}" fault did not take effect: ${reason}`).join('; '),
      );
    if (injected.length === 0) throw new LabError('no faults were injected');
  }
  const interruptHint = 'the last fault may still be active; to clear it, run: lab up';
  const checkers = listClientCheckers(experiment.clients);
  const verdict = await runExperiment(createTestbed(tested.context), {
    ...experiment,
    interruptHint,
    checkers,
    scenario,
  });
  // The cluster is not repaired after a violation, but no fault may outlive the run.
  await clearAllFaults(tested.context);
  return { ...verdict, injected, skipped };
}

/** Replaces a target such as `@web` with the guest on which that resource is currently active. */
async function resolveTarget(
  tested: ClusterUnderTest,
  [name, target, ...others]: FaultCommandArgs,
): Promise<FaultCommandArgs> {
  const resource = tested.running.find(({ id }) => `@${id}` === target);
  if (!resource) return [name, target, ...others];
  const [guest] = listGuestsWhereActive(await tested.view(), resource);
  if (guest === undefined) throw new LabError(`${resource.id} is not active on any guest`);
  return [name, guest, ...others];
}

/** Searches for a shorter sequence that still fails, restoring the cluster's initial state before each attempt. */
function shrinkFaults(
  tested: ClusterUnderTest,
  saved: LabCheckpoint,
  failing: readonly FaultCommandArgs[],
  { seed, clients, onShrinkAttempt }: RandomFaultRunOptions & Pick<FaultSequence, 'clients'>,
): Promise<readonly FaultCommandArgs[]> {
  return shrinkFailingSequence(failing, async (sequence) => {
    await saved.restore();
    const { violations, injected } = await runSequence(tested, {
      name: `random-${seed}-shorter`,
      clients,
      next: (n) => sequence[n],
    });
    // A failure before the first fault is unrelated to the one being reproduced.
    const last = violations.length > 0 ? injected.at(-1) : undefined;
    onShrinkAttempt(sequence, last !== undefined);
    return last && sequence.indexOf(last) + 1;
  });
}

/**
 * Writes a `lab test` script that replays the sequence, without overwriting any file.
 * @returns the script's path
 */
function writeReplayTest(
  directory: string,
  sequence: readonly FaultCommandArgs[],
  options: RandomFaultRunOptions,
): string {
  const argv = ['lab', 'fault', 'replay', ...toClientCliArgs(options), ...sequence.map((args) => args.join(' '))];
  const comment =
    `# Minimal failing sequence from \`lab fault random --seed ${options.seed}\`. ` +
    '@NAME is the guest running resource NAME.';
  mkdirSync(directory, { recursive: true });
  let path = join(directory, `random-${options.seed}.sh`);
  for (let n = 2; readFileKind(path); n++) path = join(directory, `random-${options.seed}-${n}.sh`);
  writeFileSync(path, ['#!/bin/sh', comment, `exec ${quoteArgv(argv)}`, ''].join('\n'), { mode: 0o755, flag: 'wx' });
  return path;
}
