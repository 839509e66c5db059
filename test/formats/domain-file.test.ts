import { describe, expect, test } from 'vitest';
import { type DomainEdits, editDomainFile, parseDomainFile } from '../../src/formats/domain-file.ts';
import { InvalidInputError } from '../../src/model/errors.ts';

function edit(text: string, edits: DomainEdits, annotate = false): string {
  return editDomainFile(text, edits, { file: '/etc/xen/molly', annotate });
}

function collectErrors(act: () => unknown): readonly string[] {
  try {
    act();
  } catch (error) {
    expect(error).toBeInstanceOf(InvalidInputError);
    return (error as InvalidInputError).message.split('\n').filter((line) => !line.startsWith('  '));
  }
  throw new Error('expected an InvalidInputError');
}

const parseValue = (text: string) => parseDomainFile(text, 'f').get('x')?.value;

describe('reading', () => {
  test.each([
    ['x = "a"', 'a'],
    ["  x='a' ; # b", 'a'],
    ['x = "\\"\\\\"', '"\\'],
    ['x = 16', 16],
    ['x = []', []],
    ['x = [ \'p\', # "q"\r\n  "r", ] # [', ['p', 'r']],
    ['x = 1\nx = 2', 2],
    ['x = 010', 8],
    ['x = 0x10', 16],
    ['x = \\\r\n  [ \\\n"a" ]', ['a']],
    ['execfile("/etc/xen/site.py")\nimport os\nx = 1', 1],
    ['y = 512; x = "a"', 'a'],
    [';; x = "a";', 'a'],
    ['vif.default.bridge = "b"; x = 1', 1],
    ['x = [ 2, "3", 0x4 ]', ['2', '3', '0x4']],
    ['x = [ ["a", "b"], [], ["c"] ]', ['a', 'b', 'c']],
    ['x = 08', '08'],
    ['x = 1e3', '1e3'],
    ['x = "a\\tb\\\\n"', 'a\tb\\n'],
    ['x = "a"\nx += " b"', 'a b'],
    ['x += ["a"]', ['a']],
    ['x = "web"\ndisk = [ "phy:/dev/vg/%s,xvda,w" % x ]', 'web'],
  ])('%j is a plain value', (text, value) => expect(parseValue(text)).toEqual(value));

  test.each([
    'x = "a" "b"',
    'x = ["a",,"b"]',
    'x = "a" % 1',
    'x = f("a")',
    'x = """a"""',
    "x = r'a'",
    'x = True',
    'x = "a",',
    'x = ["a"] + ["b"]',
    'x = "\\101"',
    'x = "a"\nx += ["b"]',
    'x = ["a"]\ny = x',
    'x = 1\ny = [x for x in z]',
    'execfile("/etc/xen/site.py")\nx += ["a"]',
    'x = 1\nx += 1',
    'f(); x = 1',
    'x = 1\nif y: x = 2',
    'x = 1\nif y: z = 0; x = 2',
    'x = 1\nif y:\n  z = 0;x = 2',
    'x = "a" \\\n  "b"',
    'x = 1\nif y:\n  z = 0\n\n  x = 2',
    'x = [1]\nx.append(2)',
    'x = 1\nx, y = 1, 2',
    'x = y = 1',
    'x = 1\nexecfile("/etc/xen/site.py")',
    'x = 1\nexec(open("/etc/xen/site.py").read())',
    'x = 1\nfrom site import *',
    'x = 1\nfor key in site: globals()[key] = site[key]',
  ])('%j is not a plain value', (text) => expect(parseValue(text)).toBeUndefined());
});

