import { join } from 'node:path';
import { assertGoesOn } from '../context/session.ts';
import { Interrupted, LabError } from '../model/errors.ts';
import type { AgentAction } from './report/actions.ts';
import type { Judged, Line } from './report/data.ts';
import type { Operation, RunningClients } from './clients/start-clients.ts';
import { ClientRuns } from './clients/client-runs.ts';
import { Anomaly, type Checker, type Experiment, type Runner, type Verdict } from './experiment.ts';
import type { Recording } from './recorder/recorder.ts';
import type { TestEnvironment } from './test-environment.ts';
import { sayEvent } from './report/events.ts';

/** The cluster on which an experiment runs. */
export interface Testbed {
  /** Begins to record what happens in the cluster. @param name the name of the report */
  readonly record: (name: string) => Promise<Recording>;
  /** What programs of the user need to reach the guests. */
  readonly environment: () => Promise<TestEnvironment>;
  readonly signal?: AbortSignal;
}

/**
 * Runs an experiment: records, starts the clients, plays the scenario, has the checkers judge, and writes the report.
 * @throws Interrupted, BadInput, Held or Declined. The report is written then too, without a verdict
 */
export async function runExperiment(testbed: Testbed, experiment: Experiment): Promise<Verdict> {
  const { name, command, seed, checkers } = experiment;
  const recording = await testbed.record(name);
  const { began, directory } = recording;
  const report = join(directory, 'report.html');
  const output: Line[] = [];
  const actions: AgentAction[] = [];
  const judged: Judged[] = [];
  const findings = new Findings(checkers ?? []);
  const allClients = new ClientRuns(testbed, recording);
  let clients: RunningClients | undefined;
  const known = () => ({ command, seed, output, actions, judged, wrong: findings.wrong, clients: allClients.seen() });
  const runner: Runner = {
    began,
    directory,
    signal: testbed.signal,
    tell: (text, at = Date.now()) => void output.push({ at, text }),
    tellRepair: (text) => void output.push({ at: Date.now(), text, isRepair: true }),
    tellAction: (action) => void actions.push(action),
    tellJudged: (one) => void judged.push(one),
    events: recording.events,
    draw: (isLive) => recording.draw({ ...known(), isLive }),
    judge: async () => findings.meanwhile((await clients?.readAll()) ?? []),
    hasFailed: () => findings.wrong.length > 0,
    startClients: (choices) => allClients.start(choices),
  };

  let passed: boolean | undefined;
  let hasFailed = true;
  let ms: number;
  try {
    const isReady = await findings.attempt(async () => {
      clients = experiment.clients && (await allClients.start(experiment.clients));
      for (const checker of checkers ?? []) await checker.prepare?.();
    });
    if (isReady) await findings.attempt(() => experiment.scenario(runner));
    const operations = (await clients?.stop()) ?? [];
    assertGoesOn(testbed);
    if (isReady) await findings.attempt(() => findings.atEnd(operations));
    hasFailed = findings.wrong.length > 0;
    passed = checkers && !hasFailed;
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
    throw new Interrupted(error.message, [experiment.leftover, `see ${report}`].filter(Boolean).join('\n  '));
  } finally {
    await allClients.halt();
    ms = Date.now() - began;
    await recording.end({ ...known(), passed }, hasFailed && !testbed.signal?.aborted);
  }
  const failedActions = [...new Set(recording.events().flatMap((event) => (event.failure ? sayEvent(event) : [])))];
  return { wrong: findings.wrong, failedActions, ofClients: clients?.summary(), ms, report };
}

/** What went wrong in an experiment. A later judgment never takes a mistake back. */
class Findings {
  readonly #checkers: readonly Checker[];
  readonly #errors: string[] = [];
  /** The last mistakes that each checker has found. */
  readonly #mistakes = new Map<Checker, readonly string[]>();
  /** The error with which `meanwhile` has ended the scenario. Its mistake is in `#mistakes` already. */
  #thrown: Anomaly | undefined;

  constructor(checkers: readonly Checker[]) {
    this.#checkers = checkers;
  }

  get wrong(): readonly string[] {
    const mistakes = [...this.#mistakes].flatMap(([{ layer }, texts]) => texts.map((text) => inLayer(layer, text)));
    return [...this.#errors, ...mistakes];
  }

  /**
   * Runs `work`, and notes its failure.
   * @returns whether it has succeeded
   * @throws errors that say nothing about the cluster
   */
  async attempt(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      // Bad input, a held lock and Ctrl-C have other exit codes.
      if (!(error instanceof LabError) || error.exitCode !== 1) throw error;
      const layer = error instanceof Anomaly ? error.layer : undefined;
      if (error !== this.#thrown) this.#errors.push(inLayer(layer, error.message));
      return false;
    }
  }

  /** @throws Anomaly at the first mistake */
  async meanwhile(operations: readonly Operation[]): Promise<void> {
    for (const checker of this.#checkers) {
      const [first] = this.#note(checker, await checker.meanwhile?.(operations));
      if (first !== undefined) throw (this.#thrown = new Anomaly(checker.layer, first));
    }
  }

  async atEnd(operations: readonly Operation[]): Promise<void> {
    for (const checker of this.#checkers) this.#note(checker, await checker.atEnd?.(operations));
  }

  #note(checker: Checker, mistakes: readonly string[] = []): readonly string[] {
    if (mistakes.length > 0) this.#mistakes.set(checker, mistakes);
    return mistakes;
  }
}

const inLayer = (layer: string | undefined, text: string) => (layer === undefined ? text : `${layer}: ${text}`);
