import { parsePacemakerEvent } from './events.ts';
import type { AgentActionLogEntry } from '../../history/actions.ts';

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

const beginPattern = /^pacemaker-controld\S* +\w+: Requesting local execution of (\S+) operation for (\S+) on /;
const resultPattern = /^pacemaker-controld\S* +\w+: Result of (\S+) operation for (\S+) on [^\s:]+: (.*)/;
/**
 * When an agent exits with a non-zero code, Pacemaker logs its stderr, or its stdout if stderr is empty. Newlines
 * are escaped as `\n`. Long output is truncated and loses the closing bracket.
 */
const outputPattern = /^pacemaker-controld\S* +\w+: (\S+?)_(?:migrate_)?[a-z-]+_\d+@\S+ output \[ (.*?)(?: \])?$/s;
/** `ocf_log` from resource-agents logs to the journal as `AGENT(RESOURCE)[PID]`. */
const agentLogPattern = /^[\w.-]+\(([\w.-]+)(?::\d+)?\)\[\d+\]: (.*)/s;

/** Parses a journal line as part of an agent call. Returns undefined for unrelated lines. */
export function parsePacemakerActionLine(line: string): AgentActionLogEntry | undefined {
  const [, startedAction, startedResource] = beginPattern.exec(line) ?? [];
  if (startedAction && startedResource) return { is: 'begin', resource: startedResource, action: startedAction };

  const [, action, resource, result] = resultPattern.exec(line) ?? [];
  if (action && resource && result) {
    const code = exitCodes.find(([pattern]) => pattern.test(result))?.[1];
    return {
      is: 'end',
      resource,
      action,
      code,
      result,
      isFailure: parsePacemakerEvent(line, '')?.failure !== undefined,
    };
  }

  const [, outputResource, outputText] = outputPattern.exec(line) ?? [];
  if (outputResource && outputText)
    return { is: 'output', resource: outputResource, text: outputText.replaceAll('\\n', '\n') };

  const [, logResource, text] = agentLogPattern.exec(line) ?? [];
  return logResource && text ? { is: 'log', resource: logResource, text } : undefined;
}
