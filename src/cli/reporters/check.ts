import type { Checked } from '../../experiment/conformance/conformance.ts';
import type { Listener, SituationResult } from '../../experiment/conformance/conformance-run.ts';
import { counted, elapsed } from '../../model/text.ts';
import { readingLine } from '../reading-line.ts';
import { canOverwrite, showsColours, withColours, withCursor } from '../terminal.ts';
import { wrapped } from '../layout.ts';
import { painter, sayNotTried } from './words.ts';

interface CheckView extends Listener {
  /** Erases the line that tells what lab does now. */
  readonly close: () => void;
  readonly onEnd: (checked: Checked) => void;
}

const looks = { ok: ['ok', 'green'], failed: ['FAILED', 'red'], warning: ['warning', 'yellow'] } as const;
const indent = ' '.repeat(11);
/** The column at which the time of a failover ends. */
const timeColumn = 72;

function countsOf({ results }: Checked) {
  const count = (wanted: SituationResult['verdict']) => results.filter(({ verdict }) => verdict === wanted).length;
  return { situations: results.length, ok: count('ok'), failed: count('failed'), warnings: count('warning') };
}

/** Prints a line for each situation. On a terminal, one more line shows what lab does now. */
export function checkView(): CheckView {
  const { stdout } = process;
  const paint = painter(showsColours(stdout));
  const overwrite = (text: string) => {
    // The \r moves the cursor to the start of the line, so that the next output overwrites it.
    if (canOverwrite(stdout))
      withCursor(stdout).write(`\x1b[K${text.replace(/\p{Cc}/gu, ' ').slice(0, stdout.columns - 1)}\r`);
  };
  const print = (text: string) => {
    overwrite('');
    withColours(stdout).write(`${text}\n`);
  };
  return {
    onResource({ resource, contains, forbidden }) {
      print(contains.length > 0 ? `${resource}: ${contains.join(', ')}` : resource);
      for (const text of forbidden) print(wrapped('  note     ', `${resource} ${text}`));
    },
    onDoing(text) {
      readingLine.hide(true);
      overwrite(`  …        ${text}`);
    },
    onResult({ verdict, says, failoverMs, again }) {
      const [word, colour] = looks[verdict];
      const prefix = `  ${paint(colour, word)}${' '.repeat(indent.length - 2 - word.length)}`;
      const time = failoverMs === undefined ? '' : `  ${elapsed(failoverMs)}`;
      print(wrapped(prefix, time === '' ? says : says.padEnd(timeColumn - indent.length - time.length) + time));
      if (verdict === 'failed') print(`${indent}again: ${again ?? ''}`);
    },
    close: () => overwrite(''),
    onEnd(checked) {
      const { situations, ok, failed, warnings } = countsOf(checked);
      if (checked.error !== undefined) print(wrapped('FAILED   ', `lab could not go on: ${checked.error}`));
      const counts = [
        `${ok} ok`,
        ...(failed > 0 ? [`${failed} failed`] : []),
        ...(warnings > 0 ? [counted(warnings, 'warning')] : []),
      ];
      const summary =
        situations === 0
          ? 'no situation applies, so lab has proven nothing'
          : `${counted(situations, 'situation')}: ${counts.join(', ')}`;
      print(wrapped('', [summary, ...(checked.leftOut.length > 0 ? [sayNotTried(checked.leftOut)] : [])].join('; ')));
      print(`The picture: ${checked.report}`);
    },
  };
}

/** Prints an object for each resource and each situation, and a summary at the end. */
export function jsonCheckView(): CheckView {
  const print = (event: object) => void process.stdout.write(`${JSON.stringify(event)}\n`);
  return {
    onResource: print,
    onDoing: () => readingLine.hide(true),
    onResult: print,
    close() {},
    onEnd: (checked) =>
      print({
        event: 'summary',
        ...countsOf(checked),
        notTried: checked.leftOut,
        error: checked.error,
        report: checked.report,
      }),
  };
}
