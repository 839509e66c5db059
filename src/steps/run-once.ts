import type { Guest } from '../config/lab.ts';
import { readSystemdBootState } from '../facts/machine.ts';
import { type Change, command, type CommandChange } from '../model/change.ts';
import { LabError, RefusedError, truncateCommand } from '../model/errors.ts';
import type { Host } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { HostReaders } from '../model/step.ts';
import { pollIgnoringFailures } from '../util/poll.ts';
import { assertNoLeftoverCommand, assertNoLeftoverSshCommand } from './leftover-commands.ts';
import runOnceScript from './run-once.sh';
import { userCommandTimeoutMs, userScriptArgv } from './user-script.ts';

/*
 * Runs the commands of `setup.run` and `cluster.bootstrap`, which must not run again once they have succeeded. The
 * guest appends to a record as part of running each one:
 *
 *   started ID    Its outcome is unknown until one of the next two lines follows.
 *   failed ID     It may run again.
 *   ID [TEXT]     It has succeeded. Version 2.1 wrote only these lines.
 *   forget ID     Its successes no longer count. Only the user writes this.
 */

/** A command from lab.yaml. */
export interface OnceOnlyCommand {
  /** A SHA-256 digest in hex. */
  readonly id: string;
  readonly text: string;
  /** Its line in the record once it has succeeded, without the newline. Starts with `id`. */
  readonly doneLine: string;
}

/** What a record says about the commands. */
export interface CommandRecord {
  /** One ID for each success, in order. */
  readonly succeeded: readonly string[];
  /** The latest attempt, unless it succeeded. */
  readonly unfinished?: { readonly id: string; readonly outcome: 'failed' | 'unknown' };
}

/** Parses a record, ignoring any other lines in it. */
export function parseCommandRecord(text: string): CommandRecord {
  let succeeded: readonly string[] = [];
  let unfinished: CommandRecord['unfinished'];
  for (const [, event, id = ''] of text.matchAll(/^(?:(started|failed|forget) )?([0-9a-f]{64})\b/gm)) {
    if (event === 'forget') succeeded = succeeded.filter((other) => other !== id);
    else if (event) unfinished = { id, outcome: event === 'failed' ? 'failed' : 'unknown' };
    else {
      succeeded = [...succeeded, id];
      if (unfinished?.id === id) unfinished = undefined;
    }
  }
  return { succeeded, unfinished };
}

/** Returns the lines that the guest appends for a command that succeeds. */
export const listSuccessLines = ({ id, doneLine }: OnceOnlyCommand): readonly string[] => [`started ${id}`, doneLine];

/** Where a record is kept. */
export interface RecordLocation {
  readonly guest: string;
  readonly path: string;
}

/** Formats the command with which the user appends lines to a record. */
export const formatAppendCommand = ({ guest, path }: RecordLocation, ...lines: readonly string[]): string =>
  `lab ssh ${guest} -- '${lines.map((line) => `echo ${line} >> ${path}`).join('; ')}'`;

/** Quotes the start of a command for a message. Skips a shebang line, which would not tell two scripts apart. */
export const quoteCommand = (text: string): string => `\`${truncateCommand(text.trim().replace(/^#!.*\n\s*/, ''))}\``;

/** Stopping ssh(1) does not stop the command on the other guest. */
const usesSsh = (text: string) => /\bssh\b/.test(text);

const rebootPattern = /(^|[;&|]|systemctl)\s*(reboot|shutdown\s+-r)\b/m;
const rebootTimeoutMs = 600_000;

/**
 * Moves a command out of the SSH session's cgroup into init.scope, which systemd never stops. With pam_systemd(8), a
 * shutdown sends SIGTERM to every login session, and would kill the command before its result is recorded.
 */
const leaveLoginSession = sh('f=/sys/fs/cgroup/init.scope/cgroup.procs; [ ! -w $f ] || echo $$ > $f; exec "$@"');

async function awaitReboot(guest: Host, _reportProgress: unknown, signal?: AbortSignal): Promise<void> {
  // Late in a shutdown, an open connection still works, but systemd no longer reports its state.
  const hasBooted = async () => (await readSystemdBootState(guest)).done;
  if (await pollIgnoringFailures(hasBooted, rebootTimeoutMs, signal)) return;
  signal?.throwIfAborted();
  throw new LabError(
    `${guest.name} has not come back from its reboot`,
    `to watch it boot, run: lab console ${guest.name}`,
  );
}

/** How to run a command from lab.yaml. */
interface OnceOnlyOptions extends Pick<CommandChange, 'explain' | 'onlyIf'> {
  /** Set if the guest uses SysV init. lab cannot detect its shutdown, and so does not wait for a reboot. */
  readonly lacksSystemd?: boolean;
}

/** Returns the changes that run a command and record it in the file `path`. */
export function planOnceOnlyCommand(
  path: string,
  { id, text, doneLine }: OnceOnlyCommand,
  { lacksSystemd, ...options }: OnceOnlyOptions = {},
): readonly Change[] {
  const mayReboot = rebootPattern.test(text);
  // A command that is killed by its own reboot may have done all its work.
  const recorder = sh(runOnceScript, path, id, doneLine, usesSsh(text) || mayReboot ? 'unknown' : 'failed');
  const run = { why: text.trim(), timeoutMs: userCommandTimeoutMs, isUserCommand: true, ...options } as const;
  if (lacksSystemd || !mayReboot) return [command(userScriptArgv(text, recorder), run)];
  return [
    command(userScriptArgv(text, [...leaveLoginSession, ...recorder]), run),
    { is: 'act', message: 'wait for the guest to reboot', act: awaitReboot },
  ];
}

/** What `assertEarlierAttemptEnded` examines. */
export interface EarlierAttempt {
  /** The lab.yaml key. */
  readonly key: string;
  readonly location: RecordLocation;
  readonly attempt: CommandRecord['unfinished'];
  readonly commands: readonly OnceOnlyCommand[];
  /** The guests that a command may have reached with ssh. */
  readonly guests: readonly Pick<Guest, 'name' | 'address'>[];
}

/**
 * Checks that it is safe to start the next command on the step's host.
 * @throws RefusedError if an earlier one is still running on any guest, or if its outcome is unknown
 */
export async function assertEarlierAttemptEnded(readers: HostReaders, earlier: EarlierAttempt): Promise<void> {
  const { key, location, attempt, commands, guests } = earlier;
  await assertNoLeftoverCommand(readers.host, key);
  if (!attempt) return;
  await Promise.all(guests.map(({ name }) => assertNoLeftoverSshCommand(readers.on(name), key, guests)));
  if (attempt.outcome === 'failed') return;
  const text = commands.find(({ id }) => id === attempt.id)?.text;
  throw new RefusedError(
    `${text === undefined ? 'a command that has since been edited' : quoteCommand(text)} from ${key} ` +
      `was interrupted on ${location.guest}, and lab cannot tell whether it did its work`,
    `to run it again, run: ${formatAppendCommand(location, `failed ${attempt.id}`)} && lab up\n` +
      `to mark it as done, run: ${formatAppendCommand(location, attempt.id)} && lab up`,
  );
}
