import { setMaxListeners } from 'node:events';
import { createRequire } from 'node:module';
import type { Writable } from 'node:stream';
import { startProgram } from '../hosts/programs.ts';
import { quoteArgv } from '../model/quote.ts';
import { getGuestByName } from '../config/lab.ts';
import { invalidInput, LabError } from '../model/errors.ts';
import type { Argv } from '../model/host.ts';
import { withLabContext } from '../labs/open.ts';
import type { Session } from '../labs/session.ts';
import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../drivers/index.ts';
import type { Hint } from '../model/hint.ts';
import type * as Zx from 'zx/core';

/**
 * A zx `$` (https://google.github.io/zx/process-promise) that runs bash commands on a guest as root.
 * As in zx, a non-zero exit code rejects with a `ProcessOutput`. The exit code is 255 if the guest is powered off
 * or unreachable.
 *
 * Differences from a local `$`:
 * - It is quiet, and stdio is always piped.
 * - `env` and `sync` are not supported. To set a variable, prefix the command with `NAME=value`.
 * - `timeout`, `kill` and the lab's abort signal close the connection, but the command may keep running.
 * - A command passed to `.pipe` runs locally unless it also comes from a guest's `$`.
 */
export interface GuestShell {
  (pieces: TemplateStringsArray, ...args: readonly unknown[]): Zx.ProcessPromise;
  (options: Partial<Zx.Options>): GuestShell;
}

/** Called with a description of each API call as it starts. Returns a callback to invoke when the call finishes. */
export type CallListener = (text: string) => () => void;

/** Loads zx lazily, because the CLI never needs it. */
const loadZx = () => createRequire(import.meta.url)('zx/core') as typeof Zx;

/**
 * zx expects a process synchronously, before the host connection is ready. This script stands in for the real
 * command, which it reads from file descriptor 3.
 */
const waitForCommandScript = 'eval "exec $(cat <&3) 3<&-"';

/** zx's usual bash options, plus --norc, because bash reads ~/.bashrc when started by sshd (see bash(1)). */
const bashArgv = ['bash', '--norc', '-euo', 'pipefail', '-c'] as const;

/** The options that zx passes to `spawn`. */
interface SpawnOptions {
  readonly cwd?: string;
  readonly env?: object;
  readonly stdio?: string | readonly unknown[];
}

/** Creates the `$` for the named guest. */
export function createGuestShell(session: Session, guest: string, onCall?: CallListener): GuestShell {
  const zx = loadZx();
  const unsupportedOption = (option: string, hint: Hint) =>
    invalidInput(`guest('${guest}').$`, `the "${option}" option is not supported`, hint);

  function spawnInGuest(line: string, _args: unknown, { cwd, env = {}, stdio }: SpawnOptions) {
    if (Object.keys(env).length > 0) throw unsupportedOption('env', 'prefix the command with NAME=value instead');
    // Given a descriptor for a user's file, root in the sandbox could reopen it in another mode via /proc/self/fd.
    const streams = typeof stdio === 'object' ? stdio : [stdio, stdio, stdio];
    if (streams.some((stream) => stream !== 'pipe' && stream !== 'ignore'))
      throw unsupportedOption('stdio', 'use .pipe() instead');
    const pipes = [...streams, 'pipe'] as ['pipe', 'pipe', 'pipe', 'pipe'];
    const child = startProgram(['sh', '-c', waitForCommandScript], { stdio: pipes });
    const onEnd = onCall?.(`ssh ${guest} ${line}`);
    if (onEnd) child.nodeChildProcess.once('exit', onEnd);
    void connect(session, guest, [...bashArgv, cwd === '.' ? line : `cd ${zx.quote(String(cwd))}; ${line}`], child);
    return child.nodeChildProcess;
  }

  // Every running command listens to this signal, and Node warns about more than ten listeners by default.
  const signal = session.signal && AbortSignal.any([session.signal]);
  if (signal) setMaxListeners(0, signal);

  return zx.$({
    signal,
    shell: 'bash',
    prefix: '',
    postfix: '',
    quote: zx.quote,
    cwd: '.',
    env: {},
    preferLocal: false,
    quiet: true,
    // Makes zx signal the whole process group.
    detached: true,
    spawn: spawnInGuest as unknown as Zx.Options['spawn'],
    spawnSync: () => {
      throw unsupportedOption('sync', 'run the command asynchronously with "await" instead');
    },
  });
}

/** Sends the command to the waiting shell and keeps the connection open until it exits. Never rejects. */
async function connect(
  session: Session,
  guest: string,
  argv: Argv,
  child: Promise<unknown> & { readonly stdio: readonly unknown[] },
): Promise<void> {
  const commands = child.stdio[3] as Writable;
  try {
    await withLabContext(session, async ({ lab, hosts, unreachableHosts }) => {
      const target = getGuestByName(lab, guest);
      // Fail fast, since ssh would keep trying for a minute.
      const isOff =
        !unreachableHosts.has(target.host) &&
        !isDomainAlive(await getDrivers(lab).hypervisor.readState(hosts.host(target.host), target));
      if (isOff) throw new LabError(`${guest} is powered off`);
      commands.end(quoteArgv(await hosts.argv(guest, argv, false)));
      await child;
    });
  } catch (error) {
    const fail = ['sh', '-c', 'printf "lab: %s\\n" "$0" >&2; exit 255', (error as Error).message];
    if (!commands.writableEnded) commands.end(quoteArgv(fail));
  }
}
