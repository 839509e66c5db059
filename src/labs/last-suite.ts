import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sshDirectoryPath } from './registry.ts';

/*
 * Records which external test suite last reset a lab's guests. Without a record, their state is the user's own.
 * Each function takes the path of the lab's journal.
 */

const getRecordPath = (journal: string) => join(sshDirectoryPath(journal), 'last-suite');

export function readLastSuite(journal: string): string | undefined {
  const path = getRecordPath(journal);
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
}

export function recordLastSuite(journal: string, id: string): void {
  const path = getRecordPath(journal);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, id);
}

export const forgetLastSuite = (journal: string): void => rmSync(getRecordPath(journal), { force: true });
