import type { createPromptModule } from 'inquirer';
import type { Question } from '../labs/session.ts';
import { invalidInput, InterruptedError } from '../model/errors.ts';
import { escapeControlCharacters } from '../util/text.ts';
import { createRawStream } from './terminal.ts';
import { advise, verbatim } from '../model/hint.ts';

export function printQuestionDetails({ details }: Question): void {
  for (const line of details) process.stderr.write(`${line}\n`);
}

/**
 * Prompts the user with a yes/no question. Without a terminal, overwriting manual edits is declined.
 * @throws InvalidInputError for any other question if there is no terminal
 */
export async function promptForConfirmation(question: Question): Promise<boolean> {
  const { about, text, cause, approveWith } = question;
  printQuestionDetails(question);
  if (about === 'edits' && (!process.stdin.isTTY || process.env.CI)) return false;
  if (!process.stdin.isTTY)
    throw invalidInput(
      cause,
      'cannot prompt for confirmation without a terminal',
      advise('to approve non-interactively, use: ', verbatim(approveWith)),
    );
  return promptYesOrNo(text);
}

/** Asks a question on the terminal. The default answer is no. */
export async function promptYesOrNo(text: string): Promise<boolean> {
  // Imported lazily: this module is slow to load and most commands never prompt.
  const { wrapToTerminal } = await import('./wrap-text.ts');
  // inquirer adds a two-column prefix and would wrap in the middle of a word.
  const message = wrapToTerminal('  ', escapeControlCharacters(text), ' (y/N) yes'.length).trimStart();
  const { agrees } = await runPrompts('interrupted', (prompt) =>
    prompt<{ agrees: boolean }>([{ type: 'confirm', name: 'agrees', message, default: false }]),
  );
  return agrees;
}

/**
 * Runs inquirer prompts on the terminal.
 * @throws InterruptedError with `interruptedMessage` on Ctrl-C, which inquirer intercepts itself
 */
export async function runPrompts<T>(
  interruptedMessage: string,
  ask: (prompt: ReturnType<typeof createPromptModule<never>>) => Promise<T>,
): Promise<T> {
  const { default: inquirer } = await import('inquirer');
  // Keep the prompt visible when stdout is redirected, as in `lab destroy --json > FILE`.
  const output = createRawStream(process.stdout.isTTY ? process.stdout : process.stderr);
  // After Ctrl-Z, readline's own SIGCONT handler pauses stdin, and inquirer never resumes it.
  const resumeInput = () => process.nextTick(() => process.stdin.resume());
  process.on('SIGCONT', resumeInput);
  try {
    return await ask(inquirer.createPromptModule({ output }));
  } catch (error) {
    throw error instanceof Error && error.name === 'ExitPromptError' ? new InterruptedError(interruptedMessage) : error;
  } finally {
    process.off('SIGCONT', resumeInput);
    // After `resumeInput`, readline does not pause stdin on close, which would keep lab from exiting.
    process.stdin.pause();
  }
}
