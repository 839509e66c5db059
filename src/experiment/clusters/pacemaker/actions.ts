import type { AgentActionLogEntry } from '../../history/actions.ts';
import { ocfExitCodes } from '../inspection.ts';

/**
 * Maps Pacemaker's result strings to agent exit codes, which the journal does not include. The strings come from
 * services_ocf_exitcode_str() in Pacemaker 2.1 and crm_exit_str() in Pacemaker 3.0.
 */
const exitCodes: readonly (readonly [RegExp, number])[] = [
  [/^ok/i, 0],
  // `Error` alone means that Pacemaker could not run the agent.
  [/^(error|Error occurred)/, 1],
  [/^invalid parameter/i, 2],
  [/^unimplemented/i, 3],
  [/^insufficient privileges/i, 4],
  [/^not installed/i, 5],
  [/^not configured/i, 6],
  [/^not running/i, 7],
  [/^(promoted \(failed\)|failed in promoted role)/i, 9],
  [/^(OCF_DEGRADED|Service is active but)/, 190],
  [/^(promoted \(degraded\)|Service is promoted but)/, 191],
  [/^promoted/i, 8],
];

const parseExitCode = (result: string): number | undefined => exitCodes.find(([pattern]) => pattern.test(result))?.[1];

/** The exit codes that Pacemaker counts as the same result: a degraded resource works (pcmk__effective_rc()). */
const runningCodes: readonly number[] = [ocfExitCodes.success, ocfExitCodes.degraded];
const promotedCodes: readonly number[] = [ocfExitCodes.promoted, ocfExitCodes.promotedDegraded];

/** The results that Pacemaker may expect of a monitor, depending on the role that it is for. */
const monitorResults: readonly (readonly number[])[] = [runningCodes, promotedCodes, [ocfExitCodes.notRunning]];

/**
 * Whether a result is a failure, whichever result Pacemaker expected. A node logs its results without that knowledge.
 * @param code - undefined if the agent did not exit by itself
 */
function isAlwaysFailure(action: string, result: string, code: number | undefined): boolean {
  // The scheduler disregards the results of notifications (unpack_rsc_op()).
  if (action === 'notify' || /^cancelled/i.test(result)) return false;
  const possiblyExpected = action === 'monitor' || action === 'probe' ? monitorResults.flat() : runningCodes;
  return code === undefined || !possiblyExpected.includes(code);
}

const beginPattern = /^pacemaker-controld\S* +\w+: Requesting local execution of (\S+) operation for (\S+) on /;
const resultPattern = /^pacemaker-controld\S* +\w+: Result of (\S+) operation for (\S+) on ([^\s:]+): (.*)/;
/**
 * The designated controller compares each result with the one that it expected (process_graph_event()). It also logs
 * this for a probe that finds a resource active, which is no failure, so only recurring monitors match.
 */
const mismatchPattern =
  /^pacemaker-controld.*\((\S+)_monitor_[1-9]\d* on (\S+)\): (expected '[^']+' but got '([^']+)')/;
/**
 * When an agent exits with a non-zero code, Pacemaker logs its stderr, or its stdout if stderr is empty. Newlines
 * are escaped as `\n`. Long output is truncated and loses the closing bracket.
 */
const outputPattern = /^pacemaker-controld\S* +\w+: (\S+?)_(?:migrate_)?[a-z-]+_\d+@\S+ output \[ (.*?)(?: \])?$/s;
/** `ocf_log` from resource-agents logs to the journal as `AGENT(RESOURCE)[PID]`. */
const agentLogPattern = /^[\w.-]+\(([\w.-]+)(?::\d+)?\)\[\d+\]: (.*)/s;

/** Parses the controller's objection to a monitor's result, unless that result is a failure by itself. */
function parseMismatch(line: string): AgentActionLogEntry | undefined {
  const [, resource, node, objection, actual = ''] = mismatchPattern.exec(line) ?? [];
  const code = parseExitCode(actual);
  const codes = monitorResults.find((same) => code !== undefined && same.includes(code));
  if (!resource || !node || !objection || !codes) return undefined;
  // `monitor failed: ok` would explain nothing.
  const result = code === ocfExitCodes.notRunning ? actual : objection;
  return { is: 'mismatch', resource, node, action: 'monitor', codes, result };
}

/** Parses a journal line as part of an agent call. Returns undefined for unrelated lines. */
export function parsePacemakerActionLine(line: string): AgentActionLogEntry | undefined {
  const [, startedAction, startedResource] = beginPattern.exec(line) ?? [];
  if (startedAction && startedResource) return { is: 'begin', resource: startedResource, action: startedAction };

  const [, action, resource, node, result] = resultPattern.exec(line) ?? [];
  if (action && resource && node && result) {
    const code = parseExitCode(result);
    return { is: 'end', resource, node, action, code, result, isFailure: isAlwaysFailure(action, result, code) };
  }

  const [, outputResource, outputText] = outputPattern.exec(line) ?? [];
  if (outputResource && outputText)
    return { is: 'output', resource: outputResource, text: outputText.replaceAll('\\n', '\n') };

  const [, logResource, text] = agentLogPattern.exec(line) ?? [];
  return logResource && text ? { is: 'log', resource: logResource, text } : parseMismatch(line);
}
