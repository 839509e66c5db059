import { Argument, Command, Option } from 'commander';
import { loadLabConfig } from '../../labs/lab-file.ts';
import { readLabRegistry } from '../../labs/registry.ts';
import { toInlineScript } from '../../model/sh.ts';
import bash from './completion.bash';
import fish from './completion.fish';
import zsh from './completion.zsh';

/**
 * Shell functions that call `lab completion words`, and fall back to filenames if it suggests nothing. They discard
 * stderr, which would otherwise garble the line being typed.
 */
const scripts = { bash, zsh, fish };

export const command = new Command()
  .addArgument(new Argument('<shell>').choices(Object.keys(scripts)))
  .addHelpText(
    'after',
    `
Completes commands, options and guest names. Add the appropriate line to your
shell's startup file:
  source <(lab completion bash)    # ~/.bashrc
  source <(lab completion zsh)     # ~/.zshrc, after compinit
  lab completion fish | source     # ~/.config/fish/config.fish`,
  )
  .action((shell: keyof typeof scripts) => void process.stdout.write(`${toInlineScript(scripts[shell])}\n`));

command
  .command('words', { hidden: true })
  .argument('[word...]')
  .action((words: readonly string[]) => {
    const lab = command.parent;
    if (lab) for (const word of listCompletions(lab, words)) process.stdout.write(`${word}\n`);
  });

/**
 * Returns the completions for a partial command line.
 * @param words - the words after `lab`, ending with the one being completed
 */
function listCompletions(lab: Command, words: readonly string[]): readonly string[] {
  const partial = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  // Descend to the innermost subcommand, such as `sandbox up`.
  let invoked = lab;
  for (;;) {
    const next = invoked.commands.find((child) => child.name() === before[0]);
    if (!next) break;
    invoked = next;
    before.shift();
  }
  // The option whose value the user is typing.
  const option = invoked.options.find(
    ({ required, short, long }) => required && [short, long].includes(before.at(-1) ?? ''),
  );
  if (option) before.pop();
  // parseOptions also stores the values on the command. `listCandidates` needs --file to look up guest names.
  const { operands } = invoked.parseOptions(before);
  const expected = option ?? invoked.registeredArguments[operands.length];
  return listCandidates(invoked, expected, partial).filter((word) => word.startsWith(partial));
}

function listCandidates(invoked: Command, expected: Option | Argument | undefined, partial: string): readonly string[] {
  if (partial.startsWith('-') && !(expected instanceof Option))
    return invoked.options.filter(({ hidden }) => !hidden).flatMap(({ long }) => long ?? []);
  if (expected?.argChoices) return expected.argChoices;
  if (expected instanceof Option && expected.flags === '--name <LAB>')
    return readLabRegistry(process.env).map(({ name }) => name);
  const takesGuest = expected instanceof Option ? /<guest>$/i.test(expected.flags) : expected?.name() === 'guest';
  if (takesGuest) return loadLabConfig(invoked.opts()).guests.map(({ name }) => name);
  return expected ? [] : invoked.commands.map((child) => child.name());
}
