import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type DomainEdits,
  editDomainFile,
  parseDomainFile,
  type DomainConfigValue,
} from '../../src/formats/domain-file.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { anyCharacter } from '../fuzz/any-character.ts';

const options = (annotate: boolean) => ({ file: 'f', annotate, notes: { name: ['Must match domain file name'] } });

// Generators for realistic hand-written files in both dialects.
const inner = fc
  .string({ unit: fc.constantFrom(...Array.from('abc/:,.=#;[] \'"\\é!')) })
  .map((text) => text.replaceAll('\\', '\\\\'));
const stringSource = fc.oneof(
  inner.map((text) => `"${text.replaceAll('"', '\\"')}"`),
  inner.map((text) => `'${text.replaceAll("'", "\\'")}'`),
);
const gap = fc.constantFrom('', ' ', '  ', '\t', '\n  ', ' # note, "]\n', '\n# own line\n\n  ');
const listSource = fc
  .tuple(fc.array(fc.tuple(gap, stringSource, gap), { maxLength: 4 }), fc.boolean(), gap)
  .map(([items, trailing, end]) => {
    const text = items.map(([before, item, after]) => before + item + after).join(',');
    return `[${text}${trailing && items.length > 0 ? ',' : ''}${end}]`;
  });
const numberSource = fc.nat().map(String);
const valueSource = fc.oneof(stringSource, listSource, numberSource);
const EDITED: readonly string[] = ['name', 'uuid', 'memory', 'maxmem', 'vcpus', 'disk', 'vif'];
const editedKey = fc.constantFrom(...EDITED);
const otherKey = fc.constantFrom('bootloader', 'vfb', 'pci', 'on_crash', 'extra', 'names');
const equals = fc.constantFrom(' = ', '=', '  =\t');
const assignment = (key: fc.Arbitrary<string>) => fc.tuple(key, equals, valueSource).map((parts) => parts.join(''));
const lineEnd = fc.constantFrom('\n', '\n\n', ' # why\n', ';\n', '\r\n');
const python = fc.constantFrom(
  'import os\n',
  'x = "%d" % 1\n',
  'if a:\n  b = 1\n',
  'def f():\n\treturn """\nname = 1"""\n',
  'cpus = (0, 1)\nextra = { "a": [ 1, "]" ] }\n',
  'if a: b = 1\nelse: b = [\n  2 ]\n',
  'x = "a" \\\n  "b"\n',
);
const statement = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(assignment(editedKey), lineEnd).map((parts) => parts.join('')) },
  { weight: 3, arbitrary: fc.tuple(assignment(otherKey), lineEnd).map((parts) => parts.join('')) },
  { weight: 1, arbitrary: python.map((text) => `\n${text}`) },
  { weight: 1, arbitrary: fc.constantFrom('# name = "x"\n', '\n', '  # [ "\n') },
);
const domainFile = fc
  .tuple(fc.array(statement, { maxLength: 8 }), fc.boolean())
  .map(([parts, omitFinalNewline]) => (omitFinalNewline ? parts.join('').trimEnd() : parts.join('')));

const stringValue = fc.string({ unit: fc.constantFrom(...Array.from('abcm/:,.=#;[]! \'"\\é')) });
const edits: fc.Arbitrary<DomainEdits> = fc.record(
  {
    name: stringValue,
    uuid: fc.uuid(),
    memory: fc.nat(),
    maxmem: fc.nat(),
    vcpus: fc.integer({ min: 1, max: 64 }),
    disk: fc.array(stringValue, { maxLength: 4 }),
    vif: fc.array(stringValue, { maxLength: 3 }),
  },
  { requiredKeys: [] },
);

/** Returns the result of `act`, or undefined if it throws InvalidInputError. Other errors propagate. */
function unlessRejected<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch (error) {
    if (error instanceof InvalidInputError) return undefined;
    throw error;
  }
}

/** Returns the values that can be parsed from a file. */
function parseValues(text: string): Map<string, DomainConfigValue> {
  const entries = [...parseDomainFile(text, 'f')];
  return new Map(entries.flatMap(([key, { value }]) => (value === undefined ? [] : [[key, value]])));
}

