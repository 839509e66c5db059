import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { execa } from 'execa';
import type { Argv } from '../../src/model/host.ts';
import { quoteArgv } from '../../src/model/quote.ts';
import { startSandboxDetachedArgv } from '../../src/places/sandbox/host/start.ts';
import { killSandboxHostCommand } from '../../src/places/sandbox/host/stop.ts';
import { inUserNamespaceArgv } from '../../src/places/sandbox/namespaces.ts';
import { getLocalMachine } from '../../src/places/sandbox/machines.ts';
import { sh } from '../../src/model/sh.ts';
import imageHelpersScript from '../../src/places/sandbox/image-helpers.sh';
import { defaultRelease } from './release.ts';

/** These units would change settings and devices of the machine that runs the test. */
const maskedUnits = ['systemd-sysctl', 'systemd-modules-load', 'systemd-udevd', 'systemd-udev-trigger'];

/** Creates private device nodes with the modes that udev would set. $0 is the machine's directory. */
const privateDevicesScript = `mkdir -p "$0/dev" && mount -t tmpfs tmpfs "$0/dev" && mkdir "$0/dev/net" || exit
for device in net/tun kvm; do
  [ ! -e "/dev/$device" ] || { cp -a "/dev/$device" "$0/dev/$device" && mount --bind "$0/dev/$device" "/dev/$device"; }
done
chmod 666 "$0/dev/net/tun"
exec "$@"`;

const waitForBootScript = `until systemctl is-system-running | grep -E 'running|degraded'; do sleep 0.1; done`;

/**
 * Installs a minimal Debian with systemd, unless it is cached.
 * @returns the parent directory of its root filesystem
 */
export async function ensureMinimalDebian(release: string): Promise<string> {
  const directory = join(getLocalMachine().cache, `minimal-${release}-node26`);
  if (existsSync(directory)) return directory;
  const stagingDirectory = `${directory}.new`;
  rmSync(stagingDirectory, { recursive: true, force: true });
  mkdirSync(stagingDirectory, { recursive: true });
  await execa('mmdebstrap', [
    '--variant=minbase',
    // Node needs libatomic1.
    '--include=systemd-sysv,dbus,libpam-systemd,sudo,libatomic1',
    '--dpkgopt=force-unsafe-io',
    `--customize-hook=chroot "$1" systemctl mask ${maskedUnits.join(' ')}`,
    // mmdebstrap copies this machine's hostname. slirp4netns(1) serves DNS at this address.
    '--customize-hook=rm -f "$1/etc/hostname"; echo nameserver 10.0.2.3 > "$1/etc/resolv.conf"',
    release,
    join(stagingDirectory, 'root'),
  ]);
  // Reuse this machine's settings for reaching the Debian archive.
  const aptSettings = 'apt-config dump | grep -E "^Acquire::(Check|http)" > "$0/root/etc/apt/apt.conf.d/99test"';
  await execa('sh', ['-c', aptSettings, stagingDirectory], { reject: false });
  renameSync(stagingDirectory, directory);
  return directory;
}

const home = '/home/Ada Lovelace';

/** The systemd-run(1) options that start a login session for ada. */
export const loginArgs = [
  '--uid=ada',
  '--property=PAMName=login',
  `--working-directory=${home}`,
  `--setenv=LAB_TEST_RELEASE=${defaultRelease}`,
];

/**
 * Boots a fresh Debian server, with its own systemd, in namespaces on this machine.
 * It has Node, the lab build and the unprivileged user ada, but none of the packages that lab needs.
 */
