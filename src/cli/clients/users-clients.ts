import { appendFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Command } from 'commander';
import type { Lab } from '../../lab/lab.ts';
import { badInput } from '../../model/errors.ts';
import { endingSignals, onSignals } from '../exit.ts';
import { asOptions, timeOption } from '../options.ts';
import { counted, elapsed } from '../../model/text.ts';
import { assertProgram, runTest } from '../test-run/program.ts';
import type { Surroundings } from '../test-run/surroundings.ts';
import { seenBy } from './seen.ts';
import { type Ask, startClients } from './start-clients.ts';
import { longestSilence, verdictOf } from './verdict.ts';

/** The values of the options of `withClientOptions`. */
export interface ClientOptions {
  readonly write?: string;
  readonly read?: string;
  /** How long the clients may get no answer from the software under test, in milliseconds. */
  readonly backWithin: number;
}

/** The programs of the clients, and what lab expects of the software. */
export type ClientChoices = Required<ClientOptions>;

export const withClientOptions = (command: Command): Command =>
  command
    .option(
      '--write <program>',
      'a client: stores its argument, a number; exit code 0: acknowledged; may print who answered',
    )
    .option('--read <program>', 'a client: prints all stored numbers; default of both: clients in lab.yaml')
    .addOption(timeOption('--back-within <time>', 'how long the clients may get no answer', '60s'));

/** The clients that the options or lab.yaml name. Undefined if there are none. @throws BadInput */
export function chosenClients({ clients }: Lab, options: ClientOptions): ClientChoices | undefined {
  const { write = clients?.write, read = clients?.read, backWithin } = options;
  if (write === undefined && read === undefined) return undefined;
  if (write === undefined || read === undefined)
    throw badInput(write === undefined ? '--read' : '--write', 'found one client, expected both --write and --read');
  [write, read].forEach(assertProgram);
  return { write, read, backWithin };
}

/** The options that choose the same clients again. */
export const clientWords = ({ write, read, backWithin = 60_000 }: Partial<ClientOptions>): readonly string[] =>
  asOptions({ write, read, 'back-within': backWithin === 60_000 ? undefined : `${backWithin / 1000}s` });

/** How long a program of the user may take for one request, in milliseconds. */
const requestTimeoutMs = 10_000;

/**
 * Runs the user's programs as clients until `stop`, and writes their requests into history.jsonl.
 * @param directory the directory of the report
 * @throws LabError if the first write or read fails
 */
export async function usersClients(
  { write, read, backWithin }: ClientChoices,
  { env, wrap }: Pick<Surroundings, 'env' | 'wrap'>,
  directory: string,
) {
  const history = join(directory, 'history.jsonl');
  writeFileSync(history, '');
  const ask: Ask = async (number) => {
    const argv = number === undefined ? wrap([resolve(read)]) : wrap([resolve(write), String(number)]);
    // Without LAB_CALLS, the picture does not list each ssh of a client as something that the test did.
    const { failure, output } = await runTest(argv, { ...env, LAB_CALLS: '', LAB_CLIENT: 'yes' }, requestTimeoutMs);
    return { answered: failure === undefined, says: failure ?? output.map(({ text }) => text).join('\n') };
  };
  const clients = await startClients(ask, (line) => appendFileSync(history, `${JSON.stringify(line)}\n`));
  // Each request listens for Ctrl-C only while it runs. Node drops a signal if its last listener goes just then.
  const stopListening = onSignals(endingSignals, () => process.exit(130));
  const { operations } = clients;
  let checked = 0;
  return {
    /** What the clients saw until now, for the picture. */
    seen: () => seenBy(operations),

    /** Waits for an answer, and tells whether the software has made no mistake until then. */
    async areContent(): Promise<boolean> {
      if (!(await clients.read(backWithin))) return false;
      // Earlier calls have checked the earlier reads.
      const unchecked = operations.filter(({ f, answered }, n) => answered && (f === 'add' || n >= checked));
      checked = operations.length;
      return longestSilence(operations) <= backWithin && verdictOf(unchecked, Infinity).wrong.length === 0;
    },

    /** Ends the clients. @returns a sentence for each mistake of the software, and one about all requests */
    async stop() {
      await clients.stop(backWithin).finally(stopListening);
      const { wrong, silence } = verdictOf(operations, backWithin);
      const writes = operations.filter(({ f }) => f === 'add');
      const unanswered = writes.filter(({ answered }) => !answered).length;
      const summary = `${counted(writes.length, 'write')}, ${unanswered} without an answer; the longest silence was ${elapsed(silence)}`;
      return { wrong, summary };
    },
  };
}