/** Complete lines unrelated to the edited keys. They must never change. */
const unrelatedLine = fc.oneof(
  fc.tuple(fc.constantFrom('', '  ', '\t'), assignment(otherKey)).map((parts) => parts.join('')),
  fc.constantFrom('# name = "x"', '', '   ', '\t# [ "', 'cpus = (0, 1)', "extra = 'disk = [ ]' # vif"),
);
const unrelatedLines = fc
  .array(unrelatedLine, { maxLength: 4 })
  .map((lines) => lines.map((line) => `${line}\n`).join(''));

test('the text around an edited value is preserved byte for byte', async () => {
  const around = fc.record({
    head: fc.tuple(unrelatedLines, fc.constantFrom('', '\t')).map((parts) => parts.join('')),
    equals,
    old: fc.constantFrom('"a"', "[ 'a' ]", '[\n\t"a",\n\t"b", ]', '5', '[]', "''"),
    tail: fc
      .tuple(fc.constantFrom('', '  # why', ';', ' ; # y'), unrelatedLines)
      .map(([suffix, lines]) => `${suffix}\n${lines}`),
    crlf: fc.boolean(),
  });
  const desired = fc.oneof(
    stringValue.map((name): DomainEdits => ({ name })),
    fc.array(stringValue, { maxLength: 3 }).map((disk): DomainEdits => ({ disk })),
    fc.nat().map((memory): DomainEdits => ({ memory })),
  );
  await fc.assert(
    fc.property(around, desired, ({ head, equals: sign, old, tail, crlf }, edit) => {
      const [key = ''] = Object.keys(edit);
      // The surrounding text is determined without our parser.
      const [before, value, after] = [`${head}${key}${sign}`, old, tail].map((text) =>
        crlf ? text.replaceAll('\n', '\r\n') : text,
      ) as [string, string, string];
      const edited = editDomainFile(before + value + after, edit, options(false));
      expect(edited.startsWith(before)).toBe(true);
      expect(edited.endsWith(after)).toBe(true);
      const between = edited.slice(before.length, edited.length - after.length);
      expect(Object.fromEntries(parseValues(`${key} = ${between}\n`))).toEqual(edit);
      if (!crlf) return;
      // The same holds for additions: commented-out old lines and a missing key.
      const added = editDomainFile(before + value + after, { ...edit, vcpus: 2 }, options(true));
      for (const text of [edited, added]) expect(text).not.toMatch(/(?<!\r)\n/);
    }),
    { numRuns: 500 },
  );
});

test('setting the existing values leaves a file byte-identical', async () => {
  await fc.assert(
    fc.property(domainFile, fc.boolean(), (text, annotate) => {
      const existingValues = [...parseValues(text)].filter(([key, value]) => {
        if (key === 'disk' || key === 'vif') return Array.isArray(value);
        return key === 'name' || key === 'uuid' ? typeof value === 'string' : typeof value === 'number';
      });
      const same = Object.fromEntries(existingValues.filter(([key]) => EDITED.includes(key))) as DomainEdits;
      const edited = unlessRejected(() => editDomainFile(text, same, options(annotate)));
      if (edited !== undefined) expect(edited).toBe(text);
    }),
    { numRuns: 500 },
  );
});

test('only values computed by Python are rejected, with their line number', async () => {
  const code = fc.constantFrom(
    ['disk = [ "a%d" % n for n in x ]', 0],
    ['if x:\n  disk = []', 1],
    ['for d in x: disk.append(d)', 0],
    ['disk += more', 0],
    ['def f():\n  global disk\n  disk = []', 2],
    ['disk = other = []', 0],
    ['disk, vif = [], []', 0],
  ) as fc.Arbitrary<readonly [string, number]>;
  await fc.assert(
    fc.property(unrelatedLines, code, unrelatedLines, (head, [python, line], tail) => {
      const text = `${head}disk = [ "a" ]\n${python}\n${tail}`;
      const edit = (edits: DomainEdits) => editDomainFile(text, edits, options(false));
      const lineNumber = `${head}disk = [ "a" ]\n`.split('\n').length + line;
      expect(() => edit({ disk: ['b'] })).toThrow(InvalidInputError);
      expect(() => edit({ disk: ['b'] })).toThrow(`f:${lineNumber}:`);
      expect(edit({ memory: 5 }).startsWith(text)).toBe(true);
    }),
  );
});

