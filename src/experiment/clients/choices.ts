import { asOptions } from '../../context/session.ts';
import type { Lab } from '../../config/lab.ts';
import { badInput } from '../../model/errors.ts';
import { assertProgram } from '../program.ts';

/** The options `--write`, `--read` and `--back-within`. */
export interface ClientOptions {
  readonly write?: string;
  readonly read?: string;
  /** How long the clients may get no answer from the software under test, in milliseconds. */
  readonly backWithin: number;
}

/** The programs of the clients, and what lab expects of the software. */
export interface ClientChoices extends ClientOptions {
  readonly read: string;
}

/** The clients that the options or lab.yaml name. Undefined if there are none. @throws BadInput */
export function chosenClients({ clients }: Lab, options: ClientOptions): ClientChoices | undefined {
  const { write = clients?.write, read = clients?.read, backWithin } = options;
  if (write === undefined && read === undefined) return undefined;
  if (read === undefined) throw badInput('--write', 'found one client, expected both --write and --read');
  for (const program of [write, read]) if (program !== undefined) assertProgram(program);
  return { write, read, backWithin };
}

/** The options that choose the same clients again. */
export const clientWords = ({ write, read, backWithin }: ClientOptions): readonly string[] =>
  asOptions({ write, read, 'back-within': backWithin === 60_000 ? undefined : `${backWithin / 1000}s` });
