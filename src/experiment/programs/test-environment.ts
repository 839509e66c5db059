import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { writeSshConfig } from '../../api/ssh-config.ts';
import { getHostAddressOrDefault, type Lab, scopeLabToHost } from '../../config/lab.ts';
import { renderHostsLine } from '../../config/nodes.ts';
import { listLockTokens, lockTokenVariable } from '../../labs/lab-lock.ts';
import type { ResolvedSession } from '../../labs/session.ts';
import { startProgram } from '../../hosts/programs.ts';
import { quoteArgv, renderShellVariables } from '../../model/quote.ts';
import { controlSocketPath } from '../../hosts/ssh.ts';
import { getUsername } from '../../labs/creator-file.ts';
import { sshDirectoryPath } from '../../labs/registry.ts';
import type { Argv } from '../../model/host.ts';
import logCallScript from './log-call.sh';
import runClientScript from './run-client.sh';
import type { LabContext } from '../../labs/context.ts';
import type { NetworkAccess } from '../../labs/place.ts';

export interface TestEnvironment extends NetworkAccess {
  /** The test's environment variables. */
  readonly env: NodeJS.ProcessEnv;
}

/** Returns the directory that holds the `lab`, `ssh` and `scp` wrappers and the tests' hosts file. */
const getTestDirectory = ({ journal }: LabContext) => join(sshDirectoryPath(journal.path), 'test');

/** Returns the log file for `lab`, `ssh` and `scp` calls. They are only logged if LAB_CALLS points to it. */
export const getCallLogPath = (context: LabContext): string => join(getTestDirectory(context), 'calls');

/**
 * Returns ssh(1) options that make a test share one connection per guest, since connecting to an emulated guest
 * takes seconds. Each test has its own connections because the guests are reset between tests. A connection to a
 * fenced guest times out within 15 s.
 */
export async function buildSshMultiplexingArgs(): Promise<readonly string[]> {
  // ssh may not be installed, in which case tests can still use `lab ssh`.
  const { stderr } = await startProgram(['ssh', '-V'], { buffer: true });
  // Before OpenSSH 8.5, the control master holds stderr open, so `$(ssh molly ls 2>&1)` would block until it exits.
  if (/^OpenSSH_([1-7]\.|8\.[0-4])/.test(stderr)) return [];
  const path = `ControlPath="${controlSocketPath(`${randomBytes(4).toString('hex')}-%C`)}"`;
  const settings = [path, 'ControlMaster=auto', 'ControlPersist=10', 'ServerAliveInterval=5', 'ServerAliveCountMax=2'];
  return settings.flatMap((setting) => ['-o', setting]);
}

/**
 * Renders /etc/hosts for tests in a sandbox's network namespace. The first match wins, so the local hostname
 * resolves to the address at which guests can reach the test.
 * @param userHosts - the contents of the user's /etc/hosts
 * @param machine - the local hostname
 */
export function renderTestHostsFile(lab: Lab, userHosts: string, machine = hostname()): string {
  const guests = lab.guests.map(renderHostsLine);
  return [
    '127.0.0.1 localhost',
    ...guests,
    `${getHostAddressOrDefault(scopeLabToHost(lab))} ${machine}`,
    userHosts,
  ].join('\n');
}

/**
 * Sets up a test's environment: `lab`, `ssh` and `scp` wrappers on PATH, variables with the guests' names and
 * addresses, and access to the lab's network. The caller must close any tunnel.
 * @param sshOptions - extra options for `ssh` and `scp`
 */
export async function prepareTestEnvironment(
  context: LabContext,
  sshOptions: readonly string[] = [],
): Promise<TestEnvironment> {
  const { session, lab } = context;
  const { path: config } = await writeSshConfig(context);
  const directory = getTestDirectory(context);
  await mkdir(directory, { recursive: true });
  const hostsPath = join(directory, 'hosts');
  await writeFile(
    hostsPath,
    renderTestHostsFile(lab, existsSync('/etc/hosts') ? await readFile('/etc/hosts', 'utf8') : ''),
  );
  const network = await context.place.capabilities.joinNetwork?.(context, hostsPath);
  // Inside the sandbox network, ssh can reach the guests directly.
  const ssh = ['-F', config, ...(network ? ['-o', 'ProxyCommand=none'] : []), ...sshOptions];
  const baseEnv = session.env ?? process.env;
  // On Debian, a regular user's PATH omits the directories that contain tools such as ip(8).
  const path = `${baseEnv.PATH ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;
  const programs = { ...(session.program && { lab: session.program }), ssh: ['ssh', ...ssh], scp: ['scp', ...ssh] };
  for (const [name, argv] of Object.entries(programs)) {
    await writeFile(join(directory, `${name}.values`), renderShellVariables({ path, program: quoteArgv(argv) }));
    await writeFile(join(directory, name), logCallScript, { mode: 0o755 });
  }
  const env = {
    ...omitProxyVariables(baseEnv),
    ...getLabVariables(session),
    PATH: `${directory}:${path}`,
    // Progress lines in a test's output would look like the reason for a later failure.
    LAB_NO_PROGRESS: '1',
    [lockTokenVariable]: listLockTokens(session).join(' '),
    LAB_USER: getUsername(),
    LAB_GUESTS: lab.guests.map(({ name }) => name).join(' '),
    LAB_ADDRESSES: lab.guests.map(({ address }) => address).join(' '),
  };
  return { env, wrap: (argv) => argv, ...network };
}

/** Removes the proxy variables: a proxy cannot reach the guests, and the sandbox network cannot reach a proxy. */
export const omitProxyVariables = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !/^(https?|ftp|all|grpc)_proxy$/i.test(name)));

/** Returns the variables that point a test's `lab` commands at the same lab from any directory. */
function getLabVariables(session: ResolvedSession) {
  const { file, name, host, isCopy } = session.chosen;
  const lab = isCopy ? { LAB_NAME: session.name } : { LAB_FILE: file && resolve(file), LAB_NAME: name };
  const variables = { ...lab, LAB_HOST: host, LAB_HYPERVISOR: session.hypervisor };
  return Object.fromEntries(Object.entries(variables).filter(([, value]) => value !== undefined));
}

/**
 * Writes a script that runs its arguments in the environment of a client, for as long as the lab stays up.
 * @returns the script's path
 */
export async function writeClientLauncher(context: LabContext): Promise<string> {
  const { env, wrap, tunnel } = await prepareTestEnvironment(context);
  tunnel?.close();
  const directory = getTestDirectory(context);
  // The user's own variables may hold secrets, so the script inherits them instead. It outlives the lock.
  const variables = Object.entries(env).filter(
    ([name, value]) => value !== process.env[name] && name !== lockTokenVariable,
  );
  const unset = Object.keys(process.env).flatMap((name) => (name in env ? [] : ['-u', name]));
  const inEnv: Argv = ['env', ...unset, ...variables.map(([name, value = '']) => `${name}=${value}`)];
  // lab's own tunnel does not outlive this command.
  const argv = tunnel ? await tunnel.wrapStandalone(inEnv) : wrap(inEnv);
  const path = resolve(directory, '../run-client');
  await writeFile(`${path}.values`, renderShellVariables({ wrapper: quoteArgv(argv) }));
  await writeFile(path, runClientScript, { mode: 0o755 });
  return path;
}