export async function bootMachine(release: string) {
  const directory = mkdtempSync(join(tmpdir(), 'labtest-'));
  symlinkSync(await ensureMinimalDebian(release), join(directory, 'host'));
  for (const name of ['changes', 'home']) mkdirSync(join(directory, name));

  const binds = [
    join(directory, 'home'),
    '/home',
    process.execPath,
    '/usr/local/bin/node',
    ...['dist', 'package.json'].flatMap((name) => [resolve(name), `/opt/lab/${name}`]),
  ];
  const withPrivateDevices = (argv: Argv): Argv => [
    'unshare',
    '--mount',
    'sh',
    '-c',
    privateDevicesScript,
    directory,
    ...argv,
  ];
  const [program, ...args] = startSandboxDetachedArgv(
    'lab-test-server',
    directory,
    'server',
    binds,
    withPrivateDevices,
  );
  const findSystemd = 'until pgrep -x -P "$(cat "$0/pid")" systemd; do sleep 0.1; done';
  const powerOn = async () => {
    await execa(program, args);
    const { stdout } = await execa('sh', ['-c', findSystemd, directory]);
    const slirp = ['--configure', '--mtu=65520', '--disable-host-loopback', stdout, 'tap0'];
    return { systemd: stdout, network: execa('slirp4netns', slirp, { reject: false }) };
  };
  let { systemd, network } = await powerOn();

  const run = (argv: readonly string[], input = '') =>
    execa('nsenter', ['--target', systemd, '--all', 'env', '-i', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', ...argv], {
      all: true,
      reject: false,
      input,
    });
  const machine = {
    /** The PID of the server's systemd, as seen from this machine. */
    get systemd() {
      return systemd;
    },
    /** The local directory that is mounted at /home on the server. */
    home: join(directory, 'home'),
    /** Runs a shell script as root. */
    root: (script: string, input = '') => run(['sh', '-c', script], input),
    /** Runs a shell script as ada in a new login session. */
    ada(script: string) {
      // systemd replaces $$ with $.
      const escaped = script.replaceAll('$', () => '$$');
      return run(['systemd-run', '--quiet', '--pipe', '--wait', '--collect', ...loginArgs, 'sh', '-lc', escaped]);
    },
    /** Copies images from this machine's cache (see `ensureImages`) into ada's. */
    async giveImages(names: readonly string[]) {
      // The files are owned by the UIDs of root's sandboxes, so tar(1) needs the same user namespace mapping. It
      // exits with 1 if another lab hard-links a file in the meantime.
      const tar = sh('tar -cS --exclude="./dev/*" --exclude="./var/lib/*/root/dev/*" . || [ $? = 1 ]');
      for (const name of names) {
        if (existsSync(join(machine.home, basename(home), '.cache/lab', name))) continue;
        const cwd = join(getLocalMachine().cache, name, 'root');
        await execa('sh', ['-c', `${quoteArgv(inUserNamespaceArgv(tar))} > "$0"`, join(machine.home, 'image.tar')], {
          cwd,
        });
        const extract = quoteArgv(
          inUserNamespaceArgv(['tar', '-C', `.cache/lab/${name}/root`, '-xSf', '/home/image.tar']),
        );
        const finish = quoteArgv(
          inUserNamespaceArgv(sh(`${imageHelpersScript}compute_checksum "$1" > "$1/digest"`, `.cache/lab/${name}`)),
        );
        const { exitCode, all } = await machine.ada(`mkdir -p .cache/lab/${name}/root && ${extract} && ${finish}`);
        if (exitCode !== 0) throw new Error(all);
      }
    },
    /** Reboots the server cleanly. Returns the duration of the shutdown in seconds. */
    async reboot() {
      const startedAt = performance.now();
      await machine.root('systemctl poweroff --no-block');
      await execa('tail', [`--pid=${systemd}`, '-s', '0.1', '-f', '/dev/null']);
      const seconds = (performance.now() - startedAt) / 1000;
      network.kill();
      ({ systemd, network } = await powerOn());
      await machine.root(waitForBootScript);
      return seconds;
    },
    async end() {
      const { argv } = killSandboxHostCommand({ state: directory });
      await execa(argv[0], argv.slice(1));
      network.kill();
      rmSync(directory, { recursive: true });
    },
  };
  await machine.root(`printf '#!/bin/sh\\nexec node /opt/lab/dist/lab.js "$@"\\n' > /usr/local/bin/lab
chmod 755 /usr/local/bin/lab
useradd --create-home --home-dir '${home}' --shell /bin/bash ada
${waitForBootScript}`);
  return machine;
}
