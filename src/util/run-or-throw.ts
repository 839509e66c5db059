import {
  CommandFailedError,
  CommandKilledError,
  CommandLostError,
  CommandTimeoutError,
  InterruptedError,
} from '../model/errors.ts';
import type { Argv, Host, CommandOutcome, CommandResult, HostReader, CommandOptions } from '../model/host.ts';
import type { Hint } from '../model/hint.ts';

/**
 * Returns the result of a command that exited, whatever its exit code.
 * @param description - replaces the command in error messages
 * @throws CommandTimeoutError, CommandKilledError, CommandLostError or InterruptedError for any other ending
 */
export function assertExited(host: string, outcome: CommandOutcome, description?: string): CommandResult {
  const failure = toFailure(host, outcome, description);
  switch (outcome.ending) {
    case 'exited':
      return outcome;
    case 'timed-out':
      throw new CommandTimeoutError(failure, outcome.timeoutMs);
    case 'signalled':
      throw new CommandKilledError(failure, outcome.signal);
    case 'lost':
      throw new CommandLostError(failure, outcome.reason, outcome.stop);
    case 'cancelled':
      throw new InterruptedError('interrupted');
  }
}

/**
 * Checks a command's exit code.
 * @param description - replaces the command in error messages
 * @throws CommandFailedError on a non-zero exit code
 */
export function assertSucceeded(
  host: string,
  result: CommandResult,
  description?: string,
  explain?: (result: CommandResult) => Hint | undefined,
): CommandResult {
  if (result.code === 0) return result;
  throw new CommandFailedError({ ...toFailure(host, result, description), code: result.code, hint: explain?.(result) });
}

/** Some programs write their errors to stdout. */
const toFailure = (host: string, { argv, stderr, stdout }: Omit<CommandResult, 'code'>, description?: string) => ({
  host,
  argv: description === undefined ? argv : [description],
  stderr: stderr || stdout,
});

/**
 * Runs a command whose exit code the caller interprets.
 * @throws see `assertExited`
 */
export async function runToExit(host: Host, argv: Argv, options?: CommandOptions): Promise<CommandResult> {
  return assertExited(host.name, await host.run(argv, options));
}

/**
 * Runs a command that must succeed.
 * @throws CommandFailedError on a non-zero exit code; see also `assertExited`
 */
export async function runOrThrow(host: Host, argv: Argv, options?: CommandOptions): Promise<CommandResult> {
  return assertSucceeded(host.name, await runToExit(host, argv, options));
}

/**
 * Runs a read-only command.
 * @throws CommandFailedError on a non-zero exit code
 */
export async function readOrThrow(host: HostReader, argv: Argv): Promise<CommandResult> {
  return assertSucceeded(host.name, await host.read(argv));
}
