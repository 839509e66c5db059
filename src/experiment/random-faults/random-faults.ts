import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withLabContext } from '../../labs/open.ts';
import { findUnmetFaultRequirement } from '../faults/inject.ts';
import { withLabLock } from '../../labs/hold-lab-lock.ts';
import { assertLabExists } from '../../labs/lab-not-found.ts';
import { emitNotice, type Session } from '../../labs/session.ts';
import { getFaultByName } from '../faults/all.ts';
import { pickRandomFault, getRandomFaultAvailability, type RandomFaultTargets } from '../faults/random.ts';
import { quoteArgv } from '../../model/quote.ts';
import { invalidInput } from '../../model/errors.ts';
import { resolveClientConfig, type ClientOptions, toClientCliArgs } from '../clients/client-options.ts';
import { warnIfEmulated } from '../run/testbed.ts';
import type { Experiment } from '../run/experiment.ts';
import { type LabCheckpoint, createCheckpoint } from '../run/checkpoint.ts';
import { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import type { FaultCommandArgs } from '../run/run-fault-test.ts';
import { shrinkFailingSequence } from './shrink.ts';
import { isInsideLabTest } from '../run/test-processes.ts';
import { readFileKind } from '../report/manifest.ts';
import {
  type FaultSequenceResult,
  type FaultSequence,
  runFaultSequence,
  type SequenceTarget,
} from './fault-sequence.ts';
import { resolveMeasurement } from '../run/measurement.ts';
import { readPolicySettings } from '../run/policy-settings.ts';
import type { LabContext } from '../../labs/context.ts';

export interface RandomFaultRunOptions extends ClientOptions, Pick<Experiment, 'command' | 'onLine'> {
  /** The same seed produces the same faults. */
  readonly seed: number;
  /** How many faults to inject. Defaults to one of each kind, unless `for` is given. */
  readonly faults?: number;
  /** How long to keep injecting faults, in milliseconds. */
  readonly for?: number;
  /** The directory for the test that reproduces a failing run. Undefined disables shrinking. */
  readonly tests?: string;
  /** Called with the result, before a failing run is shrunk. */
  readonly onVerdict: (verdict: FaultSequenceResult) => void;
  readonly onShrinkStart: () => void;
  /** Called after each attempt with a shorter sequence. */
  readonly onShrinkAttempt: (sequence: readonly FaultCommandArgs[], hasFailed: boolean) => void;
}

/** The shortest fault sequence that still fails. `test` is the path of the generated test that replays it. */
export interface MinimalFailingSequence {
  readonly sequence: readonly FaultCommandArgs[];
  readonly test: string;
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
  return withTestedCluster(session, 'lab fault random', options, async (target) => {
    const { tested } = target;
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
      await saved?.awaitRecoveryFromPause();
      const verdict = await runFaultSequence(target, { name: `random-${seed}`, command, seed, next, onLine });
      const missing = [...kinds].filter(([kind]) => !verdict.injected.some(([name]) => name === kind));
      const reasons = missing.map(
        ([kind, reason]) =>
          [kind, reason ?? verdict.skipped.get(kind) ?? 'the run ended before this fault was selected'] as const,
      );
      options.onVerdict({ ...verdict, skipped: new Map(reasons) });
      if (!saved || tests === undefined || verdict.failures.length === 0 || verdict.injected.length === 0)
        return undefined;
      if (verdict.injected.length > 1) options.onShrinkStart();
      mustRestore = true;
      const sequence = await shrinkFaults(target, saved, verdict.injected, options);
      const shortest: MinimalFailingSequence = { sequence, test: writeReplayTest(tests, sequence, options) };
      return shortest;
    } finally {
      if (saved && mustRestore) {
        const reason = await saved.restoreAndRemove(true);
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
  return withTestedCluster(session, 'lab fault replay', options, async (sequenceTarget) => {
    const { tested } = sequenceTarget;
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
    return runFaultSequence(sequenceTarget, { ...options, name: 'replay', next: (n) => sequence[n], needsAll: true });
  });
}

async function withTestedCluster<T>(
  session: Session,
  command: string,
  options: ClientOptions,
  work: (target: SequenceTarget) => Promise<T>,
): Promise<T> {
  await withLabContext(session, async (context) => {
    // Report invalid clients before anything else.
    resolveClientConfig(context.lab, options);
    await assertLabExists(context);
  });
  async function openAndWork(context: LabContext): Promise<T> {
    const tested = await ClusterUnderTest.open(context, command);
    const measurement = resolveMeasurement(tested, options, await warnIfEmulated(context));
    return work({ tested, measurement, policy: await readPolicySettings(tested) });
  }
  return withLabLock(session, { command }, (locked) => withLabContext(locked, openAndWork));
}

/** Searches for a shorter sequence that still fails, restoring the cluster's initial state before each attempt. */
function shrinkFaults(
  target: SequenceTarget,
  saved: LabCheckpoint,
  failing: readonly FaultCommandArgs[],
  { seed, onShrinkAttempt }: RandomFaultRunOptions,
): Promise<readonly FaultCommandArgs[]> {
  return shrinkFailingSequence(failing, async (sequence) => {
    await saved.restore();
    const { failures, injected } = await runFaultSequence(target, {
      name: `random-${seed}-shorter`,
      next: (n) => sequence[n],
    });
    // A failure before the first fault is unrelated to the one being reproduced.
    const last = failures.length > 0 ? injected.at(-1) : undefined;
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
