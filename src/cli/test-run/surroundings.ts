import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { driversFor } from '../../drivers/index.ts';
import { quote } from '../../hosts/quote.ts';
import { socketOf } from '../../hosts/ssh.ts';
import { addressOfMadeHost, type Lab, onHost } from '../../lab/lab.ts';
import type { Argv } from '../../model/host.ts';
import { intoBox, leaderOf } from '../../sandbox/box/start.ts';
import { labProgram } from '../called.ts';
import type { Context } from '../context.ts';
import { labFile } from '../lab-file.ts';
import { userName } from '../maker.ts';
import type { WhichLab } from '../options.ts';
import { writeSshConfig } from '../ssh-config.ts';

export interface Surroundings {
  /** The environment variables of a test. */
  readonly env: NodeJS.ProcessEnv;
  /** Wraps the command of a test, so that it reaches the guests. If the guests are in a box here, the test runs in the box's network. */
  wrap(argv: Argv): Argv;
  /** A file for the calls of `lab`, `ssh` and `scp`. They are written if the variable LAB_CALLS names the file. */
  readonly calls: string;
}

/** Writes a line into the file $LAB_CALLS: the time, and the name and arguments of the program. */
const noteCall = (name: string) =>
  `[ -z "$LAB_CALLS" ] || printf '%s ${name} %s\\n' "$(date +%s.%N)" "$*" >> "$LAB_CALLS"`;

/** The clients share no connection, because lab ends all processes of a request, and the shared connection would be one of them. */
const unshared = '${LAB_CLIENT:+-o ControlPath=none}';

/** Runs "$@" with the file $0 as /etc/hosts. Only this program and its children see that file. */
const withNames = 'mount --bind "$0" /etc/hosts && exec "$@"';

/**
 * Options of ssh(1) with which all calls of a test share one connection per guest, because a new one takes seconds on an emulated guest. Each test gets
 * connections of its own, because lab resets the guests between two tests. The connection to a fenced guest ends within 15 s.
 */
export async function sharedConnections(): Promise<readonly string[]> {
  // The machine may have no ssh. Tests can use `lab ssh` then.
  const { stderr } = await promisify(execFile)('ssh', ['-V']).catch(() => ({ stderr: '' }));
  // Before 8.5, the shared connection keeps stderr open, so `$(ssh molly ls 2>&1)` would wait until it ends.
  if (/^OpenSSH_([1-7]\.|8\.[0-4])/.test(stderr)) return [];
  const path = `ControlPath="${socketOf(randomBytes(4).toString('hex')).replaceAll('%', '%%')}-%C"`;
  const settings = [path, 'ControlMaster=auto', 'ControlPersist=10', 'ServerAliveInterval=5', 'ServerAliveCountMax=2'];
  return settings.flatMap((setting) => ['-o', setting]);
}

/**
 * The text of /etc/hosts for tests in the network of a box. The first line with a name counts. So this machine has the address at which guests reach the test.
 * @param own the user's /etc/hosts
 * @param machine the name of this machine
 */
export function hostsFile(lab: Lab, own: string, machine = hostname()): string {
  const guests = lab.guests.map(({ name, address }) => `${address} ${name}`);
  return ['127.0.0.1 localhost', ...guests, `${addressOfMadeHost(onHost(lab))} ${machine}`, own].join('\n');
}

/**
 * Prepares what tests need: `lab`, `ssh` and `scp` in PATH, variables with the names and addresses of the guests, and the network of the box.
 * @param sshOptions further options for `ssh` and `scp`
 */
export async function surroundingsOf(
  context: Context,
  own = process.env,
  sshOptions: readonly string[] = [],
): Promise<Surroundings> {
  const { lab, hosts, sandbox } = context;
  const { path: config } = await writeSshConfig(context);
  const isBoxHere = sandbox?.machine.login === undefined && driversFor(lab).hypervisor.sandbox === 'box';
  const leader = sandbox && isBoxHere && (await leaderOf(hosts.host('local'), sandbox));
  const path = process.env.PATH ?? '';
  // In the network of the box, ssh reaches the guests directly.
  const ssh = ['-F', config, ...(leader ? ['-o', 'ProxyCommand=none'] : []), ...sshOptions];
  const programs = { lab: labProgram, ssh: ['ssh', ...ssh], scp: ['scp', ...ssh] };
  const directory = join(dirname(config), 'test');
  await mkdir(directory, { recursive: true });
  // The scripts restore the PATH of the user. Otherwise the script `ssh` would find and call itself.
  for (const [name, [program = '', ...args]] of Object.entries(programs))
    await writeFile(
      join(directory, name),
      `#!/bin/sh\n${noteCall(name)}\nPATH=${quote([path])} exec ${quote([program])} ${name === 'lab' ? '' : unshared} ${quote(args)} "$@"\n`,
      { mode: 0o755 },
    );
  const hostsPath = join(directory, 'hosts');
  await writeFile(hostsPath, hostsFile(lab, existsSync('/etc/hosts') ? await readFile('/etc/hosts', 'utf8') : ''));
  const env = {
    ...own,
    PATH: `${directory}:${path}`,
    LAB_USER: userName(),
    LAB_GUESTS: lab.guests.map(({ name }) => name).join(' '),
    LAB_ADDRESSES: lab.guests.map(({ address }) => address).join(' '),
  };
  const calls = join(directory, 'calls');
  if (!leader) return { env, calls, wrap: (argv) => argv };
  const { machine } = sandbox;
  // Only root may enter the network directly. Other users must also enter the user namespace of the box.
  const target = machine.isRoot ? ['--target', String(leader)] : intoBox(machine, leader);
  const withHosts = ['unshare', '--mount', 'sh', '-c', withNames, hostsPath];
  return { env, calls, wrap: (argv) => ['nsenter', ...target, '--net', ...withHosts, ...argv] };
}

/** Sets LAB_FILE and similar variables, so that lab commands that this process or a test calls use the same lab, in any directory. */
export function inherited(options: WhichLab): WhichLab {
  const file = options.file ?? (existsSync(labFile) ? labFile : undefined);
  const which = { ...options, file: file === undefined ? undefined : resolve(file) };
  const variables = { LAB_FILE: which.file, LAB_HOST: which.host, LAB_HYPERVISOR: which.hypervisor };
  for (const [name, value] of Object.entries(variables)) if (value !== undefined) process.env[name] = value;
  return which;
}
