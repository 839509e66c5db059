import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ExperimentRunner } from '../run/experiment.ts';
import { judgeScenario, type ScenarioOutcome, applyPolicy } from '../verdict/policy.ts';
import type { ScenarioResult } from '../report/wording/results.ts';
import {
  type CheckListener,
  type CoverageGap,
  type SharedCheckState,
  addCheckOutcome,
  type CheckRunEvent,
} from './check-run.ts';
import type { LabCheckOptions } from './check-options.ts';
import { createJunitWriter } from '../report/junit-file.ts';
import { renderCheckJunit } from './check-junit.ts';
import type { CheckRecording } from '../history/record.ts';
import { writeTrackedFile } from '../report/manifest.ts';
import { formatErrorWithCauses } from '../../model/errors.ts';

/** How a run of `lab check` ended. */
export interface CheckEnding {
  /** The error that prevented some scenarios from running, or the lab from being restored. */
  readonly error?: string;
  /** False if only the final restore failed. */
  readonly isAborted: boolean;
  /** The path of report.html. */
  readonly report: string;
}

/** The outcome of `lab check`. */
export interface LabCheckSummary extends CheckEnding {
  readonly results: readonly ScenarioResult[];
  readonly gaps: readonly CoverageGap[];
  readonly exitCode: 0 | 1;
}

const unfinishedMessage = 'lab check exited before all scenarios had finished';

/** Passes each record through the policy as it arrives, so that results appear while the check is still running. */
export class ResultCollector {
  readonly #results: ScenarioResult[] = [];
  readonly #gaps: CoverageGap[] = [];
  readonly #outcomes: ScenarioOutcome[] = [];
  readonly #output: CheckListener;
  readonly #shared: SharedCheckState;
  readonly #writeJunit: (ending?: Pick<CheckEnding, 'error'>) => void;

  /** @throws InvalidInputError if the JUnit file cannot be written */
  constructor(options: CheckListener & Pick<LabCheckOptions, 'junit'>, shared: SharedCheckState) {
    this.#output = options;
    this.#shared = shared;
    this.#writeJunit = createJunitWriter(
      options.junit,
      ({ error }: Pick<CheckEnding, 'error'> = { error: unfinishedMessage }) =>
        renderCheckJunit(this.#results, this.#gaps, error),
    );
  }

  /** Saves everything that was recorded as recording.json, and derives the exit code from it. */
  finish(ending: CheckEnding): LabCheckSummary {
    const { policy, hasPredicted } = this.#shared;
    const records = this.#outcomes.map(({ record }) => record);
    const recording: CheckRecording = { ...policy, records, hasPredicted, error: ending.error };
    writeTrackedFile(join(dirname(ending.report), 'recording.json'), JSON.stringify(recording));
    this.#writeJunit(ending);
    return { ...ending, results: this.#results, gaps: this.#gaps, exitCode: applyPolicy(recording).exitCode };
  }

  /** Notes in the JUnit file that an error ended the run. */
  abort(error: unknown): void {
    this.#writeJunit({ error: `${unfinishedMessage}: ${formatErrorWithCauses(error)}` });
  }

  /** @param runner - the runner that writes the main report */
  createListener(runner: ExperimentRunner): CheckListener<CheckRunEvent> {
    return { onProgress: this.#output.onProgress, onEvent: (event) => this.#collect(runner, event) };
  }

  #collect(runner: ExperimentRunner, event: CheckRunEvent): void {
    if (event.event === 'record') {
      const outcome = judgeScenario(event.record, this.#shared.policy, this.#outcomes);
      this.#outcomes.push(outcome);
      for (const result of addCheckOutcome(runner, outcome, event.worker)) {
        this.#results.push(result);
        this.#writeJunit();
        this.#output.onEvent(result);
      }
    } else if (event.event === 'gap') {
      if (this.#gaps.some((other) => isDeepStrictEqual(other, event.gap))) return;
      this.#gaps.push(event.gap);
      runner.report.notes.push(`Not tested: ${event.gap.what}: ${event.gap.why}`);
    } else {
      if (event.event === 'note') runner.report.notes.push(`Note: ${event.message}`);
      this.#output.onEvent(event);
    }
  }
}
