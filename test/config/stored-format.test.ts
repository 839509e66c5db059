import { expect, test } from 'vitest';
import { migrateLabEntry, migrateLabFile, STORED_FORMAT } from '../../src/config/stored-format.ts';
import { tryParseLabConfig } from '../../src/drivers/lab-schema.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';

test('the format is 1; a later one must be written to the hosts (src/labs/host-format.ts)', () => {
  expect(STORED_FORMAT).toBe(1);
});

test.each(['cluster: { promise: {} }', 'hostCluster: none'])(
  'the 1.x key in "%s" is accepted only in a stored copy',
  (line) => {
    const text = `guests: 2\n${line}\n`;

    expect(() => parseLab(text, 'lab.yaml')).toThrow(/^lab\.yaml:2:\d+: \S+: unknown key/);
    expect(tryParseLabConfig(migrateLabFile(text))).toBeDefined();
  },
);

test('migrating a stored lab.yaml renames the 1.x keys, but no values or comments', () => {
  const stored = 'name: split\ncluster: { "promise": {}, accept: { way-back: split, split: promise } } # promise\n';

  expect(migrateLabFile(stored)).toBe(
    'name: split\ncluster: { "expectations": {}, accept: { failback: split, partition: promise } } # promise\n',
  );
  expect(migrateLabFile(stored, 1)).toBe(stored);
});

test('migrating a stored lab.yaml renames the scenarios in its exemptions', () => {
  const render = (keys: readonly string[]) =>
    `cluster: { accept: { ${keys.map((key) => `${key}: never-ran`).join()} } }`;

  expect(migrateLabFile(render(['never-ran', 'files-gone/agent-bug', 'power']))).toBe(
    render(['inactive-resource', 'missing-files/agent-bug', 'power']),
  );
});

test.for(['644.0', '0x284', '+644', '6.44e2', '0o1204'])('a stored lab.yaml keeps the mode %s', (mode) => {
  const render = (text: string) =>
    `setup: { files: [{ from: a, to: /a, mode: &m ${text} }, { from: b, to: /b, mode: *m },\n  ` +
    `{ from: c, to: /c, mode: 0o640 }] }\nfencing: { options: { mode: 1.0 } }\nguests: 2\n`;

  const migrated = migrateLabFile(render(mode));

  expect(migrated).toBe(render('0644'));
  expect(tryParseLabConfig(migrated)?.setup.files.map((file) => file.mode)).toEqual([0o644, 0o644, 0o640]);
});

test.each([
  'hostCluster: none # not hostCluster: pacemaker\nguests: 2\n',
  '\uFEFFhostCluster: none\r\nguests: 2\r\n',
  'guests: 2\rhostCluster: none\r',
  '{ hostCluster: none, guests: 2 }',
  '{"guests":2,"hostCluster":"none"}',
])('hostCluster: none, the default of 1.0.0, is dropped from %j', (stored) => {
  expect(tryParseLabConfig(migrateLabFile(stored))).toEqual({ ...tryParseLabConfig('guests: 2') });
});

test.each(['hostCluster: pacemaker\nguests: 2', 'hostCluster: pacemaker\nguests: ['])('%j is refused', (stored) => {
  expect(() => migrateLabFile(stored)).toThrow('built with "hostCluster: pacemaker"');
});

test.each([
  [{ file: '/opt/lab/examples/document.yaml', host: 'ssh://root@dom0' }, true],
  [{ file: '/opt/lab/examples/document.yaml' }, undefined],
  [{ file: '/home/ada/lab.yaml', host: 'local' }, undefined],
])('the registry entry %j of format 0 has isCookbook: %s', (entry, isCookbook) => {
  expect(migrateLabEntry(entry, 0)).toEqual({ ...entry, isCookbook });
  expect(migrateLabEntry(entry, 1)).toEqual(entry);
});
