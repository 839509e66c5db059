import { redactSecretsInData, redactSecretsInError } from './model/redact.ts';

function rethrowRedacted(error: unknown): never {
  throw redactSecretsInError(error);
}

/** Wraps a library function, so that neither its result nor its error holds a secret. */
export const redactCall =
  <Args extends readonly unknown[], Result>(call: (...args: Args) => Result) =>
  (...args: Args): Result => {
    try {
      const result = call(...args);
      return result instanceof Promise ? (result.then(redactSecretsInData, rethrowRedacted) as Result) : result;
    } catch (error) {
      return rethrowRedacted(error);
    }
  };

/** Applies `redactCall` to every function in a handle, and in the handles that it contains. */
export function redactCalls<Handle extends object>(handle: Handle): Handle {
  const wrap = (member: object) =>
    typeof member === 'function' ? redactCall(member as () => unknown) : redactCalls(member);
  const members = Object.entries(handle as Record<string, object>);
  return Object.fromEntries(members.map(([name, member]) => [name, wrap(member)])) as Handle;
}
