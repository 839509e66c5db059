import { findManualEditOverwrites, type FileChange } from '../model/change.ts';
import { invalidInput, DeclinedError } from '../model/errors.ts';
import { toPlainText } from '../util/text.ts';
import { formatFileDiff } from '../formats/change-output.ts';
import { emitSessionEvent, type Question, type Session } from './session.ts';

/**
 * Asks a question and returns only if the user approves.
 * @throws DeclinedError if the user declines
 * @throws InvalidInputError if the session cannot prompt
 */
export async function confirmOrThrow({ ask }: Session, question: Question): Promise<void> {
  const { cause, details, text } = question;
  if (!ask) {
    const message = `confirmation required:\n${[...details, text].join('\n')}`;
    throw invalidInput(cause, message, 'approve with up({ yes: true }), or pass an "ask" callback to openLab');
  }
  if (!(await ask(question))) throw new DeclinedError('cancelled; no changes were made');
}

/** Asks the user to confirm a dangerous command. Throws the same errors as `confirmOrThrow`. */
export const confirmDangerousCommand = (session: Session, command: string, text: string): Promise<void> =>
  confirmOrThrow(session, { about: 'call', details: [], text, cause: command, approveWith: '--yes' });

/** Asks the user to approve a list of destructive changes. Throws the same errors as `confirmOrThrow`. */
export function confirmDestructiveChanges(
  session: Session,
  command: string,
  heading: string,
  destructiveChanges: readonly string[],
) {
  const details = [`${heading}:`, ...destructiveChanges.map((change) => `  ${change}`)];
  const text = 'This cannot be undone. Continue?';
  return confirmOrThrow(session, { about: 'destructive-changes', details, text, cause: command, approveWith: '--yes' });
}

/**
 * Asks whether to overwrite manually edited files. Returns false if the session cannot prompt.
 * @param yes - approve without prompting
 */
export async function confirmOverwriteEdits(
  session: Session,
  edited: readonly FileChange[],
  yes: boolean,
): Promise<boolean> {
  const changes = findManualEditOverwrites(edited);
  const details = changes.flatMap((change) => {
    const { file, backup } = change.manualEdit;
    const backupNote = yes ? ` and will be backed up as ${backup}` : '';
    return [
      `lab: ${file} was edited manually${backupNote}; planned changes:`,
      toPlainText(formatFileDiff({ ...change, path: file }) ?? '(diff not shown)'),
    ];
  });
  const backups = changes.map((change) => change.manualEdit.backup).join(', ');
  const text = `Overwrite ${edited.length === 1 ? 'this file' : 'these files'}? Your edits will be saved to ${backups}`;
  const question: Question = { about: 'edits', details, text, cause: 'lab up', approveWith: '--yes' };
  if (!yes) return (await session.ask?.(question)) ?? false;
  emitSessionEvent(session, { event: 'unasked', question });
  return true;
}
