import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { awaitExitCode } from '../../src/cli/remote-shell.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { renderTestHostsFile } from '../../src/experiment/programs/test-environment.ts';
import { startProgram } from '../../src/hosts/programs.ts';
import { removeLocalLabState, journalPath, linkSshDirectory, sshDirectoryPath } from '../../src/labs/registry.ts';
import { runLab } from './in-process.ts';
import { createRunningLabCopy, createTempDirectory } from './process.ts';
import { getLabStateDirectory } from '../../src/labs/user-directories.ts';

test("a test can resolve the guests, the local machine and the user's hostnames", () => {
  const userHostsFile = '127.0.0.1 localhost\n127.0.1.1 vm\n10.0.0.9 registry\n::1 ip6-localhost\n';
  const text = renderTestHostsFile(parseLab('guests: {molly: {}}', 'lab.yaml'), userHostsFile, 'vm');
  const lookUpAddress = (name: string) => new RegExp(`^(\\S+).* ${name}$`, 'm').exec(text)?.[1];
  expect(['localhost', 'molly', 'vm', 'registry', 'ip6-localhost'].map(lookUpAddress)).toEqual([
    '127.0.0.1',
    '192.168.77.11',
    '192.168.77.1',
    '10.0.0.9',
    '::1',
  ]);
});

test("a program on a host runs in its own session, so it cannot open the user's terminal", async () => {
  // The sixth field is the session (proc_pid_stat(5)).
  const script = 'read -r pid name state parent group session rest < /proc/$$/stat; [ "$session" = $$ ]';
  expect(await awaitExitCode(startProgram(['sh', '-c', script]))).toBe(0);
});

test('lab ssh --all prefixes each line with the guest and exits with the highest exit code', async () => {
  const cwd = await createRunningLabCopy();
  const runOnAllGuests = (command: string) =>
    runLab(['ssh', '--all', '--host', 'simulated:world', '--', command], { cwd });
  const names = await runOnAllGuests('cat /etc/hostname');
  expect(names.code).toBe(0);
  expect(names.stdout.split('\n').sort()).toEqual(['', 'frederick: frederick', 'molly: molly']);
  expect((await runOnAllGuests('no-such-program')).code).toBe(127);
});

test.each([
  ['lab ssh without a guest', ['ssh'], /specify a guest name or --all/],
  ['lab ssh --all without a command', ['ssh', '--all'], /missing command; usage: lab ssh --all -- COMMAND/],
  ['lab copy to an unknown guest', ['copy', 'a', 'felix:b'], /expected a guest in lolcats: molly, frederick/],
  ['lab copy without a guest', ['copy', 'a', './b:c'], /specify SOURCE\.\.\. GUEST:TARGET/],
])('%s exits with 2', async (_, args, message) => {
  const run = await runLab([...args, '--host', 'simulated:world'], { cwd: createTempDirectory() });
  expect(run.stderr).toMatch(message);
  expect(run.code).toBe(2);
});

test('same-named labs on two hosts have separate SSH keys, and the 1.0.0 path points to the latest', async () => {
  const env = { XDG_STATE_HOME: createTempDirectory() };
  const state = getLabStateDirectory('twin', env);
  mkdirSync(join(state, 'ssh'), { recursive: true });
  for (const where of ['ssh://a', 'ssh://b']) {
    const journal = journalPath(state, where);
    mkdirSync(sshDirectoryPath(journal));
    writeFileSync(join(sshDirectoryPath(journal), 'key'), where);
    await linkSshDirectory(journal);
  }
  expect(readFileSync(join(sshDirectoryPath(journalPath(state, 'ssh://a')), 'key'), 'utf8')).toBe('ssh://a');

  await removeLocalLabState({ name: 'twin', where: 'ssh://a' }, env);
  expect(readFileSync(join(state, 'ssh/key'), 'utf8')).toBe('ssh://b');
  await removeLocalLabState({ name: 'twin', where: 'ssh://b' }, env);
  expect(existsSync(state)).toBe(false);
});
