import { isDeepStrictEqual } from 'node:util';
import type { ExperimentRunner } from '../run/experiment.ts';
import { judgeScenario, type ScenarioOutcome } from '../verdict/policy.ts';
import type { PolicySettings, ScenarioRecord } from '../history/record.ts';
import type { ScenarioResult } from '../report/wording/results.ts';
import type { CheckListener, CheckRunListener, CoverageGap } from './check-run.ts';
import { addOutcomeToReport } from './report-verdicts.ts';

/** Passes each record through the policy as it arrives, so that results appear while the check is still running. */
export class ResultCollector {
  readonly results: ScenarioResult[] = [];
  readonly gaps: CoverageGap[] = [];
  readonly #outcomes: ScenarioOutcome[] = [];
  readonly #output: CheckListener;
  readonly #policy: PolicySettings;

  constructor(output: CheckListener, policy: PolicySettings) {
    this.#output = output;
    this.#policy = policy;
  }

  get records(): readonly ScenarioRecord[] {
    return this.#outcomes.map(({ record }) => record);
  }

  /** @param runner - the runner that writes the main report */
  createListener(runner: ExperimentRunner): CheckRunListener {
    return {
      ...this.#output,
      onRecord: ({ record, worker }) => {
        const outcome = judgeScenario(record, this.#policy, this.#outcomes);
        this.#outcomes.push(outcome);
        for (const result of addOutcomeToReport(runner, outcome, worker)) {
          this.results.push(result);
          this.#output.onResult(result);
        }
      },
      onGap: (gap) => {
        if (this.gaps.some((other) => isDeepStrictEqual(other, gap))) return;
        this.gaps.push(gap);
        runner.addNote(`Not tested: ${gap.what}: ${gap.why}`);
      },
      onInfo: (info) => {
        if (info.event === 'note') runner.addNote(`Note: ${info.message}`);
        this.#output.onInfo(info);
      },
    };
  }
}
