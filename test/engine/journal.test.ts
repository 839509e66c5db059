import { appendFileSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Journal } from '../../src/engine/journal.ts';
import { passingEvidence } from './harness.ts';

/** The path of a journal in a directory that does not exist yet. */
function createJournalPath(): string {
  const directory = mkdtempSync(join(tmpdir(), 'lab-journal-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(directory, 'lab/journal.jsonl');
}

async function startJournal(path = createJournalPath(), command = 'lab up'): Promise<Journal> {
  const journal = new Journal(path);
  await journal.begin(command);
  return journal;
}

/** Opens the journal as the next lab process would. */
const reopen = ({ path }: Journal) => new Journal(path);

const recordEvidence = (journal: Journal, id: string, basis = 'key 1', evidence = passingEvidence) =>
  journal.add({ is: 'evidence', id, basis, evidence });

test('without a journal, no run is unfinished and nothing is proven', async () => {
  const journal = new Journal(createJournalPath());

  expect(await journal.findUnfinishedRun()).toBeUndefined();
  expect(await journal.evidence('fence', 'key 1')).toBeUndefined();
});

test('the next process sees which steps a killed run left unfinished', async () => {
  const journal = await startJournal();
  for (const id of ['clone', 'boot', 'fence']) await journal.add({ is: 'started', id });
  await journal.add({ is: 'done', id: 'clone' });
  await recordEvidence(journal, 'fence');
  await recordEvidence(journal, 'another trial');

  const unfinished = await reopen(journal).findUnfinishedRun();

  expect(unfinished).toMatchObject({ command: 'lab up', ids: ['boot', 'fence'] });
  expect(unfinished?.at).toMatch(/^\d{4}-\d\d-\d\dT/);
});

test('a run that has ended is not unfinished, but a later run can be', async () => {
  const journal = await startJournal();
  await journal.add({ is: 'started', id: 'boot' });
  await journal.add({ is: 'ended' });
  expect(await reopen(journal).findUnfinishedRun()).toBeUndefined();

  await journal.add({ is: 'run', command: 'lab down' });

  expect(await reopen(journal).findUnfinishedRun()).toMatchObject({ command: 'lab down', ids: [] });
});

test('evidence applies only to its verification, and only while its basis is unchanged', async () => {
  const journal = await startJournal();
  await recordEvidence(journal, 'fence');
  await journal.add({ is: 'done', id: 'fence' });

  for (const reader of [journal, reopen(journal)]) {
    expect(await reader.evidence('fence', 'key 1')).toEqual(passingEvidence);
    expect(await reader.evidence('fence', 'key 2')).toBeUndefined();
    expect(await reader.evidence('partition', 'key 1')).toBeUndefined();
  }
});

test('a failed verification supersedes an earlier pass, including in later runs', async () => {
  const journal = await startJournal();
  const failed = { passed: false, message: 'no answer', transcript: ['fence_xvm'], layer: 'multicast' };
  await recordEvidence(journal, 'fence');
  await recordEvidence(journal, 'fence', 'key 1', failed);

  const next = await startJournal(journal.path);

  expect(await next.evidence('fence', 'key 1')).toEqual(failed);
});

test('a new run keeps all evidence, including any that another run added since the journal was read', async () => {
  const other = await startJournal();
  const waiting = reopen(other);
  await waiting.findUnfinishedRun();
  await recordEvidence(other, 'fence');
  await recordEvidence(other, 'partition');

  await waiting.begin('lab up');

  expect(await reopen(waiting).evidence('fence', 'key 1')).toEqual(passingEvidence);
  expect(await reopen(waiting).evidence('partition', 'key 1')).toEqual(passingEvidence);
});

test.each([
  ['is truncated', '{"is":"evidence","id":"fe'],
  ['is not a valid entry', '{"is":"evidence","id":"fence","basis":"key 1","at":"","evidence":{"passed":"yes"}}'],
  ['has no timestamp', '{"is":"ended"}'],
])('a line that %s is ignored', async (_, line) => {
  const journal = await startJournal();
  appendFileSync(journal.path, line);

  expect(await reopen(journal).findUnfinishedRun()).toMatchObject({ command: 'lab up' });
  expect(await reopen(journal).evidence('fence', 'key 1')).toBeUndefined();
});

test('only the owner can read a journal, even if a crash left a world-readable file', async () => {
  const { path } = await startJournal();
  writeFileSync(`${path}.new`, 'left', { mode: 0o644 });

  const journal = await startJournal(path);

  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(statSync(dirname(path)).mode & 0o777).toBe(0o700);

  rmSync(path);
  await journal.add({ is: 'ended' });

  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test.each([
  ['read', '', (journal: Journal) => journal.findUnfinishedRun()],
  ['append to', '', (journal: Journal) => journal.add({ is: 'ended' })],
  ['replace', '.new', (journal: Journal) => journal.begin('lab up')],
])('if lab cannot %s the journal, it warns once and continues', async (_, suffix, access) => {
  const { path } = await startJournal();
  rmSync(path);
  mkdirSync(path + suffix);
  const warnings: string[] = [];
  const journal = new Journal(path, (description) => warnings.push(description));

  await access(journal);
  await recordEvidence(journal, 'fence');

  expect(warnings).toEqual([expect.stringContaining(`cannot access the journal ${path} (`)]);
  expect(warnings[0]).toMatch(/\); continuing without it$/);
  expect(await journal.evidence('fence', 'key 1')).toEqual(passingEvidence);
});

test('an unwritable journal proves nothing, because a failed verification may be missing from it', async () => {
  const earlier = await startJournal();
  await recordEvidence(earlier, 'fence');
  mkdirSync(`${earlier.path}.new`);
  const journal = new Journal(earlier.path, () => {});

  await journal.begin('lab up');

  expect(await journal.evidence('fence', 'key 1')).toBeUndefined();
  expect(await reopen(journal).evidence('fence', 'key 1')).toBeUndefined();
});

test('a command resumes only its own killed or incomplete run', async () => {
  const command = 'lab snapshot save ab';
  expect(new Journal(createJournalPath()).isResuming(command)).toBe(false);
  const journal = await startJournal(undefined, `${command} --name x`);
  expect(reopen(journal).isResuming(command)).toBe(true);
  expect(reopen(journal).isResuming('lab snapshot save a')).toBe(false);

  for (const isIncomplete of [true, false]) {
    await journal.add({ is: 'ended', isIncomplete });

    expect(reopen(journal).isResuming(command)).toBe(isIncomplete);
  }
});
