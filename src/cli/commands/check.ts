import { resumeCommand } from '../../context/session.ts';
import { runCheck } from '../../experiment/check/check.ts';
import {
  agents,
  agentSituations,
  clusterSituations,
  risks,
  serviceSituations,
} from '../../experiment/check/situations/all.ts';
import { type ClientOptions, clientWords } from '../../experiment/clients/choices.ts';
import { quote } from '../../hosts/quote.ts';
import { typed } from '../called.ts';
import { count, json, labCommand, type LabFlags, withClientOptions } from '../options.ts';
import { checkView, jsonCheckView } from '../reporters/check.ts';
import { sessionFor } from '../session.ts';
import { wrapped } from '../layout.ts';
import { isBad } from '../../experiment/report/data.ts';
import { withLogsOfFailure } from '../../experiment/report/saved-logs.ts';

interface Options extends LabFlags, ClientOptions {
  readonly only?: readonly string[];
  readonly on?: string;
  readonly junit?: string;
  readonly jobs?: number;
  readonly yes?: boolean;
}

const situations = (heading: string, names: readonly string[]) => wrapped(`  ${heading.padEnd(13)}`, names.join(', '));

export const command = withClientOptions(
  labCommand(`
lab brings the cluster up, and takes each resource through a list of situations. It needs no test.
In a sandbox, lab puts everything back afterwards. On other hosts, it asks first.
An agent that comes from a package is checked only if --only names its situations; agents names all of them.
lab-report/check/report.html shows what happened.

Situations:
${situations('the cluster', [...Object.keys(clusterSituations), risks])}
${situations('the agent', [...Object.keys(agentSituations), agents])}
${situations('no Pacemaker', Object.keys(serviceSituations))}

Examples:
  lab check
  lab check nginx --only main-process-dies
  lab check --only standby,power --junit results.xml

Exit codes: 0 no situation failed, although some may warn; 1 a situation failed, or lab could not judge it;
            2 bad input; 3 the cluster did not start; 4 another run uses the lab.`),
)
  .argument('[resource...]', 'primitives, groups or clones; default: all of yours')
  .option(
    '--only <SITUATION>',
    'only these situations (repeatable, or with commas)',
    (text, before?: readonly string[]) => [...(before ?? []), ...text.split(',')],
  )
  .option('--on <GUEST>', 'first move each resource to this guest, so that the faults hit it')
  .option('--jobs <N>', 'play on N clusters side by side; default: as many as the machine has room for', count)
  .addOption(json())
  .option('--junit <FILE>', 'also write the results as JUnit XML')
  .option('-y, --yes', 'do not ask, also where lab cannot put the guests back')
  .action(async (resources: readonly string[], options: Options) => {
    // stdout has only the results.
    const session = sessionFor({ ...options, json: false, mayBeNew: true }, { steps: process.stderr });
    const asTyped = (text: string) =>
      typed(resumeCommand([text, quote(clientWords(options))].join(' ').trim(), options));
    const only = options.only ? ['--only', options.only.join(',')] : [];
    const again = asTyped(quote(['lab', 'check', ...resources, ...only, ...(options.on ? ['--on', options.on] : [])]));
    const view = options.json ? jsonCheckView() : checkView();
    const choices = { ...options, ...view, resources, typed: asTyped, command: again };
    const running = session.interruptibly(() => runCheck(session, choices));
    const checked = await withLogsOfFailure(session, running);
    view.onEnd(checked);
    const { results, hasPredicted, error } = checked;
    const hasFailed = results.some(({ verdict }) => isBad(verdict));
    // A run without any situation has proven nothing.
    if (error !== undefined || hasFailed || (results.length === 0 && !hasPredicted)) process.exitCode = 1;
  });
