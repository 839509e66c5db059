import { existsSync, lstatSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { Command, Option } from 'commander';
import { InvalidInputError, invalidInput } from '../../model/errors.ts';
import { parseLab } from '../../labs/parse-lab.ts';
import { MAX_GUESTS, generateGuestNames } from '../../config/schema/guests.ts';
import { DEFAULT_INIT_ANSWERS, type InitAnswers, renderInitialLabYaml } from '../../config/initial-lab-yaml.ts';
import { listTemplateFiles, nameLabAfterDirectory, templates } from '../../config/templates.ts';
import { joinWithAnd } from '../../util/text.ts';
import { wrapMessage } from '../layout.ts';
import { runPrompts } from '../prompts.ts';
import { parseHostLocation, formatHostLocation } from '../../labs/host-location.ts';
import { advise, labCommand, otherLabCommand } from '../../model/hint.ts';
import { formatCliHint } from '../invocation.ts';

const helpLines = [
  '',
  'Templates:',
  ...[...templates].map(([name, { description }]) => `  ${name.padEnd(12)}${description}`),
  '',
  'Example:',
  '  lab init --template postgresql',
  '  lab check',
];

export const command = new Command()
  .addOption(new Option('-t, --template <name>', 'copy a complete lab into the current directory').conflicts('file'))
  .option('-y, --yes', 'accept the defaults without prompting')
  .option('-f, --file <lab.yaml>', 'output file', 'lab.yaml')
  .addHelpText('after', helpLines.join('\n'))
  .action((options: InitOptions) => initLabFile(options));

interface InitOptions {
  readonly template?: string;
  readonly yes?: boolean;
  readonly file: string;
}

/**
 * Copies a template, or prompts for the lab's settings and writes a commented lab.yaml.
 * @throws InvalidInputError if a file exists or there is no terminal to prompt on
 */
export async function initLabFile({ template, yes = false, file }: InitOptions): Promise<void> {
  if (template !== undefined) return copyTemplate(template);
  if (!yes && !(process.stdin.isTTY && process.stdout.isTTY))
    throw invalidInput(
      'lab init',
      'cannot prompt without a terminal',
      advise(
        'to accept the defaults, run: ',
        otherLabCommand('init', '--yes'),
        '\nto list the templates, run: ',
        otherLabCommand('init', '--help'),
      ),
    );
  // Fail early, before the user has answered any prompts. The `wx` flag below is the authoritative check.
  if (existsSync(file))
    throw invalidInput(file, 'file already exists', 'rename it, or choose another path with --file');
  // A template's files refer to each other, so they cannot be written elsewhere.
  const chosen = yes || file !== 'lab.yaml' ? undefined : await promptForTemplate();
  if (chosen !== undefined) return copyTemplate(chosen);
  await createFile(file, renderInitialLabYaml(yes ? DEFAULT_INIT_ANSWERS : await promptForAnswers()));
  const preview = otherLabCommand('up', ...(file === 'lab.yaml' ? [] : ['--file', file]), '--dry-run');
  process.stdout.write(formatCliHint(advise(`Wrote ${file}. To preview the changes, run: `, preview, '\n')));
}

/** Never replaces a file. A script is made executable, because some package managers drop that permission. */
async function createFile(path: string, text: string): Promise<void> {
  await writeFile(path, text, { flag: 'wx', mode: text.startsWith('#!') ? 0o777 : 0o666 }).catch((error: unknown) => {
    throw invalidInput(path, `cannot write the file: ${(error as Error).message}`);
  });
}

/** Copies a template's files into the current directory, unless any of them exists there. */
async function copyTemplate(name: string): Promise<void> {
  const sources = listTemplateFiles(name);
  const names = sources.map((source) => basename(source));
  const existing = names.filter((path) => lstatSync(path, { throwIfNoEntry: false }));
  if (existing.length > 0)
    throw invalidInput(
      'lab init',
      `template "${name}" would overwrite ${joinWithAnd(existing)}; nothing was written`,
      'run the command in an empty directory',
    );
  for (const source of sources) {
    const [path, text] = [basename(source), await readFile(source, 'utf8')];
    await createFile(path, path === 'lab.yaml' ? nameLabAfterDirectory(text, process.cwd()) : text);
  }
  const hint = advise('To build the lab and test its failover, run: ', labCommand('check'));
  process.stdout.write(wrapMessage(advise(`Wrote ${joinWithAnd(names)}.\n`, hint, '\n'), process.stdout));
}

const interruptedMessage = 'interrupted; nothing was written';

/** Returns the template's name, or undefined if the user would rather answer questions. */
async function promptForTemplate(): Promise<string | undefined> {
  const choices = [
    ...[...templates].map(([value, { description }]) => ({ name: `${value}: ${description}`, value })),
    { name: 'an empty cluster with your own settings', value: '' },
  ];
  const { template } = await runPrompts(interruptedMessage, (prompt) =>
    prompt<{ template: string }>([{ type: 'select', name: 'template', message: 'Start from:', choices }]),
  );
  return template || undefined;
}

/**
 * Validates the lab.yaml that the answers would produce.
 * @returns true or an error message, as inquirer expects
 */
export function validateInitAnswers(answers: InitAnswers): true | string {
  try {
    parseLab(renderInitialLabYaml(answers), 'lab.yaml');
    return true;
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    return [error.diagnostics[0]?.message, error.diagnostics[0]?.hint].filter(Boolean).join('; ');
  }
}

/** The answers as the user typed them. */
type RawAnswers = { readonly [Name in keyof InitAnswers]?: string };

/**
 * Parses a guest count, or names separated by commas or spaces. An out-of-range count is treated as a name, which
 * then fails validation.
 */
function parseGuestNames(text: string): readonly string[] {
  const count = /^ *\d+ *$/.test(text) ? Number(text) : 0;
  return count >= 1 && count <= MAX_GUESTS ? generateGuestNames(count) : text.split(/[\s,]+/).filter(Boolean);
}

const parseAnswers = ({ guests = '', hypervisor, ...others }: RawAnswers): InitAnswers => {
  const names = parseGuestNames(guests);
  return {
    ...DEFAULT_INIT_ANSWERS,
    ...others,
    ...(hypervisor && { hypervisor }),
    ...(names.length > 0 && { guests: names }),
  };
};

/** The value for VMs is empty because their hypervisor depends on the host. */
const guestKindChoices = [
  { name: 'containers', value: 'container', description: 'Containers start in seconds and share the host kernel.' },
  { name: 'VMs', value: '', description: 'VMs have their own kernels and disks, but are slow without KVM.' },
];

/**
 * Prompts for each setting. Answers are validated together because, for example, the guests must fit the subnet.
 */
async function promptForAnswers(): Promise<InitAnswers> {
  const question = (
    name: keyof InitAnswers,
    message: string,
    defaultValue: string | ((earlier: RawAnswers) => string),
  ) => ({
    type: 'input' as const,
    name,
    message,
    default: defaultValue,
    validate: (text: string, earlier: RawAnswers) => validateInitAnswers(parseAnswers({ ...earlier, [name]: text })),
  });
  const { name, guests, memory, subnet } = DEFAULT_INIT_ANSWERS;
  // Default to this machine if it is a Xen dom0, otherwise to a local sandbox. Containers always need a sandbox.
  const defaultHost = ({ hypervisor }: RawAnswers) =>
    hypervisor ? 'sandbox' : formatHostLocation(parseHostLocation(undefined, 'here'));
  const answers = await runPrompts(interruptedMessage, (prompt) =>
    prompt<Required<RawAnswers>>([
      { type: 'select', name: 'hypervisor', message: 'Containers or VMs?', choices: guestKindChoices },
      question('name', 'Cluster name:', name),
      question('guests', 'Number of guests, or a list of guest names:', guests.join(', ')),
      question('memory', 'Memory per guest:', memory),
      question(
        'host',
        'Host ("sandbox" for this machine, qemu+ssh://[user@]host/system or ssh://[user@]host):',
        defaultHost,
      ),
      question('subnet', 'Guest subnet:', subnet),
    ]),
  );
  return parseAnswers(answers);
}
