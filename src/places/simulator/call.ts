import type { SimulatedMachine, SimulatedWorld } from './world.ts';

export interface ProgramResult {
  readonly code: number;
  readonly stdout?: string;
  readonly stderr?: string;
  /** How long the real command would take. The simulated clock advances by this amount, with no real delay. */
  readonly seconds?: number;
  /** The command is waiting for other machines. It is retried shortly, with the same `since`. */
  readonly blocked?: boolean;
}

/** One invocation of a simulated program. */
export interface ProgramCall {
  readonly world: SimulatedWorld;
  readonly machine: SimulatedMachine;
  readonly program: string;
  readonly args: readonly string[];
  readonly input: Buffer;
  /**
   * The point at which tests kill the command. Handlers call it where an interruption does the most damage;
   * otherwise it is called after the command.
   */
  readonly midway: () => void;
  /** When the command started (wall-clock time in ms). Default: now. */
  readonly since?: number;
}

/** The implementation of a simulated program. */
export type ProgramHandler = (call: ProgramCall) => ProgramResult;

/** Returns a result with exit code 0. */
export function succeed(stdout = '', stderr = ''): ProgramResult {
  return { code: 0, stdout, stderr };
}

/** Returns a failed result, adding a trailing newline to `stderr` if necessary. */
export function fail(code: number, stderr: string, stdout = ''): ProgramResult {
  return { code, stdout, stderr: stderr === '' || stderr.endsWith('\n') ? stderr : `${stderr}\n` };
}

/** Thrown for an option that is unknown or not simulated. Options are never silently ignored. */
export class UsageError extends Error {}

/** A command line split into options and operands. */
export class ParsedOptions {
  readonly operands: readonly string[];
  readonly #found: readonly { readonly name: string; readonly value: string }[];

  constructor(found: readonly { name: string; value: string }[], rest: readonly string[]) {
    this.#found = found;
    this.operands = rest;
  }

  has(...names: readonly string[]): boolean {
    return this.count(...names) > 0;
  }

  count(...names: readonly string[]): number {
    return this.#found.filter(({ name }) => names.includes(name)).length;
  }

  /** Returns the option's value. If the option is repeated, the last value wins. */
  value(...names: readonly string[]): string | undefined {
    return this.values(...names).at(-1);
  }

  values(...names: readonly string[]): readonly string[] {
    return this.#found.filter(({ name }) => names.includes(name)).map(({ value }) => value);
  }
}

/**
 * Parses options like getopt_long(3): `-rf`, `-n 5`, `-n5`, `--long`, `--long=5`, `--long 5`, `--`.
 * @param flags - options that take no value
 * @param valueOptions - options that take a value
 * @throws UsageError
 */
export function getopt(
  args: readonly string[],
  flags: readonly string[],
  valueOptions: readonly string[] = [],
): ParsedOptions {
  const found: { name: string; value: string }[] = [];
  const rest: string[] = [];
  const queue = [...args];
  const takeValue = (name: string): string => {
    const value = queue.shift();
    if (value === undefined)
      throw new UsageError(
        name.startsWith('--') ? `option '${name}' requires an argument` : `option requires an argument -- '${name[1]}'`,
      );
    return value;
  };
  const parseShortOptions = (letters: string): void => {
    for (let n = 0; n < letters.length; n++) {
      const name = `-${letters[n]}`;
      if (flags.includes(name)) found.push({ name, value: '' });
      else if (valueOptions.includes(name)) {
        found.push({ name, value: letters.slice(n + 1) || takeValue(name) });
        return;
      } else throw new UsageError(`invalid option -- '${letters[n]}'`);
    }
  };
  for (let arg = queue.shift(); arg !== undefined; arg = queue.shift()) {
    const [name = '', ...value] = arg.split('=');
    if (arg === '--') rest.push(...queue.splice(0));
    else if (!arg.startsWith('-') || arg === '-') rest.push(arg);
    else if (valueOptions.includes(name) && name.startsWith('--'))
      found.push({ name, value: value.length > 0 ? value.join('=') : takeValue(name) });
    else if (flags.includes(arg)) found.push({ name: arg, value: '' });
    else if (arg.startsWith('--')) throw new UsageError(`unrecognized option '${arg}'`);
    else parseShortOptions(arg.slice(1));
  }
  return new ParsedOptions(found, rest);
}
