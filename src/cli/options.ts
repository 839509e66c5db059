import { createRequire } from 'node:module';
import { Command, Option } from 'commander';
import { hypervisors } from '../drivers/index.ts';
import { quoteWord } from '../hosts/quote.ts';
import { WHERE_EXPECTED } from '../lab/values.ts';
import { badInput } from '../model/errors.ts';
import { stateDirectory } from '../sandbox/machines.ts';

/** The options that choose a lab. All commands for labs have them. */
export interface WhichLab {
  readonly file?: string;
  readonly host?: string;
  readonly hypervisor?: string;
  /** Whether `file` and `host` come from `--cookbook`. */
  readonly cookbook?: boolean;
  /** How many hosts lab makes on this machine. */
  readonly hosts?: number;
  /** Domains and files that lab takes over, although it did not make them. */
  readonly adopt?: readonly string[];
  readonly debug?: boolean;
  /** The environment variables of this lab, if they differ from those of lab. XDG_STATE_HOME names the directory of its files. */
  readonly env?: NodeJS.ProcessEnv;
}

/** Gives a command with `--cookbook` the `--file` and the `--host` of the rehearsal. */
function chooseCookbook(command: Command): void {
  if (!command.getOptionValue('cookbook')) return;
  command.setOptionValue('file', createRequire(import.meta.url).resolve('#cookbook'));
  // No lab can have this directory, because its name has a dot.
  command.setOptionValue('host', `simulated:${stateDirectory('cookbook.simulated')}`);
}

/** Makes a command with the options that all commands for labs have. @param help the text after the options in `--help` */
export function labCommand(help = ''): Command {
  const file = 'the lab; default: lab.yaml here, else a lab with two guests, molly and frederick';
  return new Command()
    .addHelpText('after', help)
    .addOption(new Option('-f, --file <lab.yaml>', file).env('LAB_FILE'))
    .addOption(new Option('--host <WHERE>', `the host: ${WHERE_EXPECTED}`).env('LAB_HOST'))
    .addOption(
      new Option('--hypervisor <NAME>', 'what runs the guests; default: xen if the host is a Xen dom0, else kvm')
        .choices(Object.keys(hypervisors))
        .env('LAB_HYPERVISOR'),
    )
    .addOption(
      new Option('--cookbook', "the cookbook's own lab (xm, cman, fence_xvmd), on a simulated host").conflicts([
        'file',
        'host',
        'hypervisor',
      ]),
    )
    .hook('preAction', chooseCookbook);
}

/** Adds a command for labs below another command: `lab sandbox up`. */
export function subcommand(parent: Command, name: string, description: string): Command {
  const command = labCommand().name(name).description(description);
  parent.addCommand(command);
  return command;
}

/** Writes values as options: `--file trixie.yaml --host local`. Leaves out those that are undefined. */
export const asOptions = (values: Readonly<Record<string, string | number | undefined>>): readonly string[] =>
  Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, String(value)]));

/** Adds the options that choose the same lab again to a command. */
export function resumeCommand(command: string, { file, host, hypervisor, hosts, cookbook }: WhichLab): string {
  const options = cookbook ? ['--cookbook'] : asOptions({ file, host, hypervisor, hosts });
  return [command, ...options.map(quoteWord)].join(' ');
}

/** Separates the two meanings of `--host`: a host of the lab (`host2`), or the place of the lab (`ssh://root@ayanami`). */
export function splitHost<T extends WhichLab>(options: T): { readonly which: T; readonly hostName?: string } {
  const { host, ...rest } = options;
  if (host === undefined || ['local', 'sandbox'].includes(host) || host.includes(':')) return { which: options };
  return { which: rest as T, hostName: host };
}

export const json = () => new Option('--json', 'print JSON, one object per line');

/** Collects the values of an option that can be given several times. */
export const repeated = (value: string, before: readonly string[] = []) => [...before, value];

/** Reads the value of an option that is a whole number from 1 on. @throws BadInput */
export function count(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw badInput('N', `found "${text}", expected a whole number from 1 on`);
}

const units = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

/** Reads a time such as `90s`. @returns milliseconds @throws BadInput */
export function time(text: string): number {
  const [, number, unit] = /^(\d+)(ms|s|m|h)$/.exec(text) ?? [];
  if (unit) return Number(number) * units[unit as keyof typeof units];
  throw badInput('TIME', `found "${text}", expected a time: 200ms, 90s, 2m or 1h`);
}

/** An option whose value is a time, in milliseconds. @param byDefault such as `90s` */
export const timeOption = (flags: string, description: string, byDefault: string) =>
  new Option(flags, description).argParser(time).default(time(byDefault), byDefault);
