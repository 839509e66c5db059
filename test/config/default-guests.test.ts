import { expect, test } from 'vitest';
import { DEFAULT_LAB_SOURCE } from '../../src/config/lab.ts';
import { formatPatchedYamlLines } from '../../src/config/config-patch.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { createWrittenLab } from '../written-lab.ts';

test.each(['', '# later\n', '---\n', '~', '{}', 'name: lolcats'])('%j is the default lab', (source) => {
  expect(parseLab(source, 'lab.yaml')).toEqual({
    ...parseLab(...DEFAULT_LAB_SOURCE),
    source,
    getFile: expect.any(Function),
  });
});

test('other keys apply to the default guests', () => {
  expect(parseLab('network: {subnet: 10.9.8.0/24}', 'lab.yaml').guests).toMatchObject([
    { name: 'molly', address: '10.9.8.11' },
    { name: 'frederick', address: '10.9.8.12' },
  ]);
});

test.each(['guests:', 'guests: {}', 'guests: []', 'guest: 3'])('%j is an error, not the default', (source) => {
  expect(() => parseLab(source, 'lab.yaml')).toThrow(/^lab\.yaml:1:\d+: .*guests/);
});

test('hints can suggest lines for an empty file', () => {
  expect(formatPatchedYamlLines(createWrittenLab(''), { fencing: { port: 1230 } })).toEqual([
    'fencing: { port: 1230 }',
  ]);
});
