import { getGuestByName } from '../../config/lab.ts';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { killProcessGroup, startProgram } from '../../hosts/programs.ts';
import { invalidInput } from '../../model/errors.ts';
import { withExistingLabContext } from '../../labs/existing-lab.ts';
import {
  buildShellArgv,
  awaitExitCode,
  runRemoteShell,
  warnIfGuestUnresponsive,
  addTtyOptions,
} from '../remote-shell.ts';
import { createLabCliCommand, type CommonCliOptions } from '../options.ts';
import { createTerminalSession } from '../session.ts';
import { createStdoutClosedSignal } from '../exit.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labSsh } from '../../model/hint.ts';

interface Options extends CommonCliOptions {
  readonly all?: boolean;
  readonly tty?: boolean;
}

const examples = `
Examples:
  lab ssh molly
  lab ssh molly -- corosync-quorumtool -s
  lab ssh --all -- 'journalctl -b | grep -i error'`;

export const command = addTtyOptions(createLabCliCommand(examples))
  .argument('[guest]')
  .argument('[command...]')
  .option('--all', 'run the command on all guests in parallel and return the highest exit code')
  .action(async (first: string | undefined, words: readonly string[], options: Options) => {
    if (options.all && options.tty) throw invalidInput('--tty', 'cannot be combined with --all');
    if (first === undefined)
      throw options.all
        ? invalidInput('--all', 'missing command; usage: lab ssh --all -- COMMAND')
        : invalidInput('lab ssh', 'specify a guest name or --all');
    const connect = async (context: LabContext) => {
      const guests = options.all ? context.lab.guests : [getGuestByName(context.lab, first)];
      const { hasRealGuests } = context.place.capabilities;
      if (!hasRealGuests && !options.all && words.length === 0)
        throw invalidInput(
          'lab ssh',
          `${first} is simulated and has no shell`,
          advise('to run a single command, use: ', labSsh(first, 'cat', '/etc/hosts')),
        );
      // A simulated guest has no terminal.
      const tty = options.tty ?? (hasRealGuests ? undefined : false);
      // With --all there is no guest argument, so `first` is the first word of the command.
      const exitCode = options.all
        ? runOnAllGuests(context, [first, ...words])
        : runRemoteShell(context.hosts, first, words, tty);
      // Probing the guests costs more than a short command, so do it only if ssh is slow or cannot log in (exit
      // code 255).
      const code = await Promise.race([exitCode, setTimeout(1000, undefined, { ref: false })]);
      if (code !== undefined && code !== 255) return code;
      const warnings = Promise.all(guests.map((guest) => warnIfGuestUnresponsive(context, guest)));
      if ((await exitCode) === 255) await warnings;
      return exitCode;
    };
    process.exitCode = await withExistingLabContext(createTerminalSession(options), connect);
  });

/**
 * Runs a command on all guests in parallel, prefixing each output line with the guest's name.
 * @returns the highest exit code (255 if ssh failed)
 */
async function runOnAllGuests({ lab, hosts }: LabContext, words: readonly string[]): Promise<number> {
  const closed = createStdoutClosedSignal();
  const runOnGuest = async ({ name }: { readonly name: string }) => {
    const child = startProgram(await hosts.argv(name, buildShellArgv(words), false), { stdin: 'ignore' });
    const relay = (from: Readable, to: NodeJS.WriteStream) =>
      createInterface({ input: from }).on('line', (line) => to.write(Buffer.from(`${name}: ${line}\n`)));
    relay(child.stdout, process.stdout);
    relay(child.stderr, process.stderr);
    closed.addEventListener('abort', () => killProcessGroup(child.pid));
    return awaitExitCode(child);
  };
  return Math.max(...(await Promise.all(lab.guests.map(runOnGuest))));
}