test('generated files are really edited, not refused', async () => {
  const samples = await fc.sample(fc.tuple(domainFile, edits), { numRuns: 500, seed: 7 });
  const accepted = samples.filter(
    ([text, desired]) => unlessRejected(() => editDomainFile(text, desired, options(false))) !== undefined,
  );
  expect(accepted.length).toBeGreaterThan(400);
});

test('an edited file contains the requested values', async () => {
  await fc.assert(
    fc.property(domainFile, edits, fc.boolean(), (text, desired, annotate) => {
      const edited = unlessRejected(() => editDomainFile(text, desired, options(annotate)));
      if (edited === undefined) return;
      const values = parseValues(edited);
      for (const [key, value] of Object.entries(desired)) expect(values.get(key)).toEqual(value);
    }),
    { numRuns: 500 },
  );
});

test('other assignments keep their values, and annotation only adds comments and new lines', async () => {
  await fc.assert(
    fc.property(domainFile, edits, (text, desired) => {
      const edited = unlessRejected(() => editDomainFile(text, desired, options(true)));
      if (edited === undefined) return;
      const [before, after] = [parseValues(text), parseValues(edited)];
      for (const [key, value] of before) if (!(key in desired)) expect(after.get(key)).toEqual(value);
      // Every old line is still there, as it was or commented out.
      const lines = new Set(edited.split(/\r?\n/));
      for (const line of text.split(/\r?\n/)) {
        expect(lines.has(line) || lines.has(`# ${line}`) || lines.has(`#${line}`)).toBe(true);
      }
    }),
    { numRuns: 500 },
  );
});

const fuzz = fc.oneof(
  fc.string({ unit: anyCharacter }),
  fc.string({ unit: fc.constantFrom(...Array.from('namedisk=+[](){},;:#\'"\\ \n\r\t0x1L%\0\u2028\uFEFF')) }),
  // A valid file with something cut out and something put in.
  fc
    .tuple(
      domainFile,
      fc.nat(),
      fc.nat({ max: 5 }),
      fc.string({ unit: fc.constantFrom(...Array.from('[]()"\'\\\n\r#;=+,:x1 ')) }),
    )
    .map(([text, offset, length, inserted]) => {
      const start = offset % (text.length + 1);
      return text.slice(0, start) + inserted + text.slice(start + length);
    }),
);

test('arbitrary text is either edited idempotently or rejected with InvalidInputError', async () => {
  await fc.assert(
    fc.property(fuzz, edits, fc.boolean(), (text, desired, annotate) => {
      const once = unlessRejected(() => editDomainFile(text, desired, options(annotate)));
      if (once !== undefined) expect(editDomainFile(once, desired, options(annotate))).toBe(once);
    }),
    {
      numRuns: 3000,
      examples: [
        // A lone carriage return does not end a comment.
        ['name = [\n#\r[ own line\n\n  ]\n', { name: '' }, false],
        ['vif = [\n"a" #\r note\n]\n', { vif: ['a', 'b'] }, false],
        // The new value would end the unterminated string.
        ["vfb = 1\n';name = 0\n", { name: "'" }, false],
        ['name = 1\\\n', { name: 'molly', disk: [] }, false],
      ],
    },
  );
});

test('arbitrary edits throw only InvalidInputError', async () => {
  const anyEdits = fc.record({
    name: fc.string({ unit: anyCharacter }),
    memory: fc.double(),
    disk: fc.array(fc.string({ unit: anyCharacter })),
  });
  await fc.assert(
    fc.property(domainFile, anyEdits, (text, desired) => {
      unlessRejected(() => editDomainFile(text, desired, options(true)));
    }),
  );
});
