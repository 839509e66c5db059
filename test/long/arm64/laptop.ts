import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { execa } from 'execa';
import type { BuiltSystem } from './images.ts';

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

/** The arguments of QEMU. The machine forgets all changes of its disk at its end, and reaches no network. */
const qemuArguments = (files: string, systems: readonly BuiltSystem[], port: number) => [
  ...['-machine', 'virt', '-cpu', 'cortex-a57', '-m', '4G', '-nodefaults', '-display', 'none', '-serial', 'stdio'],
  // The clock of the machine counts its instructions, 1 ns each. So no timeout depends on the load of this machine.
  ...['-icount', 'shift=0'],
  ...['-kernel', join(files, 'kernel'), '-initrd', join(files, 'initrd')],
  ...['-append', 'root=/dev/vda rw console=ttyAMA0 mitigations=off norandmaps cryptomgr.notests'],
  ...['-drive', `id=root,if=none,format=raw,snapshot=on,file=${join(files, 'disk')}`],
  ...['-device', 'virtio-blk-pci,drive=root', '-device', 'virtio-rng-pci'],
  ...systems.flatMap(({ archive, serial }) => [
    ...['-drive', `id=s${serial},if=none,format=raw,readonly=on,file=${archive}`],
    ...['-device', `virtio-blk-pci,drive=s${serial},serial=${serial}`],
  ]),
  ...['-netdev', `user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:${port}-:22`],
  ...['-device', 'virtio-net-pci,netdev=net,romfile='],
];

const sshOptions = [
  'BatchMode=yes',
  'KexAlgorithms=curve25519-sha256',
  'LogLevel=ERROR',
  'StrictHostKeyChecking=no',
  'UserKnownHostsFile=/dev/null',
].flatMap((option) => ['-o', option]);

/** Installs lab from the archive in stdin. ada may read the disks with the systems, and her lab outlives a login. */
const install = [
  'mkdir /opt/lab',
  'tar -C /opt/lab -xmf -',
  'ln -s /opt/lab/lab /usr/local/bin/lab',
  'chmod a+r /dev/vd[b-z]',
  'loginctl enable-linger ada',
].join(' && ');

/**
 * Boots the machine of build-laptop.sh, and installs the built lab there.
 * @param files the directory that build-laptop.sh has filled
 * @param systems what its mmdebstrap(1) can install
 */
export async function bootLaptop(files: string, systems: readonly BuiltSystem[]) {
  const port = await freePort();
  const qemu = execa('qemu-system-aarch64', qemuArguments(files, systems, port), { stdin: 'ignore', reject: false });
  const login = ['-F', '/dev/null', ...sshOptions, '-i', join(files, 'key'), '-p', String(port)];
  const ssh = (user: string, script: string, input: string | Uint8Array = '') =>
    execa('ssh', [...login, `${user}@127.0.0.1`, script], { input, all: true, reject: false });
  const asRoot = async (script: string, input: string | Uint8Array) => {
    const { exitCode, all } = await ssh('root', script, input);
    if (exitCode !== 0) throw new Error(`${script}: ${all}`);
  };

  let serial = '';
  await new Promise<void>((booted, failed) => {
    qemu.stdout.on('data', (chunk) => {
      serial += String(chunk);
      if (serial.includes('laptop login:')) booted();
    });
    void qemu.then(({ stderr }) => {
      failed(new Error(`QEMU has ended: ${stderr}\n${serial}`));
    });
  });
  const built = await execa('tar', ['-c', 'lab', 'dist', 'package.json'], {
    encoding: 'buffer',
    stripFinalNewline: false,
  });
  await asRoot(install, built.stdout);
  await asRoot('cat > /usr/bin/mmdebstrap', readFileSync('test/long/arm64/prebuilt-mmdebstrap.sh'));
  return {
    /** Runs a shell script as the ordinary user ada, in her home directory. */
    ada: (script: string, input = '') => ssh('ada', script, input),
    async end() {
      qemu.kill();
      await qemu;
    },
  };
}
