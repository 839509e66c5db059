import { type ChildProcess, spawn, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { isatty } from 'node:tty';
import { answeringGuests } from '../checks/addresses.ts';
import { killGroup } from '../hosts/shell.ts';
import type { Guest } from '../lab/lab.ts';
import type { Argv, HostName, Hosts } from '../model/host.ts';
import { typed } from './called.ts';
import type { Context } from './context.ts';
import { onSignals } from './exit.ts';

/**
 * The command for the words after `--` in `lab ssh molly -- ls`. As with ssh(1), a single word can be a whole command line. Without words, the
 * command is a login shell. sh(1) also runs several words, so that its builtins work: `lab ssh molly -- ulimit -n`.
 */
export function commandOf(words: readonly string[]): Argv {
  const [line = 'exec "$SHELL" -l', ...more] = words;
  return more.length === 0 ? ['sh', '-c', line] : ['sh', '-c', '"$@"', 'sh', ...words];
}

/** Opens a login shell on a host, or runs a command there: `lab ssh molly -- 'ls | wc'`. @returns the exit code */
export async function shellOn(hosts: Hosts, host: HostName, words: readonly string[]): Promise<number> {
  const tty = words.length === 0 && process.stdin.isTTY === true;
  const argv = await hosts.argv(host, commandOf(words), tty);
  if (tty) return handOver(argv);
  // The program inherits lab's pipes and files, but not the terminal (see startApart). lab must not read such a pipe, because Node would set
  // it non-blocking, and some programs then fail: sshd, if ssh(1) runs `lab sandbox ssh -- /usr/sbin/sshd -i` as its ProxyCommand.
  const child = startApart(
    argv,
    [0, 1, 2].map((descriptor) => (isatty(descriptor) ? 'pipe' : 'inherit')),
  );
  child.stdin?.on('error', () => {}); // The program has closed its stdin.
  if (child.stdin) process.stdin.pipe(child.stdin);
  child.stdout?.pipe(process.stdout, { end: false });
  child.stderr?.pipe(process.stderr, { end: false });
  // Stop reading stdin. Otherwise lab would keep running until the user ends the input.
  return ended(child).finally(() => child.stdin && process.stdin.destroy());
}

/**
 * Starts a program without access to the user's terminal. A program in a box runs on this machine. With the terminal, root in the box could type
 * commands for the user's shell (TIOCSTI). Passes on Ctrl-C, and SIGHUP when the terminal is closed.
 */
export function startApart([program, ...args]: Argv, stdio: StdioOptions): ChildProcess {
  const child = spawn(program, args, { stdio, detached: true });
  const stopPassingOn = onSignals(['SIGINT', 'SIGHUP'], (signal) => killGroup(child.pid, signal));
  return child.once('close', stopPassingOn);
}

/**
 * Tells the user if a guest does not answer, while ssh tries to connect to it. Otherwise the terminal would stay empty for a minute,
 * because ssh prints nothing until its timeout.
 */
export async function tellIfSilent({ hosts, lab }: Context, guest: Guest): Promise<void> {
  const answering = await answeringGuests(hosts.host(guest.host), lab, [guest]).catch(() => undefined);
  if (answering === undefined || answering.has(guest.address)) return;
  process.stderr.write(`lab: ${guest.name} does not answer yet; to see why: ${typed(`lab console ${guest.name}`)}\n`);
}

/** Runs a program that uses lab's stdin, stdout and stderr. lab ignores Ctrl-C meanwhile, because the program gets it too. @returns the exit code */
export function handOver([program, ...args]: Argv): Promise<number> {
  const stopIgnoring = onSignals(['SIGINT'], () => {});
  return ended(spawn(program, args, { stdio: 'inherit' })).finally(stopIgnoring);
}

/** Waits until a program has ended and its output is complete. @returns the exit code */
export async function ended(child: ChildProcess): Promise<number> {
  const [code, signal] = await once(child, 'close');
  return code ?? (signal === 'SIGINT' ? 130 : 1);
}
