import { existsSync } from 'node:fs';
import type { HostChannel } from '../../../hosts/channel.ts';
import { wrapArgvWithWorkLock } from '../../../hosts/work-lock.ts';
import { quoteArgv, quoteShellWord } from '../../../model/quote.ts';
import type { ShellHost } from '../../../hosts/shell-host.ts';
import { NotReadyError } from '../../../model/errors.ts';
import type { Argv } from '../../../model/host.ts';
import { findOtherUserSandboxHint } from '../running-sandboxes.ts';
import type { SandboxPaths } from './paths.ts';
import { sanitizedEnvArgv } from '../../../hosts/namespaces/index.ts';
import { sandboxNamespaceFlags, getSandboxNsenterArgs, readSandboxInitPid } from './start.ts';
import { advise, labCommand, labUp } from '../../../model/hint.ts';

/**
 * Wraps a command in a new pseudo-terminal with script(1). Given the user's terminal, root in the sandbox could
 * inject commands into the user's shell (TIOCSTI) and read later keystrokes.
 */
const inNewTerminal = (argv: Argv): Argv => ['env', 'SHELL=/bin/sh', 'script', '-qefc', quoteArgv(argv), '/dev/null'];

/**
 * Returns whether a sandbox host has booted, meaning that systemd has created the libvirt socket. libvirt's `qemu`
 * directory is accepted too, because stopping libvirt removes the socket.
 */
async function hasBooted(host: ShellHost, initPid: number): Promise<boolean> {
  const libvirt = `/proc/${initPid}/root/run/libvirt`;
  return ((await host.stat(`${libvirt}/libvirt-sock`)) ?? (await host.stat(`${libvirt}/qemu`))) !== undefined;
}

/**
 * Opens a channel that runs commands on a sandbox host by joining its systemd's namespaces (nsenter(1)).
 * @param host - the machine that runs the sandbox
 * @throws NotReadyError if the sandbox host is off or still booting, as it may be if a previous run was killed just
 *   after starting it
 */
export async function openSandboxChannel(host: ShellHost, paths: SandboxPaths): Promise<HostChannel> {
  const initPid = await readSandboxInitPid(host, paths);
  if (!(initPid && (await hasBooted(host, initPid)))) {
    const hint =
      (initPid ? undefined : await findOtherUserSandboxHint(host, paths)) ??
      advise('to start it, run: ', paths.machine.login ? labCommand('up', '--host', paths.machine.login.at) : labUp);
    throw new NotReadyError('sandbox.run', 'the sandbox is not running', hint);
  }
  // `lab test` runs a non-root user's tests in the sandbox's user namespace, so this process may already be in it.
  // A process cannot re-enter its own user namespace, so omit `--user` in that case.
  const namespaces = [`/proc/${initPid}/ns/user`, '/proc/self/ns/user'];
  const [sandboxNamespace, currentNamespace] = (
    await host.read(['stat', '-L', '-c', '%i', ...namespaces])
  ).stdout.split('\n');
  const targetArgs =
    sandboxNamespace === currentNamespace
      ? ['--target', String(initPid)]
      : getSandboxNsenterArgs(paths.machine, initPid);
  const environment = ['PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'HOME=/root', 'SHELL=/bin/bash'];
  const machine = await host.channel();
  return {
    wrap(argv, tty, lock) {
      const variables = tty ? [...environment, `TERM=${process.env.TERM ?? 'dumb'}`] : environment;
      const enter = sanitizedEnvArgv(variables, ['nsenter', ...targetArgs, ...sandboxNamespaceFlags, '--', ...argv]);
      const locked = wrapArgvWithWorkLock(lock, enter);
      return machine.wrap(tty ? inNewTerminal(locked) : locked, tty);
    },
    sharesShells: paths.machine.login === undefined,
    // For a remote sandbox, only the connection is checked here. The next read detects whether it has exited.
    isLost: () => machine.isLost() || (paths.machine.login === undefined && !existsSync(`/proc/${initPid}`)),
    close: async () => {},
  };
}

/**
 * Builds a ProxyCommand (ssh_config(5)) that runs on the sandbox's machine and connects ssh to a guest. It looks up
 * systemd's PID on every connection, because the PID changes whenever the sandbox restarts.
 *
 * The command can safely keep the user's environment and open files. It only joins the sandbox's network, so it
 * runs none of the sandbox's programs and is invisible from inside.
 */
export function buildSandboxSshProxy({ pid, machine }: SandboxPaths): string {
  // ssh expands %h and %p in a ProxyCommand, so % must be escaped as %%.
  const initPid = `$(pgrep -x -P "$(cat ${quoteShellWord(pid.replaceAll('%', '%%'))})" systemd)`;
  // Without `<&0`, bash would give the background cat an empty stdin.
  // When one direction closes, close the other. Silence kill(1), which complains about the cat that has already
  // exited.
  const connect = 'exec 3<>/dev/tcp/%h/%p || exit; cat <&0 >&3 & cat <&3 & wait -n; kill $(jobs -p) 2>&-';
  // Stop bash from warning about a missing locale and from reading ~/.bashrc in an SSH session.
  const bash = `env LC_ALL=C bash --norc -c ${quoteShellWord(connect)}`;
  return `nsenter ${getSandboxNsenterArgs(machine, initPid).join(' ')} --net ${bash}`;
}