describe('editing keeps', () => {
  test('CR LF, including in added lines', () => {
    const before = 'name = "a"\r\ndisk = [\r\n  "x",\r\n]\r\n';
    expect(edit(before, { name: 'm', disk: ['p', 'q'], memory: 5 })).toBe(
      'name = "m"\r\ndisk = [\r\n  "p",\r\n  "q",\r\n]\r\nmemory = 5\r\n',
    );
    expect(edit(before, { name: 'm', disk: ['p'] }, true)).toBe(
      '# name = "a"\r\nname = "m"\r\n# disk = [\r\n#   "x",\r\n# ]\r\ndisk = [\r\n  "p",\r\n]\r\n',
    );
  });

  test('a missing final newline', () => {
    expect(edit('a = 1\nname = "a"', { name: 'm' })).toBe('a = 1\nname = "m"');
    expect(edit('a = 1\nname = "a"', { name: 'm' }, true)).toBe('a = 1\n# name = "a"\nname = "m"');
    expect(edit('a = 1', { name: 'm', vcpus: 2 })).toBe('a = 1\nname = "m"\nvcpus = 2\n');
    expect(edit('# a', { name: 'm' })).toBe('# a\nname = "m"\n');
    expect(edit('', { name: 'm' })).toBe('name = "m"\n');
  });

  test('comments inside a list', () => {
    expect(edit('  disk = [ # one\n    "a", # two\n ] # three\n', { disk: ['m'] })).toBe(
      '  disk = [ # one\n    "m", # two\n ] # three\n',
    );
  });

  test('unrelated statements, Python or not', () => {
    const python = 'import os\nname = "a%d" % 1\ndisk += ["x"]\n';
    expect(edit(python, { memory: 5 })).toBe(`${python}memory = 5\n`);
    expect(edit('name = "a%d" % 1\nname = "b"\n', { name: 'm' })).toBe('name = "a%d" % 1\nname = "m"\n');
  });
});

test('a string that was built with += is replaced as a whole', () => {
  expect(edit('name = "web"\nname += "1"\n', { name: 'db' })).toBe('name = "web"\nname = "db"\n');
});

describe('rejects', () => {
  test.each<[string, DomainEdits, string]>([
    ['name = "a%d" % 1', { name: 'm' }, '1:1: `name`'],
    ['\n\n  name = "a" "b"', { name: 'm' }, '3:3: `name`'],
    ['disk = f()\ndisk += ["x"]', { disk: ['x'] }, '2:1: `disk`'],
    ['memory = 5\nif x: memory = 6', { memory: 5 }, '2:7: `memory`'],
    ['memory = 5; disk.append("x")', { disk: ['x'] }, '1:13: `disk`'],
    ['name =', { name: 'a' }, '1:1: `name`'],
  ])('%j', (text, edits, expectedError) => {
    expect(collectErrors(() => edit(text, edits))).toEqual([
      `/etc/xen/molly:${expectedError} is not a plain string, number or list`,
    ]);
  });

  test.each([
    ['name = "b', '1:8: unterminated string'],
    ['memory = "512; disk = ["/a"]', '1:27: unterminated string'],
    ['a = """\nname = "b"', '1:5: unterminated string'],
    ['a = 1\ndisk = [ "x",\n b = 1', '2:8: unclosed ['],
    ['disk = [ "x" )', '1:14: unmatched )'],
    ['name\u00A0= "b"', '1:5: unexpected no-break space (U+00A0)'],
    ['name = \u201Cb\u201D', '1:8: unexpected typographic quotation mark (U+201C)'],
    ['a = 1\n\u200Bname = "b"', '2:1: unexpected invisible character (U+200B)'],
    ['n\0a\0m\0e\0', '1:2: unexpected NUL character (U+0000)'],
    ['# web\rname = "b"\r', '1:6: unexpected carriage return (U+000D)'],
    ['name = $1', '1:8: unexpected character $ (U+0024)'],
  ])('the syntax error in %j, whichever key is edited', (text, expectedError) => {
    expect(collectErrors(() => edit(text, { vcpus: 2 }))).toEqual([`/etc/xen/molly:${expectedError}`]);
  });

  test('with all errors at once', () => {
    expect(collectErrors(() => edit('name = f()\nmemory = g()\n', { memory: 5, name: 'm' }))).toHaveLength(2);
  });

  test.each<DomainEdits>([{ name: 'a\nb' }, { name: 'a\u0007' }, { disk: ['ok', 'a\r'] }, { name: '\uD800' }])(
    'the value of %j',
    (edits) => {
      expect(collectErrors(() => edit('', edits))).toHaveLength(1);
      expect(collectErrors(() => edit('name = "x"\ndisk = ["x"]\nmemory = 1\nvcpus = 1\n', edits))).toHaveLength(1);
    },
  );
});

test('long texts do not exhaust the stack', () => {
  const long = 'x'.repeat(1e6);
  expect(edit(`# ${long}\nname = "${'\\"'.repeat(5e5)}"\n${' '.repeat(1e6)}`, { name: 'm' })).toContain('name = "m"\n');
  expect(edit(`disk = [${'# x\n'.repeat(150_000)}"a"]\n`, { disk: ['b'] }).endsWith('# x\n"b"]\n')).toBe(true);
});

test('a byte order mark is preserved and does not hide the first line', () => {
  expect(edit('\uFEFFname = "Default"\n', { name: 'molly' })).toBe('\uFEFFname = "molly"\n');
});
