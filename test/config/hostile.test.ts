import * as fc from 'fast-check';
import { beforeEach, describe, it } from 'vitest';
import { anyCharacter } from '../fuzz/any-character.ts';
import { seed, showSeedOnFailure } from '../seed.ts';
import { isValidLab } from './is-valid-lab.ts';

const numRuns = 150;
const YAML_TOKENS = [
  '{',
  '[',
  '}',
  ']',
  '*a',
  '&a ',
  '<<: ',
  '? ',
  '- ',
  ': ',
  '\n',
  '\t',
  '"',
  "'",
  '!!set ',
  '| ',
  '%',
  '---\n',
  '\0',
  '~',
  '0',
  'é',
  '\u{202e}',
];

describe('parseLab throws only InvalidInputError', { timeout: 300_000 }, () => {
  beforeEach(showSeedOnFailure);
  it('for arbitrary text', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: anyCharacter, maxLength: 200 }), (text) => void isValidLab(text)),
      { numRuns, seed },
    );
  });
  it('for YAML-like text', async () => {
    const words = fc.constantFrom(...YAML_TOKENS, 'guests', 'name', 'image', 'molly', '10G', '  ', ' ');
    await fc.assert(
      fc.property(fc.array(words, { maxLength: 60 }), (parts) => void isValidLab(parts.join(''))),
      { numRuns, seed },
    );
  });
});
