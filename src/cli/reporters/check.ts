import type { CheckListener, CoverageGap, ResourceCheckStartEvent } from '../../experiment/check/check-run.ts';
import { listResultDetails, type ScenarioResult } from '../../experiment/report/wording/results.ts';
import { escapeControlCharacters, joinWithAnd, pluralize } from '../../util/text.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { waitProgressLine } from '../progress-line.ts';
import { createColourStream, supportsColour } from '../terminal.ts';
import { alignFigures, formatClientTotals, formatLongestOutage, listFigureColumns } from './check-figures.ts';
import { createStyler } from './format.ts';
import type { LabCheckSummary } from '../../experiment/check/result-collector.ts';
import { describeTotalDowntime } from '../../experiment/report/wording/figures.ts';

interface CheckView extends CheckListener {
  readonly onEnd: (outcome: LabCheckSummary) => void;
}

const verdictLabels = {
  passed: ['passed', 'green'],
  failed: ['FAILED', 'red'],
  unknown: ['UNKNOWN', 'magenta'],
  warning: ['warning', 'yellow'],
} as const;
const remarkPrefixes = { note: '  note     ', expectation: 'expected   ', prediction: 'predicted  ' };
const indent = ' '.repeat(11);

function countVerdicts({ results }: LabCheckSummary) {
  const count = (expected: ScenarioResult['verdict']) => results.filter(({ verdict }) => verdict === expected).length;
  return {
    passed: count('passed'),
    failed: count('failed'),
    unknown: count('unknown'),
    skipped: count('skipped'),
    warnings: count('warning'),
  };
}

function formatSummary(outcome: LabCheckSummary): string {
  const { passed, failed, unknown, skipped, warnings } = countVerdicts(outcome);
  if (outcome.exitCode === 1 && failed + unknown === 0 && outcome.error === undefined)
    return 'nothing was tested because no scenarios apply';
  if (outcome.exitCode === 0 && outcome.results.length === 0)
    return 'no faults were injected; the results are predictions from the Pacemaker scheduler';
  return [
    `${passed} passed`,
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(unknown > 0 ? [`${unknown} unknown`] : []),
    ...(skipped > 0 ? [`${skipped} skipped`] : []),
    ...(warnings > 0 ? [pluralize(warnings, 'warning')] : []),
  ].join(', ');
}

/** Returns one line for each failure that made other scenarios redundant. */
function formatSkippedScenarios(skipped: readonly ScenarioResult[]): readonly string[] {
  return [...new Set(skipped.map(({ repeats = '' }) => repeats))].map((original) => {
    const names = new Set(skipped.filter(({ repeats }) => repeats === original).map(({ scenario }) => scenario));
    return wrapToTerminal('  skipped  ', `${[...names].join(', ')} (same finding as in "${original}")`);
  });
}

/** Returns a heading, followed by one line for each reason. */
function formatGaps(gaps: readonly CoverageGap[]): readonly string[] {
  const lines = [...new Set(gaps.map(({ why }) => why))].map((reason) => {
    const names = gaps.filter(({ why }) => why === reason).map(({ what }) => what);
    return wrapToTerminal('  - ', `${names.join(', ')}: ${reason}`);
  });
  return lines.length > 0 ? ['Not tested:', ...lines] : [];
}

/** Creates a view that prints each scenario and finding. On a terminal, it also shows the current activity. */
export function createTextCheckView(): CheckView {
  const { stdout } = process;
  const paint = createStyler(supportsColour(stdout));
  const print = (text: string) => void createColourStream(stdout).write(`${text}\n`);
  /** The current service's results. Its skipped scenarios and its longest outage are shown at its end. */
  const results: ScenarioResult[] = [];
  let columns = listFigureColumns(undefined);
  function endService(): void {
    const skipped = results.filter(({ verdict }) => verdict === 'skipped');
    [...formatSkippedScenarios(skipped), ...formatLongestOutage(results.splice(0))].forEach(print);
  }

  function startService({ resource, contains, endpoints, measuredBy }: ResourceCheckStartEvent): void {
    endService();
    columns = listFigureColumns(measuredBy);
    const probed = endpoints.map((endpoint) => endpoint.replace(/^:/, 'port '));
    const name = contains.length > 0 ? `${resource}: ${contains.join(', ')}` : resource;
    const heading = probed.length > 0 ? `${name} (${joinWithAnd(probed)})` : name;
    const withTitles = alignFigures('', heading, columns);
    print(
      columns.length > 0 && withTitles.includes('\n') ? `${heading}\n${alignFigures('', '', columns)}` : withTitles,
    );
  }

  function printResult(result: ScenarioResult): void {
    const { verdict } = result;
    results.push(result);
    if (verdict === 'skipped') return;
    const [word, colour] = verdictLabels[verdict];
    const prefix = `  ${paint(colour, word)}${' '.repeat(indent.length - 2 - word.length)}`;
    const ownColumns = result.downtimeMs === undefined ? [] : columns;
    print(alignFigures(prefix, escapeControlCharacters(result.message), ownColumns, result));
    const total = describeTotalDowntime(result);
    if (total !== undefined) print(indent + total);
    for (const [label, text] of listResultDetails(result)) {
      // A command must stay on one line so that it can be copied.
      if (text === result.rerun) print(indent + label + text);
      else print(wrapToTerminal(indent + label, escapeControlCharacters(text)));
    }
  }

  return {
    onEvent(event) {
      if (event.event === 'resource') startService(event);
      else if (event.event === 'scenario') printResult(event);
      else print(wrapToTerminal(remarkPrefixes[event.event], event.message));
    },
    onProgress: waitProgressLine.setActivity,
    onEnd(outcome) {
      endService();
      const { error, isAborted } = outcome;
      if (error !== undefined) print(wrapToTerminal('FAILED   ', isAborted ? `the run was aborted: ${error}` : error));
      const totals = formatClientTotals(outcome.results);
      [...totals, formatSummary(outcome), ...formatGaps(outcome.gaps), `Report: ${outcome.report}`].forEach(print);
    },
  };
}

/** Creates a view that prints one JSON object per service, scenario and finding, followed by a summary. */
export function createJsonCheckView(): CheckView {
  const print = (event: object) => void process.stdout.write(`${JSON.stringify(event)}\n`);
  return {
    onEvent: print,
    onProgress: waitProgressLine.setActivity,
    onEnd(outcome) {
      const { results, gaps, error, report } = outcome;
      print({ event: 'summary', scenarios: results.length, ...countVerdicts(outcome), gaps, error, report });
    },
  };
}
