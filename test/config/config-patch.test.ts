import { expect, test } from 'vitest';
import { formatPatchedYamlLines } from '../../src/config/config-patch.ts';
import { createWrittenLab } from '../written-lab.ts';

test('a suggested lab.yaml line keeps the existing values', () => {
  const source = 'fencing: {options: {login: ada, power_wait: 5}}';
  const [line] = formatPatchedYamlLines(createWrittenLab(source), {
    fencing: { key: '/etc/cluster/dogs.key', port: 1230 },
  });
  expect(line).toContain('power_wait: 5 }, key: /etc/cluster/dogs.key, port: 1230 }');
});
