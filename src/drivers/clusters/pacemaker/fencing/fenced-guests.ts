import type { Lab } from '../../../../config/lab.ts';
import { readIfReachable } from '../../../../model/errors.ts';
import type { HostReader } from '../../../../model/host.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { readUnitState } from '../../../../facts/unit-state.ts';
import { type PacemakerState, readPacemakerState } from '../crm-mon.ts';

/*
 * Finds the resource that caused a guest to be fenced. crm_mon(8) cannot show this, because fencing a node clears
 * its failures, but they remain in the guests' journals.
 */

/** A resource failure that makes the cluster fence a guest. */
export interface FenceTriggeringFailure {
  readonly guest: string;
  readonly resource: string;
  /** True for a failed stop, false for a failed operation with on-fail=fence. */
  readonly isStop: boolean;
}

/** Each node logs this. Pacemaker 2.1.7 added ` in instance_attributes` before the colon. */
const failedStopPattern = /Setting fail-count-(?<resource>[^\s#]+)#stop_0\[(?<guest>[^\]]+)\].* -> (INFINITY|1000000)/;
/** Only the controller logs this. */
const willBeFencedPattern = /node (?<guest>\S+) will be fenced: (?<resource>\S+) failed there/;
/** Only rejoining resolves a failure. A cleanup does not, because the cluster never cancels a fence request. */
const nodeJoinedPattern = /Node (?<guest>\S+) state is now member/;

/**
 * Finds the failures that triggered fencing in a Pacemaker journal.
 * @returns the failures whose guest has not yet rejoined (`open`), and whether any occurred at all (`ever`)
 */
export function parseFenceTriggers(journal: string): {
  readonly open: readonly FenceTriggeringFailure[];
  readonly ever: boolean;
} {
  const open = new Map<string, FenceTriggeringFailure>();
  let ever = false;
  for (const line of journal.split('\n')) {
    open.delete(nodeJoinedPattern.exec(line)?.groups?.guest ?? '');
    const isStop = failedStopPattern.test(line);
    const { guest, resource } = (isStop ? failedStopPattern : willBeFencedPattern).exec(line)?.groups ?? {};
    if (guest === undefined || resource === undefined) continue;
    ever = true;
    // Clone instances are named db:0, db:1 and so on.
    if (!open.get(guest)?.isStop) open.set(guest, { guest, resource: resource.replace(/:\d+$/, ''), isStop });
  }
  return { open: [...open.values()], ever };
}

/** @param extraArgs - additional journalctl(1) options */
async function readJournal(guest: HostReader, ...extraArgs: readonly string[]) {
  const daemons = ['-t', 'pacemaker-attrd', '-t', 'pacemaker-schedulerd'];
  const pattern = '#stop_0|will be fenced|state is now member';
  const { stdout } = await guest.read([
    'journalctl',
    '-q',
    '--no-pager',
    '-o',
    'cat',
    ...daemons,
    ...extraArgs,
    '-g',
    pattern,
  ]);
  return parseFenceTriggers(stdout);
}

/** A guest where Pacemaker is responding, and its view of the cluster. */
export interface RespondingNode {
  readonly guest: HostReader;
  readonly state: PacemakerState;
}

/** Finds the first guest where Pacemaker responds. Prefers a quorate one, as a joining node has no state yet. */
export async function findRespondingNode({ on }: HostReaders, { guests }: Lab): Promise<RespondingNode | undefined> {
  const query = async ({ name }: { readonly name: string }) => {
    const state = await readIfReachable(() => readPacemakerState(on(name)));
    return state ? [{ guest: on(name), state }] : [];
  };
  // The first guest usually responds, so only query the others if necessary.
  const [first] = (await Promise.all(guests.slice(0, 1).map(query))).flat();
  if (first?.state.quorate) return first;
  const others = (await Promise.all(guests.slice(1).map(query))).flat();
  return others.find(({ state }) => state.quorate) ?? first ?? others[0];
}

/** A guest that the cluster has fenced, or is about to fence, because of a resource. */
export interface FencedGuest extends FenceTriggeringFailure {
  /** `doomed`: not fenced yet. `away`: unreachable. `back`: rebooted, but not running Pacemaker. */
  readonly is: 'doomed' | 'away' | 'back';
}

const readJournals = ({ on }: HostReaders, { guests }: Lab) =>
  Promise.all(guests.map(async ({ name }) => ({ name, ...(await readIfReachable(() => readJournal(on(name)))) })));

/** Whether a resource has ever caused one of the lab's guests to be fenced. */
export const hasResourceCausedFencing = async (readers: HostReaders, lab: Lab): Promise<boolean> =>
  (await readJournals(readers, lab)).some(({ ever }) => ever);

/** Reads which guests are out of the cluster because of a resource failure. */
export async function readFencedGuests(
  readers: HostReaders,
  lab: Lab,
  state: PacemakerState,
): Promise<readonly FencedGuest[]> {
  const { on } = readers;
  const { online, unclean } = state;
  const absent = lab.guests.map(({ name }) => name).filter((name) => !online.includes(name) || unclean.includes(name));
  const journals = await readJournals(readers, lab);
  const fenced = absent.map(async (guest): Promise<readonly FencedGuest[]> => {
    // Other absent guests may not have seen this one rejoin.
    const witnesses = journals.filter(({ name }) => name === guest || [...online, ...unclean].includes(name));
    const failures = witnesses.flatMap(({ open = [] }) => open.filter((entry) => entry.guest === guest));
    const failure = failures.find(({ isStop }) => isStop) ?? failures[0];
    if (!failure) return [];
    const unit = await readIfReachable(() => readUnitState(on(guest), 'pacemaker'));
    const isUnclean = unclean.includes(guest);
    if (!unit) return [{ ...failure, is: isUnclean ? 'doomed' : 'away' }];
    if (unit.isOff) return [{ ...failure, is: isUnclean ? 'doomed' : 'back' }];
    // Pacemaker is running, so the guest either has not been fenced yet or has rebooted and is about to rejoin.
    const thisBoot = await readIfReachable(() => readJournal(on(guest), '-b'));
    return isUnclean && thisBoot?.open.some((entry) => entry.guest === guest) ? [{ ...failure, is: 'doomed' }] : [];
  });
  return (await Promise.all(fenced)).flat();
}

/** Explains why the cluster fenced a guest. */
export function describeFencedGuest({ guest, resource, isStop, is }: FencedGuest): string {
  const what = isStop ? `${resource} failed to stop` : `${resource} failed`;
  return `${what} on ${guest}, so the cluster ${is === 'doomed' ? 'is fencing' : 'fenced'} ${guest}`;
}
