import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { migrateStoredLabFile } from '../../src/config/renamed-settings.ts';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';
import { tryParseLabConfig } from '../../src/drivers/lab-schema.ts';

test.each([
  ['cluster: { promise: {} }', /lab\.yaml:1:12: .*renamed to cluster\.expectations/],
  ['cluster: { accept: { split: VRRP } }', /lab\.yaml:1:22: .*renamed to cluster\.accept\.partition/],
])('the 1.x key in "%s" is rejected with its position and new name', async (text, message) => {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'lab.yaml'), text);

  const run = await runLab(['up', '--host', 'simulated:world'], { cwd });

  expect(run).toMatchObject({ code: 2, stderr: expect.stringMatching(message) });
});

test('migrating a stored lab.yaml renames the 1.x keys, but no values or comments', () => {
  const stored = 'name: split\ncluster: { "promise": {}, accept: { way-back: split, split: promise } } # promise\n';

  expect(migrateStoredLabFile(stored)).toBe(
    'name: split\ncluster: { "expectations": {}, accept: { failback: split, partition: promise } } # promise\n',
  );
});

test.for(['644.0', '0x284', '+644', '6.44e2', '0o1204'])('a stored lab.yaml keeps the mode %s', (mode) => {
  const render = (text: string) =>
    `setup: { files: [{ from: a, to: /a, mode: &m ${text} }, { from: b, to: /b, mode: *m },\n  ` +
    `{ from: c, to: /c, mode: 0o640 }] }\nfencing: { options: { mode: 1.0 } }\nguests: 2\n`;

  expect(migrateStoredLabFile(render(mode))).toBe(render('0644'));
  expect(tryParseLabConfig(render(mode))?.setup.files.map((file) => file.mode)).toEqual([0o644, 0o644, 0o640]);
});
