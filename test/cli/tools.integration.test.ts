import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { renderSshConfig } from '../../src/api/ssh-config.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { buildSshMultiplexingArgs } from '../../src/experiment/programs/shared-logins.ts';
import { createTempDirectory } from './process.ts';

test("ssh accepts each guest's configuration", async () => {
  const path = join(createTempDirectory(), 'config');
  const files = { key: '/k/key', knownHosts: '/k/known_hosts' };
  const text = renderSshConfig(
    parseLab('guests: {molly: {}, frederick: {}}', 'lab.yaml'),
    files,
    'ssh -W %h:%p root@dom0',
  );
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

test('agent and X11 forwarding stay off for guests, even if the user enables them for all hosts', async () => {
  const [included, path] = ['included', 'config'].map((name) => join(createTempDirectory(), name)) as [string, string];
  writeFileSync(
    included,
    renderSshConfig(parseLab('guests: {molly: {}}', 'lab.yaml'), { key: '/k', knownHosts: '/h' }),
  );
  writeFileSync(path, `Include ${included}\nHost *\n  ForwardAgent yes\n  ForwardX11 yes\n`);
  const { stdout } = await execa('ssh', ['-G', '-F', path, 'molly']);
  expect(stdout).toMatch(/^forwardagent no$/m);
  expect(stdout).toMatch(/^forwardx11 no$/m);
});

test('ssh finds the configured files in a directory whose name has a space and a percent sign', async () => {
  const home = join(createTempDirectory(), '100% Ada');
  mkdirSync(home);
  const [path, files] = [join(home, 'config'), { key: join(home, 'key'), knownHosts: join(home, 'known_hosts') }];
  await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', files.key]);
  writeFileSync(path, renderSshConfig(parseLab('guests: {molly: {}}', 'lab.yaml'), files, 'false'));
  const { stderr } = await execa('ssh', ['-v', '-F', path, 'molly'], { reject: false });
  expect(stderr).toContain(`identity file ${files.key} type 3`);
});

test('two tests never share a connection to a guest', async () => {
  const socket = async () =>
    /^controlpath (.*)$/m.exec(
      (await execa('ssh', ['-G', ...(await buildSshMultiplexingArgs()), 'molly'])).stdout,
    )?.[1];
  const sockets = [await socket(), await socket()];
  expect(new Set(sockets).size).toBe(2);
  // ssh adds 17 characters, and Linux allows 107 (unix(7)).
  for (const path of sockets) expect(path?.length).toBeLessThan(90);
});

test('bash completes commands, options and guests', async () => {
  const cwd = createTempDirectory();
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
