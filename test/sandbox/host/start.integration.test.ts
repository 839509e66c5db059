import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { spawn } from '@lydell/node-pty';
import { execa } from 'execa';
import { afterEach, expect, test, vi } from 'vitest';
import { localChannel } from '../../../src/hosts/channel.ts';
import { ShellHost } from '../../../src/hosts/shell-host.ts';
import { getErrorMessage } from '../../../src/model/errors.ts';
import { getSandboxPaths } from '../../../src/places/sandbox/host/paths.ts';
import { openSandboxChannel } from '../../../src/places/sandbox/host/channel.ts';
import { inUserNamespaceArgv } from '../../../src/places/sandbox/namespaces.ts';
import { startSandboxDetachedArgv } from '../../../src/places/sandbox/host/start.ts';
import { killSandboxHostCommand } from '../../../src/places/sandbox/host/stop.ts';
import { createTempDirectory } from '../../cli/process.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';

const { isRoot } = getLocalMachine();

afterEach(() => vi.unstubAllEnvs());

/** Writes a shell script into a root filesystem. */
function writeScript(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

const printMounts =
  'while read -r id parent device root place rest; do echo "mount $place"; done < /proc/self/mountinfo; echo end';

/** A fake systemd that lets lab enter the sandbox and then waits. */
const fakeSystemd = 'mkdir -p /run/libvirt; : > /run/libvirt/libvirt-sock; echo end; read -r line < /dev/ptmx';

/**
 * Creates a sandbox host with a minimal root filesystem.
 * @param systemd - the shell script to run as systemd
 */
function createMinimalSandbox(systemd: string) {
  const state = join(createTempDirectory(), 'box');
  const rootfs = join(state, 'system/root');
  for (const name of ['proc', 'sys', 'dev', 'run', 'tmp']) mkdirSync(join(rootfs, name), { recursive: true });
  for (const name of ['changes', 'images']) mkdirSync(join(state, name));
  symlinkSync(join(state, 'system'), join(state, 'host'));
  const programs = ['/bin/sh', '/bin/mkdir', '/usr/bin/env', '/bin/umount', '/bin/cat'];
  const libraries = execFileSync('ldd', programs, { encoding: 'utf8' }).match(/\/[^\s:]+(?= \()/g) ?? [];
  for (const path of [...programs, ...libraries]) {
    mkdirSync(dirname(rootfs + path), { recursive: true });
    copyFileSync(path, rootfs + path);
  }
  writeScript(join(rootfs, 'lib/systemd/systemd'), systemd);
  return { state, changes: join(state, 'changes') };
}

/**
 * Runs a sandbox host for the duration of `use`. It prints `end` when it is ready.
 * @returns its output
 */
async function withRunningSandbox(state: string, use: () => Promise<void> = async () => {}): Promise<string> {
  const [start, ...args] = startSandboxDetachedArgv(
    'lab-small',
    state,
    'small',
    [join(state, 'images'), '/guests'],
    inUserNamespaceArgv,
    isRoot,
  );
  await execa(start, args, { stdio: 'ignore' });
  const log = () => readFileSync(join(state, 'console.log'), 'utf8');
  try {
    await expect.poll(log, { timeout: 10_000 }).toMatch(/^end$/m);
    await use();
  } finally {
    const [stop, ...rest] = killSandboxHostCommand({ state }).argv;
    await execa(stop, rest);
  }
  return log();
}

/** Returns the mount points visible in a sandbox. */
const readMountPoints = async (state: string) =>
  [...(await withRunningSandbox(state)).matchAll(/^mount (.*)$/gm)].map(([, mountPoint = '']) => mountPoint);

test('a sandbox sees none of the machine’s files, whatever its root user did before the last start', async () => {
  const { state, changes } = createMinimalSandbox(printMounts);
  const originalMounts = await readMountPoints(state);
  expect(originalMounts).toEqual(expect.arrayContaining(['/', '/proc', '/run', '/guests']));

  // A no-op program, and links that resolve elsewhere until lab has left the machine's root directory.
  writeScript(join(changes, 'bin/umount'), 'exit 0');
  for (const path of ['run2', 'root/run2/machine']) mkdirSync(join(changes, path), { recursive: true });
  for (const [name, target] of Object.entries({ run: '../root/run2', tmp: 'root/run2/machine', guests: '/tmp' })) {
    execFileSync('rm', ['-rf', join(changes, name)]);
    symlinkSync(target, join(changes, name));
  }
  expect(await readMountPoints(state)).toEqual(originalMounts);
});

test.each([
  ['is added to', '127.0.0.1 localhost smaller # small', '\n127.0.1.1\tsmall\n'],
  ['keeps its address in', '192.168.77.1 small\n', ''],
])('a sandbox’s hostname %s /etc/hosts, however often it starts', async (_, original, added) => {
  const { state } = createMinimalSandbox('echo begin; cat /etc/hosts; echo end');
  mkdirSync(join(state, 'system/root/etc'));
  writeFileSync(join(state, 'system/root/etc/hosts'), original);

  await withRunningSandbox(state);

  expect(await withRunningSandbox(state)).toContain(`begin\n${original}${added}end`);
  expect(readFileSync(join(state, 'system/root/etc/hosts'), 'utf8')).toBe(original);
});

test('a program in the sandbox inherits neither the user’s terminal nor open files', async () => {
  const { state } = createMinimalSandbox(fakeSystemd);
  const local = new ShellHost('local', async () => localChannel);
  // The seventh field is the terminal (proc_pid_stat(5)).
  const printTtyAndFds = 'read -r a b c d e f terminal rest < /proc/$$/stat; echo "$0 $terminal" /proc/$$/fd/*';
  let output = '';
  await withRunningSandbox(state, async () => {
    const { wrap } = await openSandboxChannel(local, { ...getSandboxPaths('small'), state, pid: join(state, 'pid') });
    const inSandbox = wrap(['sh', '-c', printTtyAndFds, 'box'], true);
    const user = spawn(
      'bash',
      ['-c', `exec 20< /etc/hostname; sh -c '${printTtyAndFds}' user; "$@"`, 'bash', ...inSandbox],
      {
        cols: 200,
      },
    );
    user.onData((data) => (output += data));
    await new Promise((done) => user.onExit(done));
  });
  const [, outside, files] = /^user (\d+) (.*)$/m.exec(output) ?? [];
  const [, inside, filesInside] = /^box (\d+) (.*)$/m.exec(output) ?? [];
  expect(files).toContain('/fd/20');
  expect(filesInside).toMatch(/fd\/2\b/);
  expect(filesInside).not.toContain('/fd/20');
  expect(Number(inside)).toBeGreaterThan(0);
  expect(inside).not.toBe(outside);
});

test('the first program started in a sandbox inherits none of the user’s environment', async () => {
  const { state, changes } = createMinimalSandbox(fakeSystemd);
  writeScript(join(changes, 'usr/bin/env'), 'cat /proc/$$/environ');
  vi.stubEnv('MARKER_TOKEN', 's3cret');
  const local = new ShellHost('local', async () => localChannel);

  await withRunningSandbox(state, async () => {
    const { wrap } = await openSandboxChannel(local, { ...getSandboxPaths('small'), state, pid: join(state, 'pid') });
    const [enter, ...args] = wrap(['env']);
    const { stdout } = await execa(enter, args);
    expect(stdout.match(/[^\0=]+(?==)/g)?.sort()).toEqual(['HOME', 'PATH', 'SHELL']);
  });
});

test('other users cannot access the files of root’s sandbox', async () => {
  const { state } = createMinimalSandbox('echo end');
  chmodSync(dirname(state), 0o755);
  const canOtherUserEnter = async (path: string) =>
    !(await execa('test', ['-x', path], { cwd: dirname(state), uid: 65_534, gid: 65_534, reject: false })).failed;

  await withRunningSandbox(state);

  expect(await canOtherUserEnter('.')).toBe(true);
  expect(await canOtherUserEnter('box')).toBe(false);
});

test.for([
  ['is still booting', '/run/libvirt', 'the sandbox is not running'],
  ['has booted but whose libvirt was stopped', '/run/libvirt/qemu', 'entered'],
] as const)('lab enters a sandbox only after it has booted: one that %s', async ([, directory, expected]) => {
  const { state } = createMinimalSandbox(`mkdir -p ${directory}; echo end; read -r line < /dev/ptmx`);
  const host = new ShellHost('local', async () => localChannel);
  const paths = { ...getSandboxPaths('small', getLocalMachine()), state, pid: join(state, 'pid') };

  await withRunningSandbox(state, async () => {
    const result = await openSandboxChannel(host, paths).then(() => 'entered', getErrorMessage);

    expect(result).toBe(expected);
  }).finally(() => host.close());
});
