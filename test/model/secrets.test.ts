import { beforeEach, expect, test } from 'vitest';
import { escapeXml, parseXml } from '../../src/formats/xml.ts';
import { CommandFailedError } from '../../src/model/errors.ts';
import { forgetSecrets, registerOptionSecrets, registerScriptSecrets } from '../../src/model/secrets.ts';
import { quoteShellWord } from '../../src/model/quote.ts';
import { redactSecrets, redactSecretsInError } from '../../src/model/redact.ts';
import { inspect } from 'node:util';

beforeEach(forgetSecrets);

const password = String.raw`Zebra9 it's "<&>" \ $é.horse`;

test.for<[string, (text: string) => string]>([
  ['plain', String],
  ['shell-quoted', quoteShellWord],
  ['shell-quoted twice', (text) => quoteShellWord(quoteShellWord(text))],
  ['JSON-escaped', (text) => JSON.stringify(quoteShellWord(text)).replace('<', '\\u003c')],
  ['XML-escaped', escapeXml],
  ['XML-escaped twice', (text) => escapeXml(escapeXml(text))],
  ['URL-encoded', encodeURIComponent],
  ['word-wrapped', (text) => text.replace(' ', '\n    ')],
])('a secret is masked when %s', ([, encode]) => {
  registerOptionSecrets('password', password);

  expect(redactSecrets(`got ${encode(password)}.`)).toMatch(/^got \W*\(secret\)\W*\.$/);
});

test.for(['1', 'lab', 'true', 'secret', 'a"', 'abc123\\', '","event', '123456789012'])(
  'the password %s is masked without corrupting JSON or commands',
  (value) => {
    registerOptionSecrets('password', value);
    const data = { hint: 'lab ssh molly -- crm_mon -1', event: true, lab: 1, at: 123456789012 };

    const line = redactSecrets(redactSecrets(`${JSON.stringify({ ...data, input: `password=${value}` })}\n`));

    expect(JSON.parse(line)).toEqual({ ...data, input: 'password=(secret)' });
  },
);

test.for([
  'pcs resource create db mysql test_passwd="Zebra9 horse" user=ada',
  "pcs resource create db mysql 'test_passwd=Zebra9 horse' user=ada",
  String.raw`DB_PASS=Zebra9\ horse; pcs resource update db password="$DB_PASS"`,
  `primitive db pgsql params conninfo="user=ada password='Zebra9 horse'"`,
])('a secret is found in the script %s', (script) => {
  registerScriptSecrets(script);

  expect(redactSecrets('Zebra9 horse user=ada $DB_PASS')).toBe('(secret) user=ada $DB_PASS');
});

test('parsing a CIB registers its secrets, but keeps paths and resource IDs readable', () => {
  const pairs = {
    passwd: 'a&amp;b>c1234',
    url: 'db://ada:Zebra9@db/',
    password_script: 'echo Horse7',
    password_file: '/etc/db.pw',
    secret: 'redis1',
  };
  const xml = Object.entries(pairs).map(([name, value]) => `<nvpair value="${value}" name='${name}'/>`);

  parseXml(`<cib><primitive id="redis1">${xml.join('')}</primitive></cib>`, 'cib', 'the CIB');

  expect(redactSecrets('a&b>c1234 Zebra9 Horse7 /etc/db.pw redis1 secret=redis1')).toBe(
    '(secret) (secret) (secret) /etc/db.pw redis1 secret=(secret)',
  );
});

test('an error contains no part of a secret, even if its command is truncated', () => {
  registerOptionSecrets('password', password);

  const error = new CommandFailedError({
    host: 'a',
    argv: ['x'.repeat(190), password],
    code: 1,
    stderr: password,
    hint: password,
  });

  expect(inspect(redactSecretsInError(new Error(password, { cause: error })))).not.toContain('Zebra');
});
