import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { sshConfig } from '../../src/api/ssh-config.ts';
import { exitCodeOf } from '../../src/cli/guests.ts';
import { readLab } from '../../src/drivers/read-lab.ts';
import { hostsFile, sharedConnections } from '../../src/experiment/test-environment.ts';
import { startProgram } from '../../src/hosts/programs.ts';
import { forgetLab, journalPath, linkSshDirectory, sshDirectory } from '../../src/labs/notes.ts';
import { stateDirectory } from '../../src/sandbox/machines.ts';
import { lab } from './in-process.ts';
import { labThatIsUp, scratch } from './process.ts';

test('ssh understands the configuration for each guest', { tags: 'system' }, async () => {
  const path = join(scratch(), 'config');
  const files = { key: '/k/key', knownHosts: '/k/known_hosts' };
  const text = sshConfig(readLab('guests: {molly: {}, frederick: {}}', 'lab.yaml'), files, 'ssh -W %h:%p root@dom0');
  writeFileSync(path, text);
  const { stdout } = await execa('ssh', ['-G', '-F', path, 'frederick']);
  for (const line of [
    'hostname 192.168.77.12',
    'user root',
    'identityfile /k/key',
    'userknownhostsfile /k/known_hosts',
    'stricthostkeychecking true',
    'proxycommand ssh -W %h:%p root@dom0',
  ])
    expect(stdout.split('\n')).toContain(line);
});

test(
  'a guest gets neither the agent nor the screen of a user who forwards them to all hosts',
  { tags: 'system' },
  async () => {
    const [included, path] = ['included', 'config'].map((name) => join(scratch(), name)) as [string, string];
    writeFileSync(included, sshConfig(readLab('guests: {molly: {}}', 'lab.yaml'), { key: '/k', knownHosts: '/h' }));
    writeFileSync(path, `Include ${included}\nHost *\n  ForwardAgent yes\n  ForwardX11 yes\n`);
    const { stdout } = await execa('ssh', ['-G', '-F', path, 'molly']);
    expect(stdout).toMatch(/^forwardagent no$/m);
    expect(stdout).toMatch(/^forwardx11 no$/m);
  },
);

test(
  'ssh finds the files of the configuration in a directory with a blank and a percent sign',
  { tags: 'system' },
  async () => {
    const home = join(scratch(), '100% Ada');
    mkdirSync(home);
    const [path, files] = [join(home, 'config'), { key: join(home, 'key'), knownHosts: join(home, 'known_hosts') }];
    await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', files.key]);
    writeFileSync(path, sshConfig(readLab('guests: {molly: {}}', 'lab.yaml'), files, 'false'));
    const { stderr } = await execa('ssh', ['-v', '-F', path, 'molly'], { reject: false });
    expect(stderr).toContain(`identity file ${files.key} type 3`);
  },
);

test('a test knows the guests, its own machine and the names of the user', () => {
  const own = '127.0.0.1 localhost\n127.0.1.1 vm\n10.0.0.9 registry\n::1 ip6-localhost\n';
  const text = hostsFile(readLab('guests: {molly: {}}', 'lab.yaml'), own, 'vm');
  const addressOf = (name: string) => new RegExp(`^(\\S+).* ${name}$`, 'm').exec(text)?.[1];
  expect(['localhost', 'molly', 'vm', 'registry', 'ip6-localhost'].map(addressOf)).toEqual([
    '127.0.0.1',
    '192.168.77.11',
    '192.168.77.1',
    '10.0.0.9',
    '::1',
  ]);
});

test('two tests never share a connection to a guest', { tags: 'system' }, async () => {
  const socket = async () =>
    /^controlpath (.*)$/m.exec((await execa('ssh', ['-G', ...(await sharedConnections()), 'molly'])).stdout)?.[1];
  const sockets = [await socket(), await socket()];
  expect(new Set(sockets).size).toBe(2);
  // ssh adds 17 characters, and Linux allows 107 (unix(7)).
  for (const path of sockets) expect(path?.length).toBeLessThan(90);
});

