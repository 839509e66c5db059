import { beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { renderSharedLabFile } from '../../src/experiment/report/lab-file.ts';
import { elideMiddle, truncateText } from '../../src/model/excerpt.ts';
import { redactSecrets, redactSecretsInData } from '../../src/model/redact.ts';
import {
  forgetSecrets,
  registerEnvironmentSecrets,
  registerOptionSecrets,
  registerPublicNames,
  registerTextSecrets,
} from '../../src/model/secrets.ts';
import { describeRemovedLines } from '../../src/util/removed-lines.ts';
import { plantSecret, secretCommands, secretSettings } from './sample-secrets.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';

beforeEach(forgetSecrets);

const layouts = [...secretCommands, ...secretSettings];

test.for(layouts)('only the secret is redacted, once, from %j', (layout) => {
  const expected = plantSecret(layout, '(secret)');

  for (const secret of ['Zebra9', 'z.9+a%b-c_d']) expect(redactSecrets(plantSecret(layout, secret))).toBe(expected);
  expect(redactSecrets(expected)).toBe(expected);
});

test.for(layouts)('a secret that was seen in %j is redacted without its context', (layout) => {
  registerTextSecrets(plantSecret(layout, 'Zebra9'));

  expect(redactSecrets('got Zebra9.')).toBe('got (secret).');
});

test.for([
  ['passwd="two words" login="ada"', 'passwd="(secret)" login="ada"'],
  ['password=a&b;c,d next', 'password=(secret) next'],
  ['password: correct horse # old', 'password: (secret) # old'],
  ["password='$ecret' a", "password='(secret)' a"],
  [String.raw`password='it'\''s' a`, "password='(secret)' a"],
  ['password="cut off', 'password="(secret)'],
  ['password=admin', 'password=(secret)'],
  ['https://ghp_0123456789abcdefghijkl@example.org/', 'https://(secret)@example.org/'],
])('the whole secret is redacted from %j', ([text = '', expected]) => {
  expect(redactSecrets(text)).toBe(expected);
});

test.for([
  'Token has not been received in 2251 ms',
  'cluster: {token: 5000}',
  '    token: 3000',
  'totem.token = 3000 ms',
  'lab.yaml:3:5: cluster.token: found "fast", expected a duration',
  'lab.yaml:3:5: fencing.options.password: found a list, expected text',
  'Permission denied (publickey,password).',
  "Access denied for user 'app' (using password: YES)",
  'PasswordAuthentication=no',
  'password_encryption = scram-sha-256',
  'password_file=/etc/db.pw',
  'PGPASSWORD=$DB_PASS psql; password="$(cat /etc/db.pw)"',
  'PWD=/root',
  'grep: /etc/passwd: No such file or directory',
  'chpasswd: line 1: missing new password',
  'pam_unix(chpasswd:chauthtok): password changed',
  'root:*:19000:0:99999:7::: 00:16:ae:bb:cf:fe',
  'PASS: failover',
  '# pass 3',
  '    proxy_pass http://backend;',
  'psql --no-password shop',
  'mysql -u root -p shop',
  'docker://node:1@sha256:613c1afa',
  'ssh://root@dom0:22/',
  'primitive db systemd:postgresql@15-main',
  'password required',
  "{'error': 'invalid username or password'}",
  'type:"systemd"',
])('%j holds no secret', (text) => {
  expect(redactSecrets(text)).toBe(text);
});

test('a password that is piped twice into passwd is redacted', () => {
  registerTextSecrets(String.raw`printf 'Zebra9\nZebra9\n' | passwd hacluster`);

  expect(redactSecrets('got Zebra9')).toBe('got (secret)');
});

test("every layout still applies once a lab's names are known", () => {
  parseLab('guests: 2\nhypervisor: container', 'lab.yaml');

  for (const layout of layouts) expect(redactSecrets(plantSecret(layout, 'Zebra9'))).not.toContain('Zebra9');
});

test('a resource may be named like a secret', () => {
  registerPublicNames(['token']);

  expect(redactSecrets('token: address, server')).toBe('token: address, server');
  expect(redactSecretsInData({ token: 'node1', password: 'x' })).toEqual({ token: 'node1', password: '(secret)' });
});

test('an option with an unknown name is secret if its value looks generated', () => {
  const values = [
    'EOKOWXQREETZSHFNTPEY',
    'q8Zr1vXk0Pw3Lm/7Ty5Bn2Hd4Fs=',
    'customerOrdersDatabase2',
    'var/lib/postgresql/main',
  ];

  for (const value of values) registerOptionSecrets('anything', value);

  expect(values.map(redactSecrets)).toEqual(['(secret)', '(secret)', ...values.slice(2)]);
});

test('secrets in the environment are redacted, but the working directory is not', () => {
  registerEnvironmentSecrets({ PGPASSWORD: 'Zebra9', DATABASE_URL: 'db://ada:Horse%237@db/', PWD: '/home/ada/web' });

  expect(redactSecrets('Zebra9 Horse#7 /home/ada/web')).toBe('(secret) (secret) /home/ada/web');
});

test('shortened text keeps no part of a secret, wherever it is cut', () => {
  registerOptionSecrets('password', 'ZZZZ9ZZZZ');
  const text = 'a ZZZZ9ZZZZ db://ada:ZZZ@db/ '.repeat(8);

  for (let length = 2; length < text.length; length++)
    expect(redactSecrets(truncateText(text, length) + elideMiddle(text, length))).not.toContain('Z');
  expect(redactSecrets(describeRemovedLines('a file', text, '') ?? '')).not.toContain('Z');
});

test.for([
  'fencing: { options: { password: admin } } # admin',
  'fencing:\n  options:\n    # admin\n    "password":\n      admin',
  'fencing:\n  options:\n    password: >-\n      admin',
  'fencing:\n  options:\n    password: "\\x61dmin"',
  '# admin\n---\nfencing:\n  options:\n    login: &login admin\n    password: *login\n# admin',
])('a report has neither the comments nor the password of %j', (source) => {
  const shared = renderSharedLabFile(`${source}\nguests: [a, b]\nsetup: { files: [{ from: a, mode: 0o640 }] }\n`);

  expect(shared).not.toContain('dmin');
  expect(shared).toContain('0o640');
  expect(parse(shared)).toMatchObject({ guests: ['a', 'b'], fencing: { options: { password: '(secret)' } } });
});
