import type { TestRun } from '../../experiment/test-runner/runs.ts';
import type { TestRunResult } from '../../experiment/test-runner/run-tests.ts';
import { formatElapsed } from '../../util/text.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { waitProgressLine } from '../progress-line.ts';
import { labCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

/** Creates a view that prints each test's result. On a terminal, it also shows which tests are running. */
export function createTestResultsView(paths: readonly string[]) {
  const width = Math.max(...paths.map(({ length }) => length));
  const print = (word: string, text: string) => process.stdout.write(`${wrapToTerminal(word.padEnd(8), text)}\n`);
  const printVerbatim = (text: string) => process.stdout.write(`${' '.repeat(8)}${text}\n`);
  const onRunning = (runs: readonly TestRun[]) =>
    waitProgressLine.setActivity(runs.map(({ path }) => path).join(', ') || undefined);

  const onResult = ({ run, ms, failure, failureDetails, report, isKept, warnings }: TestRunResult) => {
    // Whole seconds: `12 s`, not `12.0 s`.
    const line = `${run.path.padEnd(width)}    ${formatElapsed(1000 * Math.round(ms / 1000)).replace('.0', '')}`;
    if (failure === undefined) {
      print('passed', line);
      for (const warning of warnings) print('', `warning: ${warning}`);
      return;
    }
    print('FAILED', `${line}: ${failure}`);
    for (const detail of failureDetails?.split('\n') ?? []) printVerbatim(detail);
    const keptNote = isKept ? `the cluster was kept for debugging (${formatCliHint(labCommand('status'))}); ` : '';
    printVerbatim(`${keptNote}see ${report}`);
  };
  return { onRunning, onResult };
}
