import type { ClusterView } from '../../drivers/clusters/cluster-driver.ts';
import { elapsed } from '../../model/text.ts';

/* The rules of a failover without Pacemaker. Nobody is fenced, so an old leader must step down by itself. */

/** Reads the service on all nodes. Each call but the first begins with a short pause. @throws Interrupted */
export type Look = () => Promise<ClusterView>;

/** In milliseconds. Patroni with its default settings needs up to 40 s. */
const electionMs = 60_000;
/** How long one guest must lead alone, in milliseconds. The backup of keepalived takes over 3.6 s after a kill. */
const steadyMs = 5000;
/** In milliseconds. A leader that wakes up cannot know at once that it has a successor. */
const stepDownMs = 10_000;
/** How long a service may need to become whole after a fault, in milliseconds. A replica may have to copy all data. */
const recoveryMs = 180_000;

const leadersIn = ({ promoted }: ClusterView) => [...(promoted?.values() ?? [])].flat();
const troublesIn = ({ troubles = [] }: ClusterView) => troubles.join('; ');

/**
 * Makes a function that gets each view, and tells whether several guests have led for too long. One view never proves
 * that, because the guests answer at different times.
 */
function rivalry(allowedMs: number): (view: ClusterView) => boolean {
  let since: number | undefined;
  return (view) => {
    const first = since;
    since = leadersIn(view).length > 1 ? (since ?? Date.now()) : undefined;
    return since !== undefined && first !== undefined && Date.now() - first >= allowedMs;
  };
}

/** What must happen while a fault lasts. */
export interface Election {
  /** The guests that must not lead. */
  readonly deposed: readonly string[];
  /** When the fault began, in milliseconds since 1970. */
  readonly at: number;
  /** How many times longer lab waits than usual. */
  readonly slowness: number;
}

/**
 * Waits until one guest leads steadily, and lab knows of each other guest that it does not lead.
 * @returns the leader, and the milliseconds from the fault until it led; or what went wrong
 */
export async function awaitLeader(look: Look, { deposed, at, slowness }: Election) {
  const areRivals = rivalry(0);
  let steady: { readonly guest: string; readonly since: number } | undefined;
  for (;;) {
    const view = await look();
    const now = Date.now();
    if (areRivals(view)) return { ms: now - at, wrong: troublesIn(view) };
    const { quorate, doubts = [] } = view;
    const guest = quorate ? leadersIn(view).find((one) => !deposed.includes(one)) : undefined;
    if (guest !== steady?.guest) steady = guest === undefined ? undefined : { guest, since: now };
    if (steady && doubts.length === 0 && now - steady.since >= steadyMs) return { guest, ms: steady.since - at };
    // A leader that has come in time may still prove that it stays.
    const limitMs = electionMs * slowness + (steady ? steadyMs : 0);
    if (now - at > limitMs) return { ms: now - at, wrong: `after ${elapsed(now - at)}, ${whyNoLeader(view, deposed)}` };
  }
}

function whyNoLeader(view: ClusterView, deposed: readonly string[]): string {
  const [leader] = leadersIn(view);
  const { quorate, doubts = [], troubles = [] } = view;
  if (!quorate || leader === undefined) return troublesIn(view);
  if (deposed.includes(leader)) return [`${leader} still leads, and no other guest does`, ...troubles].join('; ');
  if (doubts.length > 0) return `lab cannot tell whether only ${leader} leads: ${doubts.join('; ')}`;
  return `no guest stays the leader for ${elapsed(steadyMs)}`;
}

/** Watches a service that need not react to a fault. @returns what went wrong */
export async function watchForRivals(look: Look, forMs: number): Promise<string | undefined> {
  const areRivals = rivalry(0);
  for (const end = Date.now() + forMs; Date.now() < end;) {
    const view = await look();
    if (areRivals(view)) return troublesIn(view);
  }
  return undefined;
}

/** Waits after the end of a fault, until the service is whole in two looks in a row. @returns what went wrong */
export async function awaitWhole(look: Look, slowness: number): Promise<string | undefined> {
  const areRivals = rivalry(stepDownMs * slowness);
  const began = Date.now();
  let wasWhole = false;
  for (;;) {
    const view = await look();
    const troubles = troublesIn(view);
    if (troubles === '' && wasWhole) return undefined;
    wasWhole = troubles === '';
    const ms = Date.now() - began;
    if (areRivals(view) || (!wasWhole && ms > recoveryMs * slowness)) return `after ${elapsed(ms)}, ${troubles}`;
  }
}
