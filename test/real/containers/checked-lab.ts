import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { formatScenarioResult, type ScenarioResult } from '../../../src/experiment/report/wording/results.ts';
import { RealLab } from '../real-lab.ts';
import type { LabFiles } from './configurations.ts';

/** A lab with helpers for running `lab check` and parsing its verdicts. */
export class CheckedLab extends RealLab {
  /** Writes the lab's files, preserving its name. */
  write(files: LabFiles): void {
    for (const [file, text] of Object.entries(files)) {
      const name = file === 'lab.yaml' ? `name: ${basename(this.directory)}\n` : '';
      writeFileSync(join(this.directory, file), name + text, { mode: 0o755 });
    }
  }

  /** Runs `lab check`. `findings` has a line per scenario that did not pass, such as `failed killed: …`. */
  async check(...args: readonly string[]) {
    const { exitCode, stdout, all } = await this.run('check', '--json', ...args);
    const events = stdout.split('\n').flatMap((line) => (line === '' ? [] : (JSON.parse(line) as { event: string })));
    const results = events.filter((event): event is ScenarioResult => event.event === 'scenario');
    const findings = results
      .filter(({ verdict }) => verdict !== 'passed')
      .map((result) => `${result.verdict} ${result.scenario}: ${formatScenarioResult(result).replace(/\s+/g, ' ')}`);
    return { exitCode, all, results, findings };
  }
}

/** Returns the verdict for an outage above the limit. The suites share their machine, so it may be starved. */
export const getOverLimitVerdict = (output: string) =>
  /isStarved|starved machine/.test(output) ? 'unknown' : 'failed';
