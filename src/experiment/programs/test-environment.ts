import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { writeSshConfig } from '../../api/ssh-config.ts';
import { getHostAddressOrDefault, type Lab, scopeLabToHost } from '../../config/lab.ts';
import { renderHostsLine } from '../../config/nodes.ts';
import { listLockTokens, lockTokenVariable } from '../../labs/lab-lock.ts';
import type { ResolvedSession } from '../../labs/session.ts';
import { quoteArgv, renderShellVariables } from '../../model/quote.ts';
import { getUsername } from '../../labs/creator-file.ts';
import { sshDirectoryPath } from '../../labs/registry.ts';
import type { Argv } from '../../model/host.ts';
import { renderClientMultiplexing } from './shared-logins.ts';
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
  const { path: config, text: configText } = await writeSshConfig(context);
  const directory = getTestDirectory(context);
  await mkdir(directory, { recursive: true });
  const hostsPath = join(directory, 'hosts');
  await writeFile(
    hostsPath,
    renderTestHostsFile(lab, existsSync('/etc/hosts') ? await readFile('/etc/hosts', 'utf8') : ''),
  );
  const network = await context.place.capabilities.joinNetwork?.(context, hostsPath);
  // Inside the sandbox network, ssh can reach the guests directly.
  const direct = network ? ['-o', 'ProxyCommand=none'] : [];
  // A ProxyCommand is killed with the request that started it, so only direct connections can be shared.
  const clientConfig = join(directory, 'client-config');
  await writeFile(clientConfig, (network ? await renderClientMultiplexing(lab) : '') + configText, { mode: 0o600 });
  const baseEnv = session.env ?? process.env;
  // On Debian, a regular user's PATH omits the directories that contain tools such as ip(8).
  const path = `${baseEnv.PATH ?? '/usr/bin:/bin'}:/usr/sbin:/sbin`;
  const toSshCommands = (name: string) => ({
    program: quoteArgv([name, '-F', config, ...direct, ...sshOptions]),
    client_program: quoteArgv([name, '-F', clientConfig, ...direct]),
  });
  const labCommands = session.program && { lab: { program: quoteArgv(session.program) } };
  const wrappers = { ...labCommands, ssh: toSshCommands('ssh'), scp: toSshCommands('scp') };
  for (const [name, commands] of Object.entries(wrappers)) {
    await writeFile(join(directory, `${name}.values`), renderShellVariables({ path, ...commands }));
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
