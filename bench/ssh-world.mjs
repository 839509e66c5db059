// Serves a simulated lab through real SSH servers. Each host's root filesystem is an overlay of this machine's
// root, the host's files, and stubs that replay the simulated programs' output.
// The hosts use the addresses from lab.yaml. noop.mjs runs this module in private namespaces, so the mounts,
// addresses and daemons disappear when it exits.
import { Buffer } from 'node:buffer';
import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { sh } from './measure.mjs';

/** These only inspect files that exist in the overlay, so they need no stubs. */
const real = ['stat', 'test'];

const quote = (word) => `'${word.replaceAll("'", `'\\''`)}'`;

/** Renders a script that replays a program's recorded output. Running it costs only a shell startup. */
function renderReplayScript(program, commands) {
  const cases = commands
    .filter(({ argv }) => argv[0] === program)
    .map(
      ({ argv, code, stdout, stderr }) =>
        `${quote(argv.slice(1).join(' '))}) printf %s ${quote(stdout)}; printf %s ${quote(stderr)} >&2; exit ${code};;`,
    );
  return `#!/bin/sh\ncase "$*" in\n${cases.join('\n')}\n*) echo "not recorded: ${program} $*" >&2; exit 97;;\nesac\n`;
}

function createRootfs(scratch, world, name, { commands, files, images, devices }) {
  const [upper, work, root] = ['upper', 'work', 'root'].map((part) => join(scratch, name, part));
  for (const path of [upper, work, root]) mkdirSync(path, { recursive: true });
  sh('mount', '-t', 'overlay', 'overlay', '-o', `lowerdir=/,upperdir=${upper},workdir=${work}`, root);
  // A simulated directory, such as /lib, may be a symlink on this machine.
  // The simulator's clock runs ahead.
  const copy = 'tar -C "$1" -cS . | tar -C "$2" -x --keep-directory-symlink --warning=no-timestamp';
  sh('sh', '-c', copy, 'sh', join(world, name), root);
  sh('mount', '-t', 'tmpfs', 'tmpfs', join(root, 'dev'));
  sh('cp', '-a', '/dev/null', '/dev/zero', '/dev/random', '/dev/urandom', '/dev/tty', join(root, 'dev'));
  // Major number 240 is reserved for local use, so these nodes lead to no real disk.
  for (const path of new Set(devices)) sh('mknod', join(root, path), 'b', '240', '0');
  mkdirSync(join(root, 'run/sshd'), { recursive: true });
  for (const { path, bytes } of files) {
    if (!path.startsWith('/proc/')) continue; // the others are in the tree
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), Buffer.from(bytes, 'base64'));
  }
  // /proc holds recorded files, but the lock needs the real /proc/self to inspect its shell's open files.
  for (const path of ['proc', 'own-proc']) mkdirSync(join(root, path), { recursive: true });
  sh('mount', '-t', 'proc', 'proc', join(root, 'own-proc'));
  sh('ln', '-sfn', '/own-proc/self', join(root, 'proc/self'));
  // bash(1) reads .bashrc even for SSH commands, so this machine's copy would skew the results.
  mkdirSync(join(root, 'root'), { recursive: true });
  writeFileSync(join(root, 'root/.bashrc'), '');
  for (const program of new Set(commands.map(({ argv }) => argv[0]).filter((program) => !real.includes(program)))) {
    writeFileSync(join(root, 'usr/local/sbin', program), renderReplayScript(program, commands));
    chmodSync(join(root, 'usr/local/sbin', program), 0o755);
  }
  // The simulator stores an image's contents as a directory, but debugfs(8) needs a real image.
  for (const image of images)
    sh(
      'mkfs.ext4',
      '-q',
      '-F',
      '-E',
      'lazy_itable_init=1,nodiscard',
      '-d',
      join(world, 'images', image),
      join(root, image),
    );
  return root;
}

/** Sets up the login key and host key for dom0. A tmpfs hides the user's real ~/.ssh. */
function configureSsh(scratch, dom0Root, address) {
  const home = join(homedir(), '.ssh');
  mkdirSync(home, { recursive: true });
  sh('mount', '-t', 'tmpfs', '-o', 'mode=700', 'tmpfs', home);
  const [login, host] = [join(scratch, 'login'), join(dom0Root, 'etc/ssh/ssh_host_ed25519_key')];
  mkdirSync(dirname(host), { recursive: true });
  mkdirSync(join(dom0Root, 'root/.ssh'), { recursive: true });
  sh('rm', '-f', host, `${host}.pub`);
  for (const path of [login, host]) sh('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', path);
  copyFileSync(`${login}.pub`, join(dom0Root, 'root/.ssh/authorized_keys'));
  sh(
    'sh',
    '-c',
    'printf "%s %s\\n" "$1" "$(cut -d" " -f1,2 "$2")" >> "$3"',
    'sh',
    address,
    `${host}.pub`,
    join(home, 'known_hosts'),
  );
  writeFileSync(join(home, 'config'), `IdentityFile ${login}\nIdentitiesOnly yes\n`);
}

const renderSshdConfig = (address) => `Port 22
ListenAddress ${address}
HostKey /etc/ssh/ssh_host_ed25519_key
PermitRootLogin prohibit-password
StrictModes no
UsePAM no
MaxStartups 200
PidFile none
`;

/**
 * Starts an sshd for each host.
 * @param world - the simulator's state directory, containing a fully provisioned lab
 * @param recorded - the output of record.ts
 * @returns the addresses, by host name
 */
export async function serve(scratch, world, recorded) {
  const addresses = { dom0: recorded.dom0, ...recorded.addresses };
  sh('mount', '-t', 'tmpfs', 'tmpfs', scratch);
  sh('ip', 'link', 'set', 'lo', 'up');
  for (const [name, address] of Object.entries(addresses)) {
    sh('ip', 'address', 'add', `${address}/32`, 'dev', 'lo');
    const root = createRootfs(scratch, world, name, recorded.hosts[name]);
    if (name === 'dom0') configureSsh(scratch, root, address);
    writeFileSync(join(root, 'etc/ssh/sshd_bench'), renderSshdConfig(address));
    spawn('chroot', [root, '/usr/sbin/sshd', '-D', '-e', '-f', '/etc/ssh/sshd_bench'], {
      stdio: ['ignore', 'ignore', 'ignore'],
    }).unref();
  }
  // The baseline script connects directly to the guests, using dom0's key and known_hosts.
  const state = join(scratch, 'dom0/root/var/lib/cluster-lab', recorded.lab);
  const home = join(homedir(), '.ssh');
  execFileSync('sh', ['-c', 'cat "$1" >> "$2"', 'sh', join(state, 'known_hosts'), join(home, 'known_hosts')]);
  appendFileSync(join(home, 'config'), `Host * !${recorded.dom0}\n  IdentityFile ${join(state, 'login_ed25519')}\n`);
  for (const address of Object.values(addresses)) await waitForSsh(address);
  return addresses;
}

async function waitForSsh(address) {
  for (let tries = 0; ; tries++) {
    try {
      return sh('ssh', '-o', 'BatchMode=yes', `root@${address}`, 'true');
    } catch (error) {
      if (tries === 50) throw error;
      await sleep(100);
    }
  }
}
