import { expect, test } from 'vitest';
import type { HostReader } from '../../../src/model/host.ts';
import { readSandboxExitReason } from '../../../src/places/sandbox/host/exit-reason.ts';
import { isUserKilledAtLogout } from '../../../src/places/sandbox/host/logout.ts';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { formatHints } from '../../../src/model/hint.ts';

const sandbox = getSandboxPaths('ended');

function createFakeMachine(extraFiles: Readonly<Record<string, string>>): HostReader {
  const files: Record<string, string> = { '/proc/sys/kernel/random/boot_id': 'today\n', ...extraFiles };
  const host: Partial<HostReader> = {
    name: 'server',
    readFile: async (path) => (path in files ? Buffer.from(files[path] ?? '') : undefined),
    stat: async (path) => (path in files ? { kind: 'file', size: 1, allocated: 1, mode: 0, modified: 0 } : undefined),
    read: async (argv) => ({ argv, code: 0, stdout: 'ada\n', stderr: '' }),
  };
  return host as HostReader;
}

test.each([
  ['logout today', /you logged out\n.*: loginctl enable-linger ada\n/],
  ['shutdown yesterday', /server was shut down or rebooted/],
  ['memory today', /OOM killer terminated some of its processes\n.*lab.yaml/],
  ['running yesterday', /server crashed or lost power/],
  ['running today', /all its processes were killed/],
])('a sandbox host with exit reason "%s" counts as exited', async (exitReason, expectedMessage) => {
  expect(
    formatHints(
      await readSandboxExitReason(
        createFakeMachine({ [sandbox.exitReason]: `${exitReason}\n`, [sandbox.pid]: '7\n' }),
        sandbox,
      ),
    ),
  ).toMatch(expectedMessage);
});

test('a sandbox host that is running or never ran does not count as exited', async () => {
  const running = {
    [sandbox.exitReason]: 'running today\n',
    [sandbox.pid]: '7\n',
    '/proc/7/cmdline': `${sandbox.state}/`,
  };
  for (const files of [running, {}])
    expect(await readSandboxExitReason(createFakeMachine(files), sandbox)).toBeUndefined();
});

test.each([
  ['KillUserProcesses=no', false],
  ['KillUserProcesses=yes', true],
  ['KillExcludeUsers=root ada\nKillUserProcesses=yes', false],
  ['KillOnlyUsers=ada\nKillUserProcesses=no', true],
  ['KillOnlyUsers=bob\nKillUserProcesses=yes', false],
])('with %j, logind kills processes at logout: %s', (settings, kills) => {
  expect(isUserKilledAtLogout(settings, 'ada')).toBe(kills);
});
