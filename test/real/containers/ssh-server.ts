import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import { bootMachine } from '../machine.ts';

export const password = 'analytical engine';

const prepare = `set -e
export DEBIAN_FRONTEND=noninteractive
apt-get update --quiet
apt-get install --yes --quiet --no-install-recommends openssh-server slirp4netns uidmap iproute2 procps netbase
echo 'ada:${password}' | chpasswd`;

/**
 * Passes connections from a port on loopback to the sshd of a machine.
 * @param systemd returns the id of the machine's first process
 */
async function relayTo(systemd: () => string) {
  const connect = 'exec 3<>/dev/tcp/127.0.0.1/22; cat <&0 >&3 & cat <&3 & wait -n; kill $(jobs -p)';
  const links: { readonly near: Socket; readonly far: ChildProcessWithoutNullStreams }[] = [];
  const listener = createServer({ noDelay: true }, (near) => {
    const far = spawn('nsenter', ['--target', systemd(), '--net', 'bash', '--norc', '-c', connect]);
    // Either side may reset its connection.
    near.on('error', () => near.readableFlowing && far.stdin.end());
    far.stdin.on('error', () => {});
    near.pipe(far.stdin);
    far.stdout.pipe(near);
    links.push({ near, far });
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  return {
    port: (listener.address() as AddressInfo).port,
    /** The open connections carry nothing any more, and neither side learns of it. New connections work. */
    silence() {
      for (const { near, far } of links) {
        near.unpipe();
        far.stdout.unpipe();
      }
    },
    close() {
      listener.close();
      for (const { near, far } of links) for (const stream of [near, far.stdin, far.stdout]) stream.destroy();
    },
  };
}

/**
 * Boots a server with systemd, logind, and an sshd with PAM. Ada may log in with a key or with `password`.
 * @param directory gets her key, her ssh configuration, and the sockets of lab
 */
export async function bootSshServer(directory: string) {
  const machine = await bootMachine('bookworm');
  const { exitCode, all } = await machine.root(prepare);
  if (exitCode !== 0) {
    await machine.end();
    throw new Error(all);
  }
  const relay = await relayTo(() => machine.systemd);
  const at = (name: string) => join(directory, name);
  mkdirSync(at('bin'), { recursive: true });
  await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at('key')]);
  const { stdout: ours } = await execa('ssh-keygen', ['-y', '-f', at('key')]);
  await machine.ada(`mkdir -m 700 .ssh; echo '${ours}' > .ssh/authorized_keys`);
  const { stdout: theirs } = await machine.root('cat /etc/ssh/ssh_host_ed25519_key.pub');
  writeFileSync(at('known_hosts'), `server ${theirs}\n`);
  const where = ['HostName 127.0.0.1', `Port ${relay.port}`, 'HostKeyAlias server', 'SendEnv LANG LC_*'];
  const files = [`IdentityFile ${at('key')}`, `UserKnownHostsFile ${at('known_hosts')}`];
  writeFileSync(at('ssh_config'), ['Host server', ...where, ...files, ''].join('\n'));
  // A ProxyCommand calls this ssh, too. Of several -F, ssh takes the last one.
  const { stdout: ssh } = await execa('which', ['ssh']);
  writeFileSync(at('bin/ssh'), `#!/bin/sh\nexec ${ssh} -F ${at('ssh_config')} "$@"\n`, { mode: 0o755 });
  return {
    machine,
    silence: () => relay.silence(),
    /** The variables with which lab and ssh reach the server as `ada@server`. */
    env: { PATH: `${at('bin')}:${process.env.PATH}`, TMPDIR: directory },
    async end() {
      relay.close();
      await machine.end();
    },
  };
}
