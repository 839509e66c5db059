import { basename, dirname } from 'node:path/posix';
import { quoteShellWord } from '../../model/quote.ts';
import type { SandboxMachine } from '../../config/lab.ts';
import { type HostReader, formatHostName } from '../../model/host.ts';
import { type SandboxPaths, getSandboxPaths } from './host/paths.ts';
import { isSandboxRootUid } from './namespaces.ts';
import { readProcFile } from './running-pid.ts';
import { getSudoRerunCommand } from '../../labs/session.ts';
import { advise, verbatim, type Hint, rootLabCommand } from '../../model/hint.ts';

/** A lab's first sandbox host, found through its process even if its directory is deleted or owned by root. */
export interface RunningSandbox {
  /** The name of the lab. */
  readonly name: string;
  readonly paths: SandboxPaths;
  /** The user who started the sandbox. Undefined for the current user. */
  readonly owner?: string;
}

/** Matches the directory argument of a sandbox host's process (host/start.ts). Also valid as a pgrep(1) pattern. */
const directoryPattern = '/lab/([A-Za-z0-9_-]+)/box/';

/** Matches the worker clusters of `lab test` and `lab check`, which do not count as separate labs. */
const workerPattern = /\/jobs\/(check-)?\d+\/lab$/;

/**
 * Lists the running sandboxes that belong to the current user or root. Root sees every user's sandboxes.
 * @param labName - restricts the search to labs with this name
 */
export async function readRunningSandboxes(
  host: HostReader,
  machine: SandboxMachine,
  labName?: string,
): Promise<readonly RunningSandbox[]> {
  const pattern = labName === undefined ? directoryPattern : `/lab/${labName}/box/`;
  const [pids, self] = await Promise.all([host.read(['pgrep', '-f', pattern]), host.read(['id', '-un'])]);
  const inspectProcess = async (pid: string): Promise<readonly RunningSandbox[]> => {
    const [cmdline, user] = await Promise.all([
      readProcFile(host, `${pid}/cmdline`),
      host.read(['stat', '-c', '%u %U', `/proc/${pid}`]),
    ]);
    const [, state, name] = new RegExp(`\0(/[^\0]*)${directoryPattern}\0`).exec(cmdline) ?? [];
    const [uid, userName] = user.stdout.trim().split(' ');
    if (state === undefined || name === undefined || userName === undefined) return [];
    const owner = isSandboxRootUid(Number(uid)) ? 'root' : userName;
    const paths = getSandboxPaths(name, { ...machine, state: `${state}/lab` });
    if (workerPattern.test(paths.machine.state) && paths.machine.state !== machine.state) return [];
    if (owner === self.stdout.trim()) return [{ name, paths }];
    return owner === 'root' || machine.isRoot ? [{ name, paths, owner }] : [];
  };
  const found = (await Promise.all(pids.stdout.split('\n').filter(Boolean).map(inspectProcess))).flat();
  // Deduplicate, because several processes per sandbox have the argument.
  return [...new Map(found.map((sandbox) => [sandbox.paths.state, sandbox])).values()];
}

/**
 * Explains how to access a sandbox that belongs to another user or has a different state directory.
 * @param sudoCommand - the command to suggest if the lab belongs to root
 */
export function formatSandboxAccessHint(
  { name, paths, owner }: RunningSandbox,
  sudoCommand = rootLabCommand('status', '--name', name),
): Hint {
  const { machine } = paths;
  const on = formatHostName(machine.name);
  if (owner === 'root' && !machine.login)
    return advise(`root has a lab named ${name} on ${on}; to use it, run: `, sudoCommand);
  if (owner !== undefined) return `${owner} has a lab named ${name} on ${on}; to use it, run lab as ${owner}`;
  const home = dirname(machine.state);
  if (machine.login) return `a lab named ${name} is running on ${on} with a different state directory (${home})`;
  return advise(
    `a lab named ${name} is running with a different state directory; to use that lab, run: `,
    verbatim(`export XDG_STATE_HOME=${quoteShellWord(home)}`),
  );
}

/**
 * Looks for another user's running lab with the same name, which may be the one intended. This typically happens
 * after `sudo lab up`.
 * @returns a hint on how to access that lab
 */
export async function findOtherUserSandboxHint(
  host: HostReader,
  { state, machine }: SandboxPaths,
): Promise<Hint | undefined> {
  const sandboxes = await readRunningSandboxes(host, machine, basename(dirname(state)));
  const other = sandboxes.find(({ name, owner }) => owner !== undefined && state.endsWith(`/${name}/box`));
  return other && formatSandboxAccessHint(other, getSudoRerunCommand());
}
