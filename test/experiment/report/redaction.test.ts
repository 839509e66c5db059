import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Journal } from '../../../src/engine/journal.ts';
import { appendToTrackedFile, writeTrackedFile, writeTrackedPage } from '../../../src/experiment/report/manifest.ts';
import { renderJunitXml } from '../../../src/experiment/report/junit.ts';
import { createTempDirectory } from '../../cli/process.ts';

/* Nothing that produces a history or a verdict redacts it, so each writer must. */

const data = { periods: [{ error: '+ PGPASSWORD=Zebra9 false', by: 'db://ada:Zebra9@db/' }] };
const text = Object.values(data.periods[0] ?? {}).join('\n');

test.for<[string, (path: string) => unknown]>([
  ['a log', (path) => writeTrackedFile(path, text)],
  ['a JSON file', (path) => writeTrackedFile(path, JSON.stringify(data))],
  ['a history', (path) => appendToTrackedFile(path, `${JSON.stringify(data)}\n`)],
  ['a page', (path) => writeTrackedPage(path, data, (safe) => `<script>${JSON.stringify(safe)}</script>`)],
  ['the journal', (path) => new Journal(path).begin(text)],
])('%s holds no secret', async ([, write]) => {
  const path = join(createTempDirectory(), 'file');

  await write(path);

  expect(readFileSync(path, 'utf8')).toMatch(/PGPASSWORD=\(secret\) false[^]*ada:\(secret\)@db/);
});

test('no field of a JUnit test case holds a secret', () => {
  const fields = { name: text, failure: text, failureDetails: text, error: text, skipped: text, output: text };

  expect(renderJunitXml('lab test', [{ ...fields, properties: { stream: text } }])).not.toContain('Zebra9');
});
