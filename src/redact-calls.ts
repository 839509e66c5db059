import { redactSecretsInData, redactSecretsInError } from './model/redact.ts';
import { LabError } from './model/errors.ts';
import type { SelectionOptions } from './model/hint.ts';

/**
 * Wraps a library function, so that neither its result nor its error holds a secret.
 * @param selection - makes the commands in an error's hint select the same lab
 */
export const redactCall =
  <Args extends readonly unknown[], Result>(call: (...args: Args) => Result, selection?: SelectionOptions) =>
  (...args: Args): Result => {
    function rethrowRedacted(error: unknown): never {
      if (error instanceof LabError) error.setHint(error.advice, { selection });
      throw redactSecretsInError(error);
    }
    try {
      const result = call(...args);
      return result instanceof Promise ? (result.then(redactSecretsInData, rethrowRedacted) as Result) : result;
    } catch (error) {
      return rethrowRedacted(error);
    }
  };

/** Applies `redactCall` to every function in a handle, and in the handles that it contains. */
export function redactCalls<Handle extends object>(handle: Handle, selection: SelectionOptions): Handle {
  const wrap = (member: object) =>
    typeof member === 'function' ? redactCall(member as () => unknown, selection) : redactCalls(member, selection);
  const members = Object.entries(handle as Record<string, object>);
  return Object.fromEntries(members.map(([name, member]) => [name, wrap(member)])) as Handle;
}
