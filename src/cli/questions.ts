import { editedFiles, type FileChange } from '../model/change.ts';
import { badInput, Declined } from '../model/errors.ts';
import { diffOf } from './reporters/changes.ts';
import { clean, tidy } from '../model/text.ts';
import { withCursor } from './terminal.ts';
import { wrapped } from './wrapped.ts';

async function ask(question: string): Promise<boolean> {
  const { default: inquirer } = await import('inquirer');
  // inquirer writes a sign and a blank before the question, and would break it in the middle of a word.
  const message = wrapped('  ', clean(question), ' (y/N) yes'.length).trimStart();
  const { answer } = await inquirer.createPromptModule({ output: withCursor(process.stdout) })<{ answer: boolean }>([
    { type: 'confirm', name: 'answer', message, default: false },
  ]);
  return answer;
}

/** Asks the user to agree, unless `--yes` does. @throws BadInput if there is no terminal for the question */
export async function askConsent(yes: boolean | undefined, command: string, question: string): Promise<boolean> {
  if (yes) return true;
  if (process.stdin.isTTY) return ask(question);
  throw badInput(command, 'there is no terminal to ask on', 'agree beforehand: --yes');
}

/** Prints what a run would destroy, and asks whether to go on. @throws Declined; BadInput if there is no terminal for the question */
export async function askToLose(losses: readonly string[], command: string, heading: string): Promise<void> {
  process.stderr.write(`${heading}:\n${losses.map((loss) => `  ${loss}\n`).join('')}`);
  if (!(await askConsent(false, command, 'Lose all of that, for good?'))) throw new Declined('nothing was changed');
}

/** Shows which files somebody edited, and asks whether to overwrite them. `yes` agrees beforehand. Without a terminal, the answer is no. */
export async function mayOverwrite(edited: readonly FileChange[], yes: boolean): Promise<boolean> {
  const changes = editedFiles(edited);
  for (const change of changes) {
    const { file, backup } = change.byHand;
    const backupNote = yes ? `, and is kept as ${backup}` : '';
    process.stderr.write(`lab: ${file} was edited by hand since lab wrote it${backupNote}; what lab would change:\n`);
    process.stderr.write(`${tidy(diffOf({ ...change, path: file }) ?? '(no text)')}\n`);
  }
  if (yes) return true;
  if (!process.stdin.isTTY || process.env.CI) return false;
  const backups = changes.map((change) => change.byHand.backup).join(', ');
  return ask(`Write ${edited.length === 1 ? 'it' : 'them'} again? Your version stays: ${backups}`);
}
