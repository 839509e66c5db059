import type { Entry } from './entry.ts';

/** The commands with which a test repairs the cluster, or waits for it. */
const repair = /^lab (up|wait|fault end)\b/;
/** What lab prints while people wait, at the begin and the end of a fault, and after `lab up`. */
const progress = /^(lab: .* … \d|.*, until \d\d:\d\d:\d\d$|ended: |Log in: |See the state: |Fence a guest: )/;
/** The last line of the steps of `lab up`. */
const summary = /\d+ up to date\b/;

/**
 * Marks what lab did and printed to repair the cluster, so that the picture shows the test itself.
 * @param did the calls and the output of a test, sorted by time
 */
export function withAsides(did: readonly Entry[], guests: readonly string[]): readonly Entry[] {
  const asides = new Set<Entry>();
  /** The output since `lab up` began. If `lab up` prints no summary, it has failed, and its output matters. */
  let ofUp: Entry[] | undefined;
  let isInHint = false;
  for (const entry of did) {
    // The further lines of a hint are indented.
    isInHint = entry.text.startsWith(isInHint ? ' ' : 'What to see: ');
    // `lab wait RESOURCE` prints the name of a guest.
    const isOfLab = isInHint || guests.includes(entry.text) || progress.test(entry.text);
    if (isOfLab || repair.test(entry.text)) asides.add(entry);
    if (entry.from === 'lab') ofUp = /^lab up\b/.test(entry.text) ? [] : undefined;
    else ofUp?.push(entry);
    if (!ofUp || !summary.test(entry.text)) continue;
    if (!entry.text.includes('failed')) for (const line of ofUp) asides.add(line);
    ofUp = undefined;
  }
  return did.map((entry) => (asides.has(entry) ? { ...entry, isAside: true } : entry));
}
