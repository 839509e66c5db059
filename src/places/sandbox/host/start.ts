import { join } from 'node:path';
import { readSystemdBootState } from '../../../facts/machine.ts';
import { type Change, command, wait } from '../../../model/change.ts';
import { readIfReachable } from '../../../model/errors.ts';
import type { Argv, HostReader } from '../../../model/host.ts';
import { toInlineScript, sh } from '../../../model/sh.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { namespaceBootScript, gatherMountsScript } from '../../../hosts/namespaces/index.ts';
import type { SandboxMachine } from '../../../config/lab.ts';
import { inUserNamespaceArgv, withSandboxOwnershipArgv } from '../namespaces.ts';
import { readProcFile, readRunningPid } from '../running-pid.ts';
import copyFile from './copy-file.sh';
import startSandboxScript from './start-sandbox.sh';
import runInCgroupScript from './run-in-cgroup.sh';
import keepSessionOpenScript from './keep-session-open.sh';
import type { SandboxHost, SandboxPaths } from './paths.ts';
import monitorSandboxScript from './monitor-sandbox.sh';

/** The namespaces that unshare(1) creates for a sandbox host and that nsenter(1) joins. */
export const sandboxNamespaceFlags = ['--mount', '--uts', '--ipc', '--net', '--pid'];

interface StartOptions {
  /** The image directory inside the sandbox host. */
  readonly images: string;
  /**
   * The source paths from `image.install.copy`. Those on the machine are copied to the same path in the sandbox.
   */
  readonly copied: readonly string[];
  /** The lab's other sandbox hosts. */
  readonly others: readonly SandboxPaths[];
}

/**
 * Returns the command that runs a sandbox host in the current directory until its systemd exits.
 * @param host - the hostname
 * @param binds - FROM and TO pairs for gather-mounts.pl
 * @param inNamespace - wraps a command to run in the sandbox's user namespace
 * @param isRoot - whether root is starting the sandbox. If so, gather-mounts.pl runs outside the user namespace
 *   because it needs root's privileges.
 */
export function bootSandboxArgv(
  directory: string,
  host: string,
  binds: readonly string[],
  inNamespace: (argv: Argv) => Argv,
  isRoot = false,
): Argv {
  // This argument identifies the process: `readRunningPid` and kill_sandbox look for the directory with a trailing
  // slash.
  const state = `${directory}/`;
  const withMounts = (next: Argv): Argv => [
    'perl',
    '-e',
    toInlineScript(gatherMountsScript),
    state,
    ...binds,
    '--',
    ...next,
  ];
  const newNamespaces = ['unshare', ...sandboxNamespaceFlags, '--cgroup', '--fork', '--kill-child'] as const;
  const bootArgv = ['perl', '-e', toInlineScript(namespaceBootScript), state, host, ...binds] as const;
  return isRoot
    ? ['unshare', '--mount', ...withSandboxOwnershipArgv(withMounts(inNamespace([...newNamespaces, ...bootArgv])))]
    : inNamespace([...newNamespaces, ...withMounts(bootArgv)]);
}

/**
 * Wraps a command to run in a sandbox host's directory and in a dedicated cgroup. Its output goes to console.log.
 * @param unit - the prefix for the systemd unit name
 */
export const inNewCgroupArgv = (directory: string, unit: string, argv: Argv): Argv =>
  sh(runInCgroupScript, `${directory}/`, unit, ...argv);

/** Wraps a command so that a script runs as its child, with the command's PID as its argument. */
const withChildScript = (script: string, argv: Argv): Argv => [
  'sh',
  '-c',
  'sh -c "$0" sh $$ & exec "$@"',
  toInlineScript(script),
  ...argv,
];

/**
 * Returns the command that starts a sandbox host in the background. See `inNewCgroupArgv` and `bootSandboxArgv` for
 * the parameters.
 */
export function startSandboxDetachedArgv(unit: string, ...bootArgs: Parameters<typeof bootSandboxArgv>): Argv {
  const [directory] = bootArgs;
  const inUnit = inNewCgroupArgv(directory, unit, withChildScript(monitorSandboxScript, bootSandboxArgv(...bootArgs)));
  return sh(startSandboxScript, `${directory}/`, ...withChildScript(keepSessionOpenScript, inUnit));
}

