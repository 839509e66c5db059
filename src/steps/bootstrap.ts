import { hash } from 'node:crypto';
import type { Lab } from '../config/lab.ts';
import { GUEST_STATE_DIRECTORY } from '../config/mounts.ts';
import { filterLabToNodes } from '../config/nodes.ts';
import { getHostPaths } from '../config/paths.ts';
import { type Change, decodeText, file, noticeChange } from '../model/change.ts';
import { RefusedError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import type { HostReaders, Task } from '../model/step.ts';
import type { GuestProbes } from './reboots.ts';
import {
  assertEarlierAttemptEnded,
  formatAppendCommand,
  listSuccessLines,
  type OnceOnlyCommand,
  parseCommandRecord,
  planLeftoverWait,
  planOnceOnlyCommand,
  quoteCommand,
  type RecordLocation,
} from './run-once.ts';
import { task } from './task.ts';
import { advise, chainCommands, labUp, joinHints, labSsh } from '../model/hint.ts';

/*
 * `cluster.bootstrap` may format a disk, so it must never run twice. Every node keeps a copy of its record, which
 * therefore survives the removal of the first node and is rolled back together with the data by a snapshot. Shared
 * data outlives even the last node, so the host notes that there has been a record.
 */

/** A record as in run-once.ts. It starts with `beginLine`, and `completeLine` follows the last command. */
const recordPath = `${GUEST_STATE_DIRECTORY}/bootstrap`;
const beginLine = 'begin';
const completeLine = 'complete';
const key = 'cluster.bootstrap';

const toCommand = (text: string): OnceOnlyCommand => ({ id: hash('sha256', text), text });

/**
 * Matches commands with the recorded successes by their text alone.
 * @returns the commands that have not succeeded in this form, and the IDs of successes that match no command
 */
function matchCommands(commands: readonly OnceOnlyCommand[], succeeded: readonly string[]) {
  const unmatched = [...succeeded];
  const pending = commands.filter(({ id }) => {
    const match = unmatched.indexOf(id);
    if (match >= 0) unmatched.splice(match, 1);
    return match < 0;
  });
  return { pending, unmatched };
}

/** Any new command may be an edited form of one that has succeeded. */
function createAmbiguousEditError(
  location: RecordLocation,
  edited: readonly OnceOnlyCommand[],
  unmatched: readonly string[],
) {
  const hints = [
    ...edited.map(({ id, text }) =>
      advise(`to mark ${quoteCommand(text)} as done, run: `, formatAppendCommand(location, id)),
    ),
    advise(
      'to run the commands that you have not marked, run: ',
      chainCommands(formatAppendCommand(location, ...unmatched.map((id) => `forget ${id}`)), labUp),
    ),
  ];
  return new RefusedError(
    `a command in ${key} was edited or removed after it succeeded, so lab cannot tell which commands must still run`,
    joinHints(hints, '\n'),
  );
}

function createLostRecordError({ guest }: RecordLocation): RefusedError {
  const toCommandLine = (line: string) =>
    chainCommands(labSsh(guest, `mkdir -p ${GUEST_STATE_DIRECTORY}; echo ${line} > ${recordPath}`), labUp);
  return new RefusedError(
    `${key} has run in this lab before, but on none of its present nodes; ` +
      'running it again may overwrite the data on the shared storage',
    advise(
      'to keep the data and skip the commands, run: ',
      toCommandLine(completeLine),
      '\nto run them again, run: ',
      toCommandLine(beginLine),
    ),
  );
}

const describeIgnored = ({ text }: OnceOnlyCommand) =>
  `${key} runs only once, so ${quoteCommand(text)} was not run; run it with lab ssh, or rebuild the lab`;

/** Returns the change that notes on the host that the bootstrap has begun, unless that is noted already. */
export async function planBootstrapNote({ on }: HostReaders, lab: Lab): Promise<readonly Change[]> {
  const { bootstrapped } = getHostPaths(lab);
  const isNoted = await on(lab.firstHost.name).stat(bootstrapped);
  return isNoted ? [] : [{ ...file(bootstrapped, 0o600, ''), on: lab.firstHost.name }];
}

/** Reads the nodes' copies of the record. It only grows, so the longest one is the latest. */
async function readRecord({ on, host }: HostReaders, lab: Lab) {
  const { guests } = filterLabToNodes(lab);
  const read = async (name: string) => [name, decodeText(await on(name).readFile(recordPath)) ?? ''] as const;
  const copies = new Map(await Promise.all(guests.map(({ name }) => read(name))));
  const [guest, text] = [...copies].reduce((a, b) => (b[1].length > a[1].length ? b : a), [host.name, '']);
  return { copies, text, location: { guest, path: recordPath } };
}

/** Checks whether a node's copy of the record says that `cluster.bootstrap` has finished. */
export async function isBootstrapComplete(node: HostReader): Promise<boolean> {
  const text = decodeText(await node.readFile(recordPath)) ?? '';
  return text.split('\n').includes(completeLine);
}

/** Runs `cluster.bootstrap` on the step's host, except for the commands that have succeeded. */
export function ensureBootstrapped(lab: Lab, texts: readonly string[], probes: GuestProbes): Task {
  const commands = texts.map(toCommand);
  const predict = (item: OnceOnlyCommand) => planOnceOnlyCommand(recordPath, item, { onlyIf: 'it has not run before' });
  const expectedChanges = commands.map(predict);
  return task({ title: 'Bootstrap the cluster', purpose: 'lab-file', expectedChanges }, async (readers) => {
    const site = { key, readers, probes };
    // The record is final only once no command is running, so look for one first.
    const leftoverWait = (await isBootstrapComplete(readers.host)) ? undefined : await planLeftoverWait(site);
    const [{ copies, text, location }, note] = await Promise.all([
      readRecord(readers, lab),
      planBootstrapNote(readers, lab),
    ]);
    if (text === '' && note.length === 0) throw createLostRecordError(location);
    const lines: string[] = text.match(/.+/g) ?? [beginLine];
    const renderLines = () => lines.map((line) => `${line}\n`).join('');
    const planCopies = (): readonly Change[] =>
      [...copies].flatMap(([name, copy]) => {
        copies.set(name, renderLines());
        return copy === renderLines() ? [] : { ...file(recordPath, 0o600, renderLines()), on: name };
      });

    const { succeeded, unfinished } = parseCommandRecord(text);
    const { pending, unmatched } = matchCommands(commands, succeeded);
    if (lines.includes(completeLine))
      return [...pending.map(describeIgnored).map(noticeChange), ...planCopies(), ...note];
    if (leftoverWait) return [leftoverWait, ...pending.filter(({ id }) => id !== unfinished?.id).map(predict)];
    await assertEarlierAttemptEnded(readers, { key, location, attempt: unfinished, commands, guests: lab.guests });
    const edited = pending.filter(({ id }) => !lines.includes(`failed ${id}`));
    if (unmatched.length > 0 && edited.length > 0) throw createAmbiguousEditError(location, edited, unmatched);

    const changes = [...planCopies(), ...note];
    for (const item of pending) {
      lines.push(...listSuccessLines(item));
      copies.set(readers.host.name, renderLines());
      changes.push(planOnceOnlyCommand(recordPath, item, { site }), ...planCopies());
    }
    lines.push(completeLine);
    return [...changes, ...planCopies()];
  });
}
