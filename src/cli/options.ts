import { Command, Help, InvalidArgumentError, Option } from 'commander';
import { hypervisorDrivers } from '../drivers/index.ts';
import { HOST_OPTION_VALUES_TEXT } from '../config/schema/values.ts';
import { invalidInput } from '../model/errors.ts';
import type { Session } from '../labs/session.ts';
import type { MachineRegistryEntry } from '../labs/registry.ts';
import { parseHostLocation, formatHostLocation } from '../labs/host-location.ts';
import { getCookbookFile, getCookbookHost } from '../labs/cookbook.ts';

/** The options shared by all commands that operate on a lab. */
export interface CommonCliOptions extends Pick<
  Session,
  'file' | 'name' | 'isNameFromEnv' | 'mayBeNew' | 'host' | 'hypervisor' | 'hosts' | 'adopt' | 'cookbook'
> {
  readonly json?: boolean;
  readonly full?: boolean;
  readonly debug?: boolean;
}

function recordNameSource(command: Command): void {
  command.setOptionValue('isNameFromEnv', command.getOptionValueSource('name') === 'env');
}

/** Expands `--cookbook` into `--file` and, by default, a simulated `--host`. */
function applyCookbookOption(command: Command): void {
  if (!command.getOptionValue('cookbook')) return;
  command.setOptionValue('file', getCookbookFile());
  // Ignore LAB_HOST: hints offer `lab up --cookbook` as a simulation, so it must never reach a real host.
  if (command.getOptionValueSource('host') !== 'cli') command.setOptionValue('host', getCookbookHost());
}

/** Lists a command's own options first. They are added last, and Commander orders groups by insertion. */
const ownOptionsFirst: Partial<Help> = {
  groupItems: (_all, visible, groupOf) => new Help().groupItems(visible.toReversed(), visible, groupOf),
};

/**
 * Creates a command with the lab selection options.
 * @param help - text to show after the options in `--help`
 */
export function createLabCliCommand(help = ''): Command {
  const file =
    'lab definition file; defaults to the nearest lab.yaml in this or a parent directory, ' +
    'or to a built-in two-guest lab if there is none';
  const name = 'name of the lab to use, regardless of the current directory; lab up creates the lab if necessary';
  return new Command()
    .addHelpText('after', help)
    .configureHelp(ownOptionsFirst)
    .optionsGroup('Lab selection:')
    .addOption(new Option('-f, --file <lab.yaml>', file).env('LAB_FILE'))
    .addOption(new Option('--name <LAB>', name).env('LAB_NAME'))
    .addOption(
      new Option('--host <WHERE>', `target host (remembered for later commands): ${HOST_OPTION_VALUES_TEXT}`).env(
        'LAB_HOST',
      ),
    )
    .addOption(
      new Option('--hypervisor <NAME>', 'hypervisor to use; defaults to "xen" on a Xen dom0, otherwise "kvm"')
        .choices(Object.keys(hypervisorDrivers))
        .env('LAB_HYPERVISOR'),
    )
    .addOption(
      new Option(
        '--cookbook',
        'use the Xen lab from the VM cluster cookbook (xm, cman, fence_xvmd); simulated unless you pass --host',
      ).conflicts(['file', 'name', 'hypervisor']),
    )
    .optionsGroup('Options:')
    .hook('preAction', recordNameSource)
    .hook('preAction', applyCookbookOption);
}

/** Adds and returns a subcommand with the lab selection options, such as `lab sandbox up`. */
export function addLabSubcommand(parent: Command, name: string, description: string): Command {
  const command = createLabCliCommand().name(name).description(description);
  parent.addCommand(command);
  return command;
}

/** The parsed value of `createServerOption`. */
export interface ServerOptions {
  readonly host?: readonly MachineRegistryEntry[];
}

/** Creates the repeatable `--host` option for commands that apply to all labs. */
export const createServerOption = () =>
  new Option('--host <ssh://SERVER>', 'also include this remote server (repeatable)').argParser(addServer);

/** @throws InvalidInputError */
function addServer(text: string, previous: readonly MachineRegistryEntry[] = []): readonly MachineRegistryEntry[] {
  const where = parseHostLocation(text, '--host');
  if (where.is === 'ssh' || where.is === 'sandbox') return [...previous, { where: formatHostLocation(where) }];
  throw invalidInput('--host', `invalid server "${text}": use the form ssh://[user@]host[:port]`);
}

export const createFullPlanOption = () =>
  new Option('--full', 'show every command and file in the plan (implies --dry-run)').implies({ dryRun: true });

export const createJsonOption = () => new Option('--json', 'print JSON, one object per line');

/** Collects the values of a repeatable option. */
export const collectOptionValues = (value: string, previous: readonly string[] = []) => [...previous, value];

/**
 * Parses an option value as a positive integer.
 * @throws InvalidArgumentError
 */
export function parsePositiveInteger(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Specify a positive integer.');
}

const msPerUnit = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

/**
 * Parses a duration such as `90s` into milliseconds.
 * @throws InvalidArgumentError
 */
export function parseDurationMs(text: string): number {
  const [, number, unit] = /^(\d+)(ms|s|m|h)$/.exec(text) ?? [];
  if (unit) return Number(number) * msPerUnit[unit as keyof typeof msPerUnit];
  throw new InvalidArgumentError('Specify a number and a unit, such as 200ms, 90s, 2m or 1h.');
}

/**
 * Creates an option whose value is parsed into milliseconds.
 * @param defaultValue - a duration such as `90s`
 */
export const createDurationOption = (flags: string, description: string, defaultValue?: string) =>
  new Option(flags, description)
    .argParser(parseDurationMs)
    .default(defaultValue && parseDurationMs(defaultValue), defaultValue);

/** Adds the options that configure test clients (`ClientOptions`). */
export const addClientOptions = (command: Command): Command =>
  command
    .option(
      '--write <program>',
      'client program that takes a number as its argument, writes it to your service and exits with 0 once the write ' +
        'is acknowledged; it may also print which node responded (default: from lab.yaml)',
    )
    .option(
      '--read <program>',
      'client program that reads back and prints every number written by --write; without --write, it only needs ' +
        'to exit with 0 if the service responds (default: from lab.yaml)',
    )
    .addOption(
      createDurationOption(
        '--max-downtime <time>',
        'longest acceptable outage, as seen by the clients or the TCP probe (default: 60s, or 5m for emulated VMs)',
      ),
    );
