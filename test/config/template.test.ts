import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { DEFAULT_LAB_SOURCE } from '../../src/config/lab.ts';
import { DEFAULT_INIT_ANSWERS, renderInitialLabYaml } from '../../src/config/initial-lab-yaml.ts';
import { anyCharacter } from '../fuzz/any-character.ts';

it('the default answers produce examples/lab.yaml and the default lab', () => {
  expect(renderInitialLabYaml(DEFAULT_INIT_ANSWERS)).toBe(readFileSync('examples/lab.yaml', 'utf8'));
  // Ignore the source text that a lab retains.
  const { source: _, ...resolved } = parseLab(renderInitialLabYaml(DEFAULT_INIT_ANSWERS), 'lab.yaml');
  const defaultLab = parseLab(...DEFAULT_LAB_SOURCE);
  expect({ ...resolved, source: defaultLab.source, getFile: defaultLab.getFile }).toEqual(defaultLab);
});

it('the template reflects the answers', () => {
  const answers = {
    name: 'dogs',
    guests: ['rex', 'null', 'no'],
    memory: '1G',
    subnet: '10.9.8.0/24',
    host: 'ssh://root@ayanami:22',
  };
  const lab = parseLab(renderInitialLabYaml(answers), 'lab.yaml');
  expect(lab).toMatchObject({
    name: 'dogs',
    firstHost: { at: 'ssh://root@ayanami:22' },
    network: { subnet: '10.9.8.0/24' },
  });
  expect(lab.guests.map(({ name, memoryMiB, address }) => [name, memoryMiB, address])).toEqual([
    ['rex', 1024, '10.9.8.11'],
    ['null', 1024, '10.9.8.12'],
    ['no', 1024, '10.9.8.13'],
  ]);
});

it('the template preserves arbitrary answers verbatim', async () => {
  const text = fc.oneof(
    fc.string({ unit: anyCharacter, maxLength: 40 }),
    fc.constantFrom('null', '~', '1e3', '- a', 'a: b', '#', '-', '---', '*a', '...', '-rf', '$(x)'),
  );
  await fc.assert(
    fc.property(text, text, text, text, text, (name, guest, memory, subnet, host) => {
      fc.pre(guest !== '__proto__');
      const config = parse(renderInitialLabYaml({ name, guests: [guest], memory, subnet, host })) as Record<
        string,
        unknown
      >;
      expect(config).toMatchObject({ name, host, network: { subnet } });
      expect(config.guests).toEqual({ [guest]: { memory, vcpus: 1 } });
    }),
  );
});

it('parseLab rejects a template without guests', () => {
  expect(() => parseLab(renderInitialLabYaml({ ...DEFAULT_INIT_ANSWERS, guests: [] }), 'x')).toThrow(
    /^x:\d+:9: guests: found an empty mapping/,
  );
});
