import { runLabCheck } from '../../experiment/check/run-check.ts';
import { agentScenarios, risksScenarioName } from '../../experiment/check/scenarios/all.ts';
import { type ClientOptions, toClientCliArgs } from '../../experiment/clients/client-options.ts';
import {
  parsePositiveInteger,
  createJsonOption,
  createLabCliCommand,
  type CommonCliOptions,
  addClientOptions,
} from '../options.ts';
import { createTextCheckView, createJsonCheckView } from '../reporters/check.ts';
import { createTerminalSession } from '../session.ts';
import { wrapToTerminal } from '../wrap-text.ts';
import { saveLogsOnStartFailure } from '../../experiment/run/saved-logs.ts';
import { clusterScenarios } from '../../experiment/check/scenarios/cluster.ts';
import { serviceScenarios } from '../../experiment/check/scenarios/service.ts';
import { agentScenarioGroupName } from '../../experiment/history/scenario-names.ts';
import { labCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

interface Options extends CommonCliOptions, ClientOptions {
  readonly only?: readonly string[];
  readonly on?: string;
  readonly junit?: string;
  readonly jobs?: number;
  readonly yes?: boolean;
}

const formatScenarioList = (heading: string, names: readonly string[]) =>
  wrapToTerminal(`  ${heading.padEnd(13)}`, names.join(', '));

export const command = addClientOptions(
  createLabCliCommand(`
Starts the cluster and runs the built-in failure scenarios against each service. In a sandbox, the
guests are then restored to their previous state. Outside a sandbox they are not, so you are
asked to confirm first. The agent scenarios skip resource agents that were installed from a package,
unless you select those scenarios explicitly (--only agents selects them all).
The report is written to lab-report/check/report.html.

Scenarios:
${formatScenarioList('cluster', [...Object.keys(clusterScenarios), risksScenarioName])}
${formatScenarioList('agent', [...Object.keys(agentScenarios), agentScenarioGroupName])}
${formatScenarioList('no Pacemaker', Object.keys(serviceScenarios))}

Examples:
  lab check
  lab check nginx --only main-process-dies
  lab check --only standby,power --junit results.xml

Exit codes: 0 no scenario failed (warnings are allowed); 1 a scenario failed or was inconclusive;
            2 invalid input; 3 the cluster failed to start; 4 the lab is locked by another run.`),
)
  .argument('[resource...]', 'test only the services that contain these resources (default: all)')
  .option(
    '--only <SCENARIO>',
    'run only these scenarios (repeatable or comma-separated)',
    (text, before?: readonly string[]) => [...(before ?? []), ...text.split(',')],
  )
  .option('--on <GUEST>', 'move each service to this guest before injecting faults')
  .option(
    '--jobs <N>',
    'run scenarios in parallel on up to N clusters (default: up to 6 for local containers, otherwise 1)',
    parsePositiveInteger,
  )
  .addOption(createJsonOption())
  .option('--junit <FILE>', 'also write the results as JUnit XML')
  .option('-y, --yes', 'do not prompt for confirmation, even if the guests cannot be restored afterwards')
  .action(async (resources: readonly string[], options: Options) => {
    // Reserve stdout for the results.
    const session = createTerminalSession({ ...options, json: false, mayBeNew: true }, { steps: process.stderr });
    const formatCheckCommand = (args: readonly string[]) =>
      formatCliHint(labCommand('check', ...args, ...toClientCliArgs(options)));
    const only = options.only ? ['--only', options.only.join(',')] : [];
    const rerunCommand = formatCheckCommand([...resources, ...only, ...(options.on ? ['--on', options.on] : [])]);
    const view = options.json ? createJsonCheckView() : createTextCheckView();
    const checkOptions = { ...options, ...view, resources, formatCheckCommand, command: rerunCommand };
    const running = session.runInterruptibly(() => runLabCheck(session, checkOptions));
    const outcome = await saveLogsOnStartFailure(session, running);
    view.onEnd(outcome);
    if (outcome.exitCode !== 0) process.exitCode = outcome.exitCode;
  });
