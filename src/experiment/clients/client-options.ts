import { toCliArgs } from '../../labs/session.ts';
import type { Lab } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import { assertRunnableProgram } from '../programs/runnable.ts';

/** The `--write`, `--read` and `--max-downtime` options. */
export interface ClientOptions {
  readonly write?: string;
  readonly read?: string;
  /** How long the service under test may be unresponsive, in milliseconds. Undefined for the default. */
  readonly maxDowntime?: number;
}

/** The resolved client programs and downtime limit. */
export interface ClientConfig extends ClientOptions {
  readonly read: string;
  readonly maxDowntime: number;
}

/** Under emulation, each call to a resource agent takes seconds. DRBD fails over in 40 s on an idle machine. */
export const getDefaultMaxDowntimeMs = (isEmulated: boolean): number => (isEmulated ? 300_000 : 60_000);

/**
 * Resolves the client programs from the options, falling back to lab.yaml.
 * @param isEmulated - whether the guests are known to run under software emulation
 * @returns undefined if no clients are configured
 * @throws InvalidInputError
 */
export function resolveClientConfig(
  { clients }: Lab,
  options: ClientOptions,
  isEmulated = false,
): ClientConfig | undefined {
  const { write = clients?.write, read = clients?.read } = options;
  const maxDowntime = options.maxDowntime ?? getDefaultMaxDowntimeMs(isEmulated);
  if (write === undefined && read === undefined) return undefined;
  if (read === undefined)
    throw invalidInput('--write', 'a write client requires a read client; specify --read as well');
  for (const program of [write, read]) if (program !== undefined) assertRunnableProgram(program);
  return { write, read, maxDowntime };
}

/** Converts client options back to command-line arguments. */
export const toClientCliArgs = ({ write, read, maxDowntime }: ClientOptions): readonly string[] =>
  toCliArgs({ write, read, 'max-downtime': maxDowntime === undefined ? undefined : `${maxDowntime / 1000}s` });
