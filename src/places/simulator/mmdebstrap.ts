import { cpSync } from 'node:fs';
import { type ProgramCall, fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { filePrograms } from './file-programs.ts';
import { disableUnit, enableUnit, isKnownPackage, setPackageStates } from './packages.ts';
import { writeKeyPair } from './ssh-keys.ts';
import { FileTree } from './file-tree.ts';

/** The releases that are simulated. */
const releases: Readonly<Record<string, { readonly version: string; readonly kernel: string }>> = {
  bookworm: { version: '12.12', kernel: '6.1.0-41-amd64' },
  trixie: { version: '13.2', kernel: '6.12.57+deb13-amd64' },
};

/**
 * mmdebstrap(1) with a directory as its target. Creates only what other programs read (package list, units, kernel,
 * modules and SSH host keys), then runs the hooks with the directory as $1. If it is killed midway, the directory
 * is incomplete.
 */
export const mmdebstrap: ProgramHandler = (call) => {
  const { machine, world, args, midway } = call;
  const options = getopt(
    args,
    ['--verbose'],
    ['--variant', '--logfile', '--dpkgopt', '--aptopt', '--include', '--setup-hook', '--customize-hook', '--mode'],
  );
  const [suite, target, _mirror, ...extra] = options.operands;
  if (suite === undefined || target === undefined || extra.length > 0)
    return fail(1, 'E: one suite and one target directory are simulated');
  const release = releases[suite];
  if (!release) return fail(1, `E: unable to pick chroot mode or suite: ${suite} is not simulated`);
  const requested = options.values('--include').flatMap((text) => text.split(','));
  const unknown = requested.filter((name) => !isKnownPackage(name));
  const log = (text: string) => {
    const path = options.value('--logfile');
    if (path !== undefined) machine.tree.write(path, text);
  };
  if (unknown.length > 0) {
    const text = unknown.map((name) => `E: Unable to locate package ${name}\n`).join('');
    log(text);
    return fail(1, `${text}E: apt-get failed`);
  }
  machine.tree.makeDirectory(target);
  const root = new FileTree(machine.tree.realPath(target), () => world.state.clock);
  // The other setup hooks prepare /bin and apt, which the simulated OS does not have.
  for (const hook of options.values('--setup-hook').filter((candidate) => candidate.startsWith('sync-in'))) {
    const error = syncIn(call, hook, target);
    if (error !== undefined) return fail(1, `E: setup-hook failed: ${error}`);
  }
  const base = {
    'etc/debian_version': `${release.version}\n`,
    'etc/os-release': `PRETTY_NAME="Debian GNU/Linux ${release.version.split('.')[0]} (${suite})"\nID=debian\n`,
  };
  for (const [path, text] of Object.entries(base)) root.write(`/${path}`, text);
  root.write('/etc/hostname', machine.tree.read('/etc/hostname') ?? 'localhost\n');
  midway();
  installPackages(root, requested, release.kernel);
  for (const hook of options.values('--customize-hook')) {
    const result = runHook(call, hook, target);
    if (result.code !== 0) {
      log(result.stderr ?? '');
      return fail(1, `${result.stderr}E: customize-hook failed: sh -c ${hook}`);
    }
  }
  log('I: success in 21.1 seconds\n');
  world.state.clock += 20;
  return succeed('', 'I: success in 21.1 seconds\n');
};

function installPackages(root: FileTree, names: readonly string[], kernel: string): void {
  setPackageStates(root, ['dpkg', 'apt', 'coreutils', 'util-linux', ...names], 'installed');
  for (const directory of ['/root', '/run', '/tmp', '/proc', '/sys'])
    root.makeDirectory(directory, directory === '/root' ? 0o700 : 0o755);
  if (names.includes('linux-image-amd64')) {
    root.write(`/boot/vmlinuz-${kernel}`, 'a kernel\n');
    // This file is created by the kernel hook that lab installs in guests.
    if (root.has('/etc/kernel/postinst.d/cluster-lab')) root.write('/boot/vmlinux', 'a kernel\n');
    for (const module of ['gfs2', 'dlm'])
      root.write(`/lib/modules/${kernel}/kernel/fs/${module}/${module}.ko`, 'a module\n');
    root.write(`/lib/modules/${kernel}/kernel/drivers/watchdog/softdog.ko`, 'a module\n');
    if (names.includes('initramfs-tools') || names.includes('tiny-initramfs'))
      root.write(`/boot/initrd.img-${kernel}`, 'an initrd\n');
  }
  if (names.includes('openssh-server')) {
    root.makeDirectory('/etc/ssh');
    for (const type of ['rsa', 'ecdsa', 'ed25519'])
      writeKeyPair(root, `/etc/ssh/ssh_host_${type}_key`, 'root@localhost');
  }
}

/** Runs mmdebstrap's `sync-in DIRECTORY /` hook. Returns an error message on failure. */
function syncIn({ machine }: ProgramCall, hook: string, target: string): string | undefined {
  const [, from = '', to] = /^sync-in (\S+) (\S+)$/.exec(hook) ?? [];
  if (to !== '/') return `not simulated: ${hook}`;
  if (!machine.tree.isDirectory(from)) return `${from}: No such file or directory`;
  cpSync(machine.tree.realPath(from), machine.tree.realPath(target), { recursive: true, verbatimSymlinks: true });
  return undefined;
}

/**
 * Runs a shell hook. Supports simple commands joined by `&&`, a trailing `|| true`, "$1" and words ending in `*`.
 * Anything else is an error.
 */
function runHook(call: ProgramCall, hook: string, target: string): { code: number; stderr?: string } {
  const [, chain = '', ignoresFailure] = /^(.*?)( \|\| true)?$/.exec(hook) ?? [];
  for (const text of chain.split(' && ')) {
    const words = text.split(' ').map((word) => word.replaceAll('"$1"', target));
    const result = runSimpleCommand(
      call,
      words.flatMap((word) => expandGlob(call, word)),
      target,
    );
    if (result.code !== 0 && !ignoresFailure) return result;
  }
  return { code: 0 };
}

function runSimpleCommand(
  call: ProgramCall,
  [program = '', ...args]: readonly string[],
  target: string,
): { code: number; stderr?: string } {
  const { tree } = call.machine;
  if (args.join(' ').search(/[$"'|;<`]/) >= 0)
    return { code: 2, stderr: `sh: not simulated: ${program} ${args.join(' ')}\n` };
  if (program === ':' && args[0] === '>' && args[1] !== undefined) {
    tree.write(args[1], '');
    return { code: 0 };
  }
  if (program === 'chroot' && args[0] === target && args[1] === 'systemctl')
    return runSystemctlInChroot(call, args.slice(2), target);
  // File ownership is not simulated.
  if (program === 'chroot' && args[1] === 'chown') return { code: 0 };
  const handler = ['install', 'ln', 'mkdir', 'rm', 'touch', 'chmod'].includes(program)
    ? filePrograms[program]
    : undefined;
  if (!handler) return { code: 127, stderr: `sh: 1: ${program}: not found\n` };
  return handler({ ...call, program, args, midway: () => {} });
}

/** systemctl(1) in a chroot, where it only creates and removes symlinks. */
function runSystemctlInChroot(
  { machine, world }: ProgramCall,
  [verb, ...units]: readonly string[],
  target: string,
): { code: number; stderr?: string } {
  const root = new FileTree(machine.tree.realPath(target), () => world.state.clock);
  if (verb !== 'enable' && verb !== 'disable' && verb !== 'mask')
    return { code: 1, stderr: `Running in chroot, ignoring request: ${verb}\n` };
  for (const name of units) {
    const unit = name.replace(/\.service$/, '');
    // `systemctl disable` skips unknown units and disables the rest.
    if (verb === 'disable') disableUnit(root, unit);
    else if (verb === 'mask') root.link(`/etc/systemd/system/${name}`, '/dev/null');
    else if (root.has(`/lib/systemd/system/${unit}.service`)) enableUnit(root, unit);
    else return { code: 1, stderr: `Failed to enable unit, unit ${name} does not exist.\n` };
  }
  return { code: 0 };
}

/** Expands a word that ends with `*`. Like sh, it keeps the word if no file matches. */
function expandGlob({ machine: { tree } }: ProgramCall, word: string): readonly string[] {
  if (!word.endsWith('*')) return [word];
  const slash = word.lastIndexOf('/');
  const names = tree.list(word.slice(0, slash))?.filter((name) => name.startsWith(word.slice(slash + 1, -1))) ?? [];
  return names.length > 0 ? names.map((name) => `${word.slice(0, slash)}/${name}`) : [word];
}
