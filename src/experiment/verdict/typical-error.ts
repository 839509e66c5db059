import type { TimedRequest } from '../history/requests.ts';
import { stripNumbers } from '../../util/text.ts';
import { truncateText } from '../../model/excerpt.ts';

/** How many failures `findTypicalError` considers. Earlier ones may be due to the failover itself. */
const recentFailures = 20;

/** The maximum number of characters that a finding quotes. */
const maxErrorLength = 300;

/**
 * Returns the most common error among the latest failed requests.
 * @param until - later requests are ignored
 */
export function findTypicalError(requests: readonly TimedRequest[], until = Infinity): string | undefined {
  const errors = requests
    .filter(({ answered, to }) => !answered && to <= until)
    .map(({ error = '' }) => error)
    .filter((error) => error !== '')
    .slice(-recentFailures);
  const count = (error: string) => errors.filter((other) => stripNumbers(other) === stripNumbers(error)).length;
  const error = errors.toSorted((a, b) => count(a) - count(b)).at(-1);
  return error && truncateText(error.replace(/\s+/g, ' '), maxErrorLength);
}
