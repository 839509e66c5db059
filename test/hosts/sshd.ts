import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';

/** The sshd that the tests run. LAB_SSHD overrides its path. */
export const sshdPath = process.env.LAB_SSHD ?? '/usr/sbin/sshd';

async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

/** Starts an sshd on loopback. `directory` receives the key pairs `host`, `login` and `other`, which is unused. */
export async function startSshd(directory: string) {
  const at = (name: string) => join(directory, name);
  const port = await findFreePort();
  for (const name of ['host', 'other', 'login'])
    await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at(name)]);
  copyFileSync(at('login.pub'), at('authorized_keys'));
  const lines = [
    'ListenAddress 127.0.0.1',
    'AcceptEnv LC_*',
    'StrictModes no',
    'UsePAM no',
    'PasswordAuthentication no',
  ];
  const files = [`HostKey ${at('host')}`, `AuthorizedKeysFile ${at('authorized_keys')}`, 'PidFile none'];
  // The user's ~/.bashrc and the default key exchange would slow down every login.
  const forSpeed = [`SetEnv HOME=${directory}`, 'KexAlgorithms curve25519-sha256'];
  writeFileSync(at('sshd_config'), [...lines, ...forSpeed, ...files, `Port ${port}`].join('\n'));
  const server = spawn(sshdPath, ['-D', '-e', '-f', at('sshd_config')], { stdio: ['ignore', 'ignore', 'pipe'] });
  await once(server.stderr, 'data');
  return {
    server,
    port,
    /** Returns the known_hosts line that gives this sshd the named key. */
    formatKnownHostsEntry: (key: string) =>
      `[127.0.0.1]:${port} ${readFileSync(at(`${key}.pub`), 'utf8')
        .split(' ', 2)
        .join(' ')}\n`,
  };
}
