import type { Readable } from 'node:stream';
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { scanGuestSshAddresses } from '../drivers/checks/addresses.ts';
import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../drivers/index.ts';
import { killProcessGroup, startProgram } from '../hosts/programs.ts';
import type { Guest } from '../config/lab.ts';
import type { Argv, HostName, HostPool } from '../model/host.ts';
import { addSignalHandler } from './exit.ts';
import { readProgressLine } from './progress-line.ts';
import { sh } from '../model/sh.ts';
import { printMessage } from './layout.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labCommand, labUp } from '../model/hint.ts';

/**
 * Builds the argv for the words after `--` in `lab ssh molly -- ls`. With no words, it starts a login shell. As
 * with ssh(1), a single word may be a whole command line. Multiple words also go through sh(1) so that builtins
 * work: `lab ssh molly -- ulimit -n`.
 */
export function buildShellArgv(words: readonly string[]): Argv {
  const [line = 'exec "$SHELL" -l', ...more] = words;
  return more.length === 0 ? ['sh', '-c', line] : ['sh', '-c', '"$@"', 'sh', ...words];
}

/** Adds -t and -T, which control pseudo-terminal allocation as in ssh(1). */
export const addTtyOptions = (command: Command): Command =>
  command
    .option('-t, --tty', 'allocate a pseudo-terminal (the default if stdin, stdout and stderr are all terminals)')
    .option('-T, --no-tty', 'do not allocate a pseudo-terminal');

/** No terminal is allocated if a command's output is redirected: it would alter line endings and merge stderr. */
const shouldAllocateTty = (words: readonly string[]): boolean =>
  isatty(0) && (words.length === 0 || (isatty(1) && isatty(2)));

/** Runs "$@". If the guest does not recognise $TERM, falls back to xterm, which most terminals emulate. */
const termFallbackScript = 'tput longname > /dev/null 2>&1 || export TERM=xterm-256color; exec "$@"';

/**
 * Opens a login shell or runs a command on a host or guest: `lab ssh molly -- 'ls | wc'`.
 * @returns the exit code
 */
export async function runRemoteShell(
  hosts: HostPool,
  host: HostName,
  words: readonly string[],
  tty = shouldAllocateTty(words),
) {
  const argv = await hosts.argv(
    host,
    tty ? sh(termFallbackScript, ...buildShellArgv(words)) : buildShellArgv(words),
    tty,
  );
  // The progress line would garble the program's output.
  readProgressLine.hide(true);
  if (tty) return runWithInheritedStdio(argv);
  // Relay stdio through pipes. If the program inherited the user's descriptors, root in a sandbox could reopen
  // those files in a different mode through /proc/self/fd.
  const child = startProgram(argv);
  process.stdin.pipe(child.stdin);
  copyOutput(child.stdout, process.stdout);
  copyOutput(child.stderr, process.stderr);
  // Stop reading stdin, or lab would keep running until EOF.
  return awaitExitCode(child).finally(() => process.stdin.destroy());
}

/** Relays a program's output and propagates a broken pipe, so that `lab ssh molly -- yes | head` terminates. */
function copyOutput(from: Readable, to: NodeJS.WriteStream): void {
  from.pipe(to, { end: false });
  to.once('error', () => from.destroy());
}

interface ExitStatus {
  readonly exitCode?: number;
  readonly signal?: string;
}

const toExitCode = ({ exitCode, signal }: ExitStatus) => exitCode ?? (signal === 'SIGINT' ? 130 : 1);

/** Waits for a program that has no terminal, forwarding SIGINT and SIGHUP to it, and returns its exit code. */
export function awaitExitCode(program: Promise<ExitStatus> & { readonly pid?: number }): Promise<number> {
  const stopForwarding = addSignalHandler(['SIGINT', 'SIGHUP'], (signal) => killProcessGroup(program.pid, signal));
  return program.then(toExitCode).finally(stopForwarding);
}

/**
 * Warns if a guest is off or unresponsive while ssh is connecting to it. ssh itself prints nothing until it times
 * out a minute later.
 */
export async function warnIfGuestUnresponsive({ hosts, lab }: LabContext, guest: Guest): Promise<void> {
  const host = hosts.host(guest.host);
  const findProblem = async () => {
    if (!isDomainAlive(await getDrivers(lab).hypervisor.readState(host, guest)))
      return advise('is powered off; to start it, run: ', labUp);
    if ((await scanGuestSshAddresses(host, lab, [guest])).has(guest.address)) return undefined;
    return advise('is not responding yet; to investigate, run: ', labCommand('console', guest.name));
  };
  // Ignore probe failures; ssh reports its own error.
  const message = await findProblem().catch(() => undefined);
  if (message !== undefined) printMessage(advise(`${guest.name} `, message));
}

/**
 * Runs a program on lab's own stdin, stdout and stderr. lab ignores Ctrl-C meanwhile, since the program receives it
 * too.
 * The program must not pass these descriptors into a sandbox. A `HostPool.argv` command with a terminal is safe
 * because it allocates a new one there.
 * @returns the exit code
 */
export function runWithInheritedStdio(argv: Argv): Promise<number> {
  // The progress line would garble the program's output.
  readProgressLine.hide(true);
  const stopIgnoring = addSignalHandler(['SIGINT'], () => {});
  return startProgram(argv, { stdio: 'inherit', detached: false, cleanup: false })
    .then(toExitCode)
    .finally(stopIgnoring);
}
