import { expect, test } from 'vitest';
import type { Argv, HostReader } from '../../src/model/host.ts';
import { unitJournalArgv, isLineFromLastFailure, readDiagnosticOutput } from '../../src/steps/diagnostics.ts';
import { findMatchingSources } from '../rules/sources.ts';
import { describeRemovedLines } from '../../src/util/removed-lines.ts';
import { redactSecrets } from '../../src/util/redact-secrets.ts';

test('a failure shows each line of a restart loop once, without stack frames and passwords', async () => {
  const crash = `Error: no login with password=hunter2\n${'    at main (server.js:1)\n'.repeat(30)}}\nexited\n`;
  const read = async (argv: Argv) => ({ argv, code: 0, stdout: crash.repeat(5), stderr: '' });

  expect(await readDiagnosticOutput({ name: 'molly', read } as HostReader, unitJournalArgv('web'))).toEqual([
    'molly# journalctl -u web -n 100 -o cat',
    '  Error: no login with password=(secret)',
    '  exited',
  ]);
});

test('a unit shows only its last failure', () => {
  const failed = "web.service: Failed with result 'exit-code'.";

  expect(['no module', failed, 'port in use', failed].filter(isLineFromLastFailure)).toEqual(['port in use', failed]);
});

test.for([
  "STATEMENT: CREATE ROLE app PASSWORD 'hunter2'",
  'API_TOKEN=hunter2 token=3000',
  'SECRET_KEY="hunter2"',
  'Authorization: Bearer hunter2',
  'GET /notes?token=hunter2&page=2',
  'fence_ipmilan -a 10.0.0.1 -p hunter2 -o status',
  'ipmitool -p 623 -P hunter2 chassis',
  'pcs host auth a b -u hacluster -p hunter2; mkdir -p x',
  'sshpass -p hunter2 ssh -p 22 db',
  'mysql -u root -phunter2',
  'redis-cli -a hunter2 ping',
  'auth_pass hunter2',
  'requirepass hunter2',
  'DB_PASS=hunter2 fence_xvm -p 1229',
  '{"token":"hunter2","user":"ada"}',
  '<nvpair value="hunter2" id="a" name="passwd"/>',
])('only the secret is redacted from the log or file line %s', (line) => {
  expect(redactSecrets(line)).toBe(line.replace('hunter2', '(secret)'));
  expect(describeRemovedLines('a file', line, '')).not.toContain('hunter2');
});

test('no step tells the user to run a command that lab could run itself', () => {
  expect(findMatchingSources(/look at: |run: .*journalctl/)).toEqual([]);
});
