import type { Guest } from '../config/lab.ts';
import { type Change, command, type CommandChange, type CommandSupervisor, decodeText } from '../model/change.ts';
import { CommandFailedError, CommandLostError, RefusedError, truncateCommand } from '../model/errors.ts';
import { sh } from '../model/sh.ts';
import type { HostReaders } from '../model/step.ts';
import { poll } from '../util/poll.ts';
import { assertNoLeftoverSshCommand, createStillRunningError, findLeftoverCommand } from './leftover-commands.ts';
import { awaitAnyReboot, type GuestProbes, readBootId, readIfAlive } from './reboots.ts';
import runOnceScript from './run-once.sh';
import { buildUserScriptCommand, userCommandTimeoutMs } from './user-script.ts';
import { advise, chainCommands, labUp, type Advice, labSsh } from '../model/hint.ts';

/*
 * Runs the commands of `setup.run` and `cluster.bootstrap`, which must not run again once they have succeeded. The
 * guest appends to a record as part of running each one:
 *
 *   started ID    Its outcome is unknown until one of the next two lines follows.
 *   failed ID     It has reported a failure by itself, or the user says so. It may run again.
 *   ID [TEXT]     It has succeeded. Version 2.1 wrote only these lines.
 *   forget ID     Its successes no longer count. Only the user writes this.
 */

/** A command from lab.yaml. */
export interface OnceOnlyCommand {
  /** A SHA-256 digest in hex. */
  readonly id: string;
  readonly text: string;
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
export const listSuccessLines = ({ id }: OnceOnlyCommand): readonly string[] => [`started ${id}`, id];

/** Where a record is kept. */
export interface RecordLocation {
  readonly guest: string;
  readonly path: string;
}

/** Formats the command with which the user appends lines to a record. */
export const formatAppendCommand = ({ guest, path }: RecordLocation, ...lines: readonly string[]): Advice =>
  labSsh(guest, lines.map((line) => `echo ${line} >> ${path}`).join('; '));

/** Quotes the start of a command for a message. Skips a shebang line, which would not tell two scripts apart. */
export const quoteCommand = (text: string): string => `\`${truncateCommand(text.trim().replace(/^#!.*\n\s*/, ''))}\``;

/** The guest on which a step runs its commands. */
export interface CommandSite {
  /** The lab.yaml key. */
  readonly key: string;
  readonly readers: HostReaders;
  readonly probes: GuestProbes;
}

/** How to run a command from lab.yaml. */
interface OnceOnlyOptions extends Pick<CommandChange, 'explain' | 'onlyIf'> {
  /** Undefined if the change is only a prediction. */
  readonly site?: CommandSite;
}

/** Returns the change that runs a command, records it in the file `path`, and waits for any reboot that it causes. */
export function planOnceOnlyCommand(
  path: string,
  item: OnceOnlyCommand,
  { site, ...options }: OnceOnlyOptions = {},
): CommandChange {
  const { argv, input } = buildUserScriptCommand(item.text, sh(runOnceScript, path, item.id));
  const supervise = site && createSupervisor(path, item, site);
  const why = item.text.trim();
  return command(argv, { input, why, timeoutMs: userCommandTimeoutMs, isUserCommand: true, supervise, ...options });
}

function createSupervisor(path: string, { id, text }: OnceOnlyCommand, site: CommandSite): CommandSupervisor {
  const { key, readers, probes } = site;
  const guest = readers.host;
  return async (run, reportProgress, signal) => {
    const bootId = await readBootId(guest);
    const failure = await run().catch((error: unknown) => {
      if (!signal?.aborted && (error instanceof CommandFailedError || error instanceof CommandLostError)) return error;
      throw error;
    });
    const cause = `it ran ${quoteCommand(text)} from ${key}`;
    const hasRebooted = await awaitAnyReboot({ readers, probes, bootId, cause, reportProgress, signal });
    if (!failure) return;
    // In the same boot, the command may still be running. The engine stops it.
    if (failure instanceof CommandLostError && !hasRebooted) throw failure;
    const lastLine = decodeText(await guest.readFile(path))
      ?.split('\n')
      .at(-2);
    // A shutdown can kill the shells that report the result after the command has succeeded.
    if (hasRebooted && lastLine === id) return;
    if (lastLine !== `started ${id}`) throw failure;
    const hint = formatUnknownOutcomeHint({ guest: guest.name, path }, id);
    if (!hasRebooted) throw failure.setHint(advise('lab cannot tell whether it did its work\n', hint));
    throw new RefusedError(
      `${guest.name} rebooted before ${quoteCommand(text)} from ${key} had succeeded, ` +
        'so lab cannot tell whether it did its work',
      hint,
    );
  };
}

const formatUnknownOutcomeHint = (location: RecordLocation, id: string) =>
  advise(
    'to run it again, run: ',
    chainCommands(formatAppendCommand(location, `failed ${id}`), labUp),
    '\nto mark it as done, run: ',
    chainCommands(formatAppendCommand(location, id), labUp),
  );

/** Returns the change that waits for an earlier run's command, if one is still running on the step's guest. */
export async function planLeftoverWait({ key, readers, probes }: CommandSite): Promise<Change | undefined> {
  const group = await findLeftoverCommand(readers.host);
  if (group === undefined) return undefined;
  return {
    is: 'act',
    message: `wait for the ${key} command that an earlier run started`,
    isBarrier: true,
    async act(guest, reportProgress, signal) {
      const error = createStillRunningError(key, guest.name, group);
      reportProgress(`${error.message}; ${error.hint ?? ''}`);
      const bootId = await readBootId(guest);
      const hasEnded = async () => (await readIfAlive(() => findLeftoverCommand(guest))) === undefined;
      if (!(await poll(hasEnded, { timeoutMs: userCommandTimeoutMs, signal }))) {
        signal?.throwIfAborted();
        throw error;
      }
      await awaitAnyReboot({ readers, probes, bootId, cause: `it ran ${key}`, reportProgress, signal });
    },
  };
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
 * Checks that it is safe to start the next command, given that `planLeftoverWait` has found nothing to wait for.
 * @throws RefusedError if an earlier one has left something running on any guest, or if its outcome is unknown
 */
export async function assertEarlierAttemptEnded(readers: HostReaders, earlier: EarlierAttempt): Promise<void> {
  const { key, location, attempt, commands, guests } = earlier;
  if (!attempt) return;
  await Promise.all(guests.map(({ name }) => assertNoLeftoverSshCommand(readers.on(name), key, guests)));
  if (attempt.outcome === 'failed') return;
  const text = commands.find(({ id }) => id === attempt.id)?.text;
  throw new RefusedError(
    `${text === undefined ? 'a command that has since been edited' : quoteCommand(text)} from ${key} ` +
      `was interrupted on ${location.guest}, and lab cannot tell whether it did its work`,
    formatUnknownOutcomeHint(location, attempt.id),
  );
}
