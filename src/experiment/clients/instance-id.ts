import { listGuestAliases } from '../../config/nodes.ts';

/** Matches a line that consists of `HOST:TOKEN`. psql pads its values with spaces. */
const linePattern = /^[ \t]*([^\s:]+):([\w.:+-]+)[ \t]*$/gm;

/**
 * Finds the ID of the instance that acknowledged a write: the last line of the form `GUEST:TOKEN`, such as
 * `molly:4711`. Only the guest's name tells an ID from a counter such as `retries:1`. It may have a domain. The token
 * must contain a digit, because a word such as `ok` would not change on a restart.
 * @param output - the write client's stdout
 * @returns an empty string if there is none
 */
export function findInstanceId(output: string, guests: readonly string[]): string {
  const names = guests.flatMap(listGuestAliases);
  const isGuest = (host: string): boolean => names.some((name) => host === name || host.startsWith(`${name}.`));
  let id = '';
  for (const [, host = '', token = ''] of output.matchAll(linePattern))
    if (isGuest(host) && /\d/.test(token)) id = `${host}:${token}`;
  return id;
}