/**
 * Returns the nsenter(1) arguments for joining a sandbox's user namespace. Non-root users keep their groups,
 * because the kvm group grants access to /dev/kvm.
 */
export const getSandboxNsenterArgs = ({ isRoot }: SandboxMachine, initPid: number | string) => [
  '--target',
  String(initPid),
  '--user',
  ...(isRoot ? [] : ['--preserve-credentials']),
];

/** Starts a sandbox host and waits for it to boot. */
export function ensureSandboxHostStarted(
  title: string,
  sandboxHost: SandboxHost,
  { images, copied, others }: StartOptions,
): Task {
  return {
    title,
    provides: sandboxHost.name,
    waitPolicy: {
      timeoutMs: 60_000,
      mustKeepRunning: true,
      hint: `see the console log: ${sandboxHost.consoleLog}`,
      diagnose: async ({ host: local }) =>
        (await local.read(['tail', '-n', '15', sandboxHost.consoleLog])).stdout.trimEnd().split('\n'),
    },
    async plan(readers): Promise<readonly Change[]> {
      const { host: local } = readers;
      if ((await readRunningPid(local, sandboxHost)) === undefined) {
        const [copies, initPids] = await Promise.all([
          Promise.all(copied.map((path) => planFileCopy(sandboxHost, local, path))),
          Promise.all(others.map((other) => readSandboxInitPid(local, other))),
        ]);
        // A lab's sandbox hosts must share a user namespace, or they could not be connected with veth pairs.
        const siblingPid = initPids.find((initPid) => initPid !== undefined);
        const inNamespace = (argv: Argv): Argv =>
          siblingPid === undefined
            ? inUserNamespaceArgv(argv)
            : ['nsenter', ...getSandboxNsenterArgs(sandboxHost.machine, siblingPid), ...argv];
        // Pairs for gather-mounts.pl: a path on the machine, then its path in the sandbox.
        const shared = others.length > 0 ? [sandboxHost.ssh, '/root/.ssh', sandboxHost.names, '/etc/hosts'] : [];
        const binds = [sandboxHost.images, images, ...shared, ...copies.flatMap(({ binds }) => binds)];
        const why = 'start the sandbox (systemd in separate namespaces)';
        return [
          ...copies.flatMap(({ changes }) => changes),
          command(
            startSandboxDetachedArgv(
              sandboxHost.unit,
              sandboxHost.state,
              sandboxHost.name,
              binds,
              inNamespace,
              sandboxHost.machine.isRoot,
            ),
            {
              why,
              starts: 'the sandbox',
            },
          ),
        ];
      }
      if (await hasHostBooted(readers, sandboxHost.name)) return [];
      return [wait('the sandbox has not started', 'wait for the sandbox to boot')];
    },
  };
}

/**
 * Plans copying a file from the machine for use in the sandbox. The full path is preserved under `copied` to avoid
 * name collisions. The copy is refreshed if its size or modification time differs.
 * @returns the changes and the bind pair for gather-mounts.pl, both empty if the file does not exist
 */
async function planFileCopy(sandboxHost: SandboxHost, local: HostReader, path: string) {
  const copy = join(sandboxHost.state, 'copied', path);
  const [source, existing] = await Promise.all([local.stat(path), local.stat(copy)]);
  if (!source) return { changes: [], binds: [] };
  const isCurrent = existing?.size === source.size && existing.modified === source.modified;
  return { changes: isCurrent ? [] : [command(sh(copyFile, path, copy))], binds: [copy, path] };
}

/** Returns whether a host has booted, or false if it is unreachable. */
export const hasHostBooted = async (readers: HostReaders, host: string): Promise<boolean> =>
  (await readIfReachable(() => readSystemdBootState(readers.on(host))))?.done === true;

/** Reads the PID of a sandbox host's systemd as seen from the machine. Returns undefined if it is not running. */
export async function readSandboxInitPid(local: HostReader, paths: SandboxPaths): Promise<number | undefined> {
  const pid = await readRunningPid(local, paths);
  if (pid === undefined) return undefined;
  const children = (await readProcFile(local, `${pid}/task/${pid}/children`)).split(' ').filter(Boolean);
  const names = await Promise.all(children.map((child) => readProcFile(local, `${child}/comm`)));
  const initPid = children.find((_, n) => names[n] === 'systemd\n');
  return initPid === undefined ? undefined : Number(initPid);
}
