import { hash } from 'node:crypto';
import { GUEST_STATE_DIRECTORY } from '../config/mounts.ts';
import type { NodesOnlyLab } from '../config/nodes.ts';
import { type Change, decodeText, file, noticeChange } from '../model/change.ts';
import { truncateCommand } from '../model/errors.ts';
import type { Task } from '../model/step.ts';
import { assertNoLeftoverSetupCommand } from './leftover-setup-command.ts';
import { task } from './task.ts';
import { userCommandChange } from './user-script.ts';

/*
 * `cluster.bootstrap` may format a disk, so it must never run twice. Every node keeps a copy of its record, which
 * therefore survives the removal of the first node and is rolled back together with the data by a snapshot.
 */

/** Has one line with the digest of each command that has succeeded, followed by `completeLine` after the last. */
const recordPath = `${GUEST_STATE_DIRECTORY}/bootstrap`;
const completeLine = 'complete';

const digest = (text: string) => hash('sha256', text);

/**
 * Decides which commands still have to run. An edited command keeps its position, so it counts as having run.
 * @param record - the lines of the record
 * @returns the commands to run, and the commands that have never run in this form and never will
 */
export function selectBootstrapCommands(commands: readonly string[], record: readonly string[]) {
  const unmatched = [...record];
  const pending: string[] = [];
  const ignored: string[] = [];
  for (const [position, text] of commands.entries()) {
    const match = unmatched.indexOf(digest(text));
    if (match >= 0) unmatched.splice(match, 1);
    else if (record.includes(completeLine) || position < record.length) ignored.push(text);
    else pending.push(text);
  }
  return { pending, ignored };
}

const describeIgnored = (text: string) =>
  `cluster.bootstrap runs only once, so \`${truncateCommand(text.trim())}\` was not run; ` +
  'run it with lab ssh, or rebuild the lab';

/** Runs `cluster.bootstrap` on the step's host, starting after the last command that succeeded. */
export function ensureBootstrapped({ guests }: NodesOnlyLab, commands: readonly string[]): Task {
  const expectedChanges = commands.map((text) => ({ ...userCommandChange(text), onlyIf: 'it has not run before' }));
  return task({ title: 'Bootstrap the cluster', purpose: 'lab-file', expectedChanges }, async ({ host, on }) => {
    const copies = await Promise.all(guests.map(async ({ name }) => decodeText(await on(name).readFile(recordPath))));
    const records = copies.map((text) => text?.match(/.+/g) ?? []);
    // The copies differ if a node is new, or if lab was killed while writing them.
    const record = records.reduce<readonly string[]>((a, b) => (b.length > a.length ? b : a), []);
    const writeRecord = (lines: readonly string[]): readonly Change[] => {
      const text = lines.map((line) => `${line}\n`).join('');
      return guests.flatMap(({ name }, n) =>
        copies[n] === text ? [] : { ...file(recordPath, 0o600, text), on: name },
      );
    };

    const { pending, ignored } = selectBootstrapCommands(commands, record);
    const notices = ignored.map((text) => noticeChange(describeIgnored(text)));
    if (pending.length === 0) return [...notices, ...writeRecord([...record.filter(isDigest), completeLine])];
    await assertNoLeftoverSetupCommand(host);
    const runs = pending.flatMap((text, n) => {
      const done = [...record, ...pending.slice(0, n + 1).map(digest)];
      return [userCommandChange(text), ...writeRecord(n === pending.length - 1 ? [...done, completeLine] : done)];
    });
    return [...notices, ...runs];
  });
}

const isDigest = (line: string) => line !== completeLine;
