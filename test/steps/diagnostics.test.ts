import { expect, test } from 'vitest';
import type { Argv, HostReader } from '../../src/model/host.ts';
import { unitJournalArgv, isLineFromLastFailure, readDiagnosticOutput } from '../../src/steps/diagnostics.ts';
import { findMatchingSources } from '../rules/sources.ts';

test('a failure shows each line of a restart loop once, without stack frames', async () => {
  const crash = `Error: no login\n${'    at main (server.js:1)\n'.repeat(30)}}\nexited\n`;
  const read = async (argv: Argv) => ({ argv, code: 0, stdout: crash.repeat(5), stderr: '' });

  expect(await readDiagnosticOutput({ name: 'molly', read } as HostReader, unitJournalArgv('web'))).toEqual([
    'molly# journalctl -u web -n 100 -o cat',
    '  Error: no login',
    '  exited',
  ]);
});

test('a unit shows only its last failure', () => {
  const failed = "web.service: Failed with result 'exit-code'.";

  expect(['no module', failed, 'port in use', failed].filter(isLineFromLastFailure)).toEqual(['port in use', failed]);
});

test('no step tells the user to run a command that lab could run itself', () => {
  expect(findMatchingSources(/look at: |run: .*journalctl/)).toEqual([]);
});
