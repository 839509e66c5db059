import type { AgentAction } from '../../history/actions.ts';
import type { ReportData } from '../data.ts';
import { getActionEndTime, type ReportFocus } from './cause.ts';
import { getPageElement } from './elements.ts';
import { createHtmlElement, TimedRowList, createTimeAndSourceCells } from './rows.ts';
import type { TimeRange } from './time-scale.ts';

/** Lists the agent actions in the selected time range, with their exit codes, durations and output. */
export class ActionListView {
  readonly rows: TimedRowList<AgentAction>;
  readonly #actions: readonly AgentAction[];

  constructor({ actions, guests }: ReportData) {
    const element = getPageElement('#actions', HTMLElement);
    getPageElement('section:has(#actions)', HTMLElement).hidden = actions.length === 0;
    this.#actions = actions;
    this.rows = new TimedRowList(element, (action) => createRow(action, guests));
  }

  /** @param time - the time to scroll to */
  show(range: TimeRange, time: number, cause?: ReportFocus): void {
    const shown = this.#actions.filter((action) => getActionEndTime(action) >= range.from && action.at <= range.to);
    this.rows.show(shown, time, cause?.action ? [cause.action] : []);
  }
}

const formatDuration = (ms: number) => (ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`);

function createRow(agentAction: AgentAction, guests: readonly string[]): HTMLElement {
  const { at, guest, resource, action, ms, result, isFailure, output } = agentAction;
  const duration = ms === undefined ? '' : `, ${formatDuration(ms)}`;
  const details = createHtmlElement(
    'span',
    '',
    createHtmlElement('span', isFailure ? 'wrong' : '', `${resource} ${action}: ${describeResult(agentAction)}`),
    createHtmlElement('span', 'soft', duration, result === undefined ? ', called by lab' : ''),
    ...(output === '' ? [] : [createHtmlElement('samp', isFailure ? '' : 'soft', output)]),
  );
  return createHtmlElement('div', '', ...createTimeAndSourceCells(at, guest, guests), details);
}

/** Returns text such as `exit code 7 (not running)`. Omits the exit reason, which is already in the output. */
function describeResult({ code, result }: AgentAction): string {
  if (code === undefined) return result ?? 'timeout';
  if (result === undefined || code === 0) return `exit code ${code}`;
  return `exit code ${code} (${result.replace(/ \((?!(failed|degraded)\)).*/s, '')})`;
}
