import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path/posix';
import type { Argv, Host, HostReader } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { inUserNamespaceArgv } from '../namespaces.ts';
import type { SandboxPaths } from './paths.ts';
import { bootSandboxArgv, inNewCgroupArgv } from './start.ts';
import probeSandboxScript from './probe-sandbox.sh';
import { assertExited } from '../../../util/run-or-throw.ts';

const timeoutMs = 120_000;

/**
 * Wraps a command in a user namespace that maps only the user's own IDs, so it needs neither newuidmap(1) nor
 * subordinate IDs. The user's group maps to tty (5), which the sandbox uses when mounting devpts.
 */
const inSingleIdNamespace = (argv: Argv): Argv => ['unshare', '--user', '--map-user=0', '--map-group=5', ...argv];

/** Returns the path if it exists, or else its nearest existing ancestor. */
export async function findNearestExistingPath(host: HostReader, path: string): Promise<string> {
  return (await host.stat(path)) ? path : findNearestExistingPath(host, dirname(path));
}

/**
 * Starts an empty sandbox host in the same way and on the same disk as a real one, then removes it. This runs
 * before the lock is acquired, so it uses a unique directory and creates no others.
 * @param isPrepared - false if packages, IDs or a cgroup are still missing, in which case a non-root user's sandbox
 *   starts without them
 * @returns the first line of the error, or undefined on success
 */
export async function runSandboxPreflight(
  host: Host,
  paths: SandboxPaths,
  isPrepared: boolean,
): Promise<string | undefined> {
  const { state, machine } = paths;
  const directory = join(
    await findNearestExistingPath(host, dirname(state)),
    `lab-trial-${randomBytes(6).toString('hex')}`,
  );
  const start =
    isPrepared || machine.isRoot
      ? inNewCgroupArgv(
          directory,
          `${paths.unit}-trial`,
          bootSandboxArgv(directory, 'preflight', [], inUserNamespaceArgv, machine.isRoot),
        )
      : bootSandboxArgv(directory, 'preflight', [], inSingleIdNamespace);
  const outcome = await host.run(sh(probeSandboxScript, directory, ...start), { timeoutMs });
  // An empty sandbox host prints `ready` before exiting (boot.pl).
  if (/^ready$/m.test(outcome.stdout)) return undefined;
  if (outcome.ending === 'timed-out') return `the preflight check timed out after ${timeoutMs / 1000} s`;
  const { code, stdout, stderr } = assertExited(host.name, outcome);
  return `${stdout}${stderr}`.trim().split('\n')[0] || `the preflight check exited with code ${code} and no output`;
}
