import { describe, expect, test } from 'vitest';
import { formatPatchedYamlLines, parseForEditing } from '../../src/config/config-patch.ts';
import { parseYamlSource } from '../../src/config/yaml-source.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { redactSecrets } from '../../src/model/redact.ts';
import { createWrittenLab } from '../written-lab.ts';

const parse = (text: string) => parseLab(text, 'lab.yaml');
const spellings = ['00123', '0x1F', '0o17', '2.10', '1e3', '+5', '-0', '.inf', '.NaN', '12345678901234567890'];

describe('values are taken as typed', () => {
  test.each([...spellings, '5', 'true', 'True', 'false', 'null', '~', 'no'])('the fence option %s', (typed) => {
    const { options } = parse(`fencing: { options: { a: &a ${typed}, b: *a, <<: { c: *a }, ${typed}: x } }`).fencing;

    expect([options.a, options.b, options.c].map(String)).toEqual([typed, typed, typed]);
    expect(options[typed]).toBe('x');
  });

  test.each(['0640', '640', '0o640', '"0640"', '00640'])('the mode %s, for the lab and for a guest', (typed) => {
    const { guests } = parse(
      `setup: { files: [&f { from: a, to: /a, mode: &m ${typed} }] }\n` +
        'guests: { g: { setup: { files: [{ from: a, to: /b, mode: *m }, { <<: *f, to: /c }] } } }',
    );

    expect(guests[0]?.setup?.files.map(({ mode }) => mode)).toEqual([0o640, 0o640, 0o640]);
  });

  test.each(['0x1A4', '6.44e2', '644.0'])('the mode %s is refused', (typed) => {
    expect(() => parse(`setup: { files: [{ from: a, to: /a, mode: ${typed} }] }`)).toThrow('a file mode such as 0644');
  });

  test('a number is still a number where lab needs one', () => {
    expect(parse('fencing: { port: &p 01229, options: { a: *p } }').fencing).toMatchObject({
      port: 1229,
      options: { a: '01229' },
    });
  });

  test('a numeric password is masked', () => {
    parse('fencing: { options: { <<: { password: 0012345678901234567890 } } }');

    expect(redactSecrets('login 0012345678901234567890 failed')).toBe('login (secret) failed');
  });

  test('when lab writes lab.yaml back', () => {
    const source = `# mine\nlist: [ ${spellings.join(', ')}, 0644, True, ~ ]\nimage:\n`;

    expect(parseForEditing(source).toString({ lineWidth: 0 })).toBe(source);
  });

  test('in a line that lab suggests', () => {
    const source = 'fencing: { options: { login: 00123 } }';

    expect(formatPatchedYamlLines(createWrittenLab(source), { fencing: { port: 7 } })).toEqual([
      'fencing: { options: { login: "00123" }, port: 7 }',
    ]);
  });
});

describe('merge keys', () => {
  const getData = (text: string) => parseYamlSource(text, 'lab.yaml').data;

  test('own keys win wherever they stand, and then the earlier mapping', () => {
    expect(getData('{ a: 1, <<: [{ a: 2, b: 2, c: 2 }, { b: 3, d: 3 }], c: 1 }')).toEqual({ a: 1, b: 2, c: 1, d: 3 });
  });

  test('a quoted "<<" is an ordinary key', () => {
    expect(getData('"<<": { a: 1 }')).toEqual({ '<<': { a: 1 } });
  });

  test('an error points to where the merged value is written', () => {
    expect(() => parse('guests:\n  a: &a { memory: 1 }\n  b: { <<: *a }')).toThrow('lab.yaml:2:19: guests.b.memory');
  });

  test('one anchor may have hundreds of aliases', () => {
    expect(parse(`setup: { run: [&c date, ${'*c, '.repeat(500)}] }`).guests[0]?.setup?.run).toHaveLength(501);
  });
});

test('a lone CR ends a comment', () => {
  expect(parse('# mine\rguests: 3\r').guests).toHaveLength(3);
});

test.each([
  ['name:\u00A0shop\nguests: 2', /^lab.yaml:1:1: .*\n {2}this line has a no-break space \(U\+00A0\) in column 6/],
  ['guests:\n\u00A0\u00A0a: {}', /lab.yaml:2:1: .*\n {2}this line has a no-break space/],
  ['name: shop\u200B', /an invisible character \(U\+200B\) in column 11/],
  ['name: “shop”', /a typographic quote/],
  ['name:shop\nguests: 2', /add a space after the colon/],
  ['guests: { a: { memory:1G } }', /add a space after the colon/],
  ['setup:\n  run:\n    - echo "role: primary" > /etc/role', /^lab.yaml:3:7: setup.run.0: .* colon .*\n.*quotes.*$/],
  ['guests: { a: { setup: { run: [echo a: b] } } }', /guests.a.setup.run.0: YAML reads this command as a mapping/],
  ['cluster:\n  bootstrap:\n    - echo a: b', /cluster.bootstrap.0: YAML reads this command as a mapping/],
  ['cluster:\n  rejoin: echo a: b', /if a value contains ": ", put the whole value in single quotes/],
  ['setup:\n  run:\n    - [ -d /a ] || mkdir /a', /if the value is text that starts with \[, put the whole value/],
  ['guests: { a: { <<: 5 } }', /a merge key \(<<\) requires a mapping/],
  ['```yaml\nname: shop\n```', /remove the Markdown code fence/],
  ['name: 2027', /found the number 2027, expected a name of .*, in quotes/],
  ['fencing: { options: { a: "b\\naction=off" } }', /1:26: fencing.options.a: a fence option cannot contain a line/],
  [`setup: { run: [${'a'.repeat(32_769)}] }`, /expected a command of up to 32768 characters/],
])('the error for %j names the cause', (text, message) => {
  expect(() => parse(text)).toThrow(message);
});

test.each([
  ...['192.0.2.0/24', '198.18.0.0/15', '198.51.100.0/24', '203.0.113.0/24'].map((subnet) => [subnet, 'documentation']),
  ['169.254.0.0/16', 'link-local addresses'],
  ['127.0.0.0/8', 'loopback addresses'],
  ['224.0.0.0/24', 'multicast'],
])('the subnet %s is refused as reserved', (subnet, purpose) => {
  expect(() => parse(`network: { subnet: ${subnet} }`)).toThrow(
    `network.subnet: "${subnet}" is in a range that is reserved for ${purpose}`,
  );
});
