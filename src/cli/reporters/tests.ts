import type { TestRun } from '../../experiment/tests/runs.ts';
import type { RunResult } from '../../experiment/tests/tests.ts';
import { elapsed } from '../../model/text.ts';
import { typed } from '../called.ts';
import { canOverwrite, withCursor } from '../terminal.ts';

/**
 * Prints a line for each result. On a terminal, one more line shows which tests run.
 * @param guest the guest in the hint to log in
 */
export function testsView(paths: readonly string[], guest: string) {
  const width = Math.max(...paths.map(({ length }) => length));
  const isTerminal = canOverwrite(process.stdout);
  const overwrite = (text: string) => {
    if (isTerminal) withCursor(process.stdout).write(`\x1b[K${text}`);
  };
  const print = (word: string, text: string) => {
    overwrite('');
    process.stdout.write(`${word.padEnd(8)}${text}\n`);
  };
  const onRunning = (runs: readonly TestRun[]) => {
    const line = `…       ${runs.map(({ path }) => path).join(', ')}`.slice(0, process.stdout.columns - 1);
    // The \r moves the cursor to the start of the line, so that the next output overwrites it.
    overwrite(runs.length > 0 ? `${line}\r` : '');
  };
  const onResult = ({ run, ms, failure, report, isKept, isOnSpare }: RunResult) => {
    // Whole seconds: `12 s`, not `12.0 s`.
    const line = `${run.path.padEnd(width)}    ${elapsed(1000 * Math.round(ms / 1000)).replace('.0', '')}`;
    if (failure === undefined) {
      print('ok', line);
      return;
    }
    print('FAILED', `${line}: ${failure}`);
    const keptNote = isKept ? `the cluster is kept: ${typed(`lab ssh ${guest}`)}; ` : '';
    const spareNote = isOnSpare ? 'it ran on a spare cluster, which has only what lab.yaml says; ' : '';
    print('', `${keptNote}${spareNote}see ${report}`);
  };
  return { onRunning, onResult, close: () => overwrite('') };
}
