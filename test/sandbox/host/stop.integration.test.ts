import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { killSandboxHostCommand } from '../../../src/places/sandbox/host/stop.ts';
import { createTempDirectory } from '../../cli/process.ts';

/** Starts a stand-in for unshare(1), with the directory in its arguments and a child named systemd. */
async function startFakeSandbox(home: string) {
  const directory = createTempDirectory();
  const state = join(directory, home);
  mkdirSync(state);
  const systemd = join(directory, 'systemd');
  copyFileSync('/usr/bin/sleep', systemd);
  const sandbox = spawn('sh', ['-c', '"$1" 600 & echo started; wait; read -r line', `${state}/`, systemd]);
  await once(sandbox.stdout, 'data');
  writeFileSync(join(state, 'pid'), `${sandbox.pid}\n`);
  return { state, exited: once(sandbox, 'exit') };
}

async function powerOff(state: string) {
  const { argv } = killSandboxHostCommand({ state });
  await execa(argv[0], argv.slice(1));
}

test.each(['Ada Lovelace', 'EXAMPLE\\ada', '100%home', '[x]*'])(
  'a sandbox host under home directory %s is stopped',
  async (home) => {
    const { state, exited } = await startFakeSandbox(home);
    await powerOff(state);
    expect(await exited).toEqual([null, 'SIGKILL']);
    expect(existsSync(join(state, 'pid'))).toBe(false);
  },
);

test('a sandbox host stops even if its directory was deleted, and its neighbour keeps running', async () => {
  const { state, exited } = await startFakeSandbox('deleted');
  const neighbour = await startFakeSandbox('deleted-too');
  rmSync(state, { recursive: true });

  await powerOff(state);

  expect(await exited).toEqual([null, 'SIGKILL']);
  expect(existsSync(join(neighbour.state, 'pid'))).toBe(true);
  await powerOff(neighbour.state);
  await neighbour.exited;
});