test('a program of a host runs in a session of its own, so it cannot open the terminal of the user', async () => {
  // The sixth field is the session (proc_pid_stat(5)).
  const script = 'read -r pid name state parent group session rest < /proc/$$/stat; [ "$session" = $$ ]';
  expect(await exitCodeOf(startProgram(['sh', '-c', script]))).toBe(0);
});

test('lab ssh --all names the guest in each line, and ends with the highest exit code', async () => {
  const cwd = await labThatIsUp();
  const all = (command: string) => lab(['ssh', '--all', '--host', 'simulated:world', '--', command], { cwd });
  const names = await all('cat /etc/hostname');
  expect(names.code).toBe(0);
  expect(names.stdout.split('\n').sort()).toEqual(['', 'frederick: frederick', 'molly: molly']);
  expect((await all('no-such-program')).code).toBe(127);
});

test.each([
  ['lab ssh without a guest', ['ssh'], /expected its name, or --all/],
  ['lab ssh --all without a command', ['ssh', '--all'], /expected: lab ssh --all -- COMMAND/],
  ['lab copy to a host that is no guest', ['copy', 'a', 'felix:b'], /expected a guest of lolcats: molly, frederick/],
  ['lab copy without a guest', ['copy', 'a', './b:c'], /expected SOURCE\.\.\. GUEST:TARGET/],
])('%s ends with 2', async (_, args, message) => {
  const run = await lab([...args, '--host', 'simulated:world'], { cwd: scratch() });
  expect(run.stderr).toMatch(message);
  expect(run.code).toBe(2);
});

test('bash completes commands, options and guests', { tags: 'slow' }, async () => {
  const cwd = scratch();
  mkdirSync(join(cwd, 'bin'));
  writeFileSync(join(cwd, 'bin/lab'), `#!/bin/sh\nexec ${process.execPath} ${resolve('dist/lab.js')} "$@"\n`, {
    mode: 0o755,
  });
  writeFileSync(join(cwd, 'lab.yaml'), 'guests: {kathy: {}, karen: {}}');
  const script = `source <(lab completion bash)
    complete -p lab
    for line in 'lab sn' 'lab ssh ka' 'lab fence-test --crash ka' 'lab fence-test --by ' \
'lab snapshot re' 'lab up --dr'; do
      IFS=' ' read -ra COMP_WORDS <<< "$line"
      [[ $line != *' ' ]] || COMP_WORDS+=('')
      COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
      _lab
      echo "$line: \${COMPREPLY[*]}"
    done`;
  const env = { PATH: `${join(cwd, 'bin')}:${process.env.PATH}` };
  const { stdout } = await execa('bash', ['-c', script], { cwd, env });
  expect(stdout.split('\n')).toEqual([
    'complete -o default -F _lab lab',
    'lab sn: snapshot',
    'lab ssh ka: kathy karen',
    'lab fence-test --crash ka: kathy karen',
    'lab fence-test --by : panic pause destroy',
    'lab snapshot re: restore',
    'lab up --dr: --dry-run',
  ]);
});

test('labs of one name on two hosts have their own ssh keys, and the path of 1.0.0 leads to the last one', async () => {
  const env = { XDG_STATE_HOME: scratch() };
  const state = stateDirectory('twin', env);
  mkdirSync(join(state, 'ssh'), { recursive: true });
  for (const where of ['ssh://a', 'ssh://b']) {
    const journal = journalPath(state, where);
    mkdirSync(sshDirectory(journal));
    writeFileSync(join(sshDirectory(journal), 'key'), where);
    await linkSshDirectory(journal);
  }
  expect(readFileSync(join(sshDirectory(journalPath(state, 'ssh://a')), 'key'), 'utf8')).toBe('ssh://a');

  await forgetLab({ name: 'twin', where: 'ssh://a' }, env);
  expect(readFileSync(join(state, 'ssh/key'), 'utf8')).toBe('ssh://b');
  await forgetLab({ name: 'twin', where: 'ssh://b' }, env);
  expect(existsSync(state)).toBe(false);
});
