import { Option } from 'commander';
import { chapterIds } from '../../model/ids.ts';
import { emitNotice } from '../../labs/session.ts';
import { provisionLab, type ProvisionOptions } from '../../api/up.ts';
import type { Lab } from '../../config/lab.ts';
import { filterLabToNodes } from '../../config/nodes.ts';
import { keepsQuorumWithout } from '../../drivers/clusters/quorum.ts';
import { invalidInput } from '../../model/errors.ts';
import {
  createFullPlanOption,
  createJsonOption,
  createLabCliCommand,
  type CommonCliOptions,
  collectOptionValues,
} from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { saveLogsOnStartFailure } from '../../experiment/run/saved-logs.ts';
import { MissingSettingsError } from '../../api/preflight/missing-settings.ts';
import type { Capabilities } from '../../labs/place.ts';
import { type Advice, labCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

interface Options extends CommonCliOptions, ProvisionOptions {
  readonly detailedExitcode?: boolean;
}

/** The exit code of `--detailed-exitcode` for a plan that is not empty. */
const changesExitCode = 5;

/** Derives a chapter's title from its key in `chapterIds`: `diskImages` → `Disk images`. */
function formatChapterKey(key: string): string {
  const words = key.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return words.charAt(0).toUpperCase() + words.slice(1);
}

const chapterLines = Object.entries(chapterIds).map(([key, id]) => `${id.padStart(4)} ${formatChapterKey(key)}`);

export const command = createLabCliCommand(`
Chapters (provisioning phases, which you can select with --only):
${chapterLines.join('\n')}

Examples:
  lab up --hypervisor container
  lab up --name second         # create another lab from the same lab.yaml
  lab up --cookbook --dry-run  # preview the VM cluster cookbook's lab (simulation)
  lab up --cookbook --dry-run --full
  lab up --dry-run --host simulated:/tmp/world
  lab up --only ${chapterIds.fenceDaemon} --only ${chapterIds.fenceTest}
  lab up --host ssh://root@ayanami --file mylab.yaml
  lab up --adopt molly --adopt /guests/molly.img
  lab up --adopt all --yes     # adopt a lab that was built by hand`)
  .option('--dry-run', 'show the plan without applying it')
  .option(
    '--detailed-exitcode',
    `with --dry-run, exit with 0 if there is nothing to do, or ${changesExitCode} if there are changes to apply`,
  )
  .addOption(createFullPlanOption())
  .option(
    '-y, --yes',
    'approve destructive changes and the use of files outside the project directory without prompting; ' +
      'manually edited files are backed up',
  )
  .option(
    '--adopt <NAME>',
    'take over an unmanaged guest or file, or a lab created by someone else (repeatable); ' +
      '"all" adopts every existing guest and file that the lab uses',
    collectOptionValues,
  )
  .option('--brief', 'do not suggest commands to run next; if output is piped, also hide unchanged steps')
  .addOption(createJsonOption())
  .option('--hosts <N>', 'create N sandbox hosts and distribute the guests across them', parseHostCount)
  .option(
    '--only <CHAPTER>',
    `run only this chapter (provisioning phase), e.g. ${chapterIds.guestDefinitions} (repeatable)`,
    collectOptionValues,
  )
  .addOption(
    new Option(
      '--without <guest>',
      'power off this guest and start the cluster without it, e.g. if the guest cannot boot (repeatable)',
    )
      .argParser(collectOptionValues)
      .conflicts('only'),
  )
  .action(async (options: Options) => {
    if (options.detailedExitcode && !options.dryRun) throw invalidInput('--detailed-exitcode', 'requires --dry-run');
    // A dry run does not prompt, because the answers are written to lab.yaml.
    const canPrompt =
      process.stdin.isTTY && process.stdout.isTTY && !process.env.CI && !options.json && !options.dryRun;
    try {
      await runUp(options, canPrompt);
    } catch (error) {
      if (!(error instanceof MissingSettingsError) || !canPrompt) throw error;
      await (await import('../settings-prompt.ts')).promptForMissingSettings(error);
      await runUp(options.cookbook ? { ...options, cookbook: false, file: undefined } : options);
    }
  });

async function runUp(options: Options, asksForSettings = false): Promise<void> {
  const { dryRun, json: isJson, only, brief } = options;
  const session = { ...createTerminalSession({ ...options, mayBeNew: true }), asksForSettings };
  const isSimulation = options.cookbook && options.host?.startsWith('simulated:');
  if (isSimulation) emitNotice(session, 'the host is simulated; no real guests will run');
  const running = provisionLab(session, options);
  const { lab, capabilities, steps } = await (dryRun ? running : saveLogsOnStartFailure(session, running));
  if (!dryRun && !isJson && !only && !brief) printNextCommands(lab, capabilities);
  if (isSimulation) emitNotice(session, 'the host was simulated; to use a real dom0, pass --host ssh://root@DOM0');
  if (options.detailedExitcode && steps.some(({ verdict }) => verdict !== 'met')) process.exitCode = changesExitCode;
}

/** @throws InvalidInputError */
function parseHostCount(text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= 16) return count;
  throw invalidInput('--hosts', `invalid host count "${text}": specify a number from 1 to 16`);
}

function printNextCommands(lab: Lab, { hasRealGuests }: Capabilities): void {
  const nodes = filterLabToNodes(lab);
  const name = nodes.guests[0]?.name ?? '';
  const victim = nodes.guests.find((guest) => keepsQuorumWithout(nodes, guest));
  const print = (purpose: string, command: Advice) =>
    process.stdout.write(`${purpose.padEnd(15)}${formatCliHint(command)}\n`);
  if (hasRealGuests) print('Log in:', labCommand('ssh', name));
  print('Show status:', labCommand('status'));
  if (victim && lab.cluster.stack !== 'none') print('Fence a guest:', labCommand('fence-test', '--real', victim.name));
}
