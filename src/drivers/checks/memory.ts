import type { Guest, LabOnHost } from '../../config/lab.ts';
import { hasCountedOomKill } from '../../facts/oom-kills.ts';
import { LabError } from '../../model/errors.ts';
import type { HostReader } from '../../model/host.ts';
import type { HostReaders } from '../../model/step.ts';
import { joinWithAnd } from '../../util/text.ts';
import {
  brokenResult,
  catchLabError,
  type Problem,
  createDoctorCheck,
  type DoctorCheck,
  joinNames,
  okResult,
  unknownResult,
} from './check.ts';
import { labRestart, type Hint, advise } from '../../model/hint.ts';

/** Reads from a guest's host whether the OOM killer has struck in it. Undefined if the host does not count that. */
export type OomKillReader = (host: HostReader, guest: Guest) => Promise<boolean | undefined>;

/**
 * Reads in which guests the kernel has killed a process for lack of memory.
 * @param readFromHost - omitted for guests with their own kernel, which counts the kills since it booted
 * @returns those guests, and the guests for which it cannot be determined
 */
export async function readOomKills(
  { on }: Pick<HostReaders, 'on'>,
  guests: readonly Guest[],
  readFromHost?: OomKillReader,
) {
  const read = async (guest: Guest) =>
    readFromHost ? readFromHost(on(guest.host), guest) : hasCountedOomKill(on(guest.name), '/proc/vmstat');
  const results = await Promise.all(guests.map((guest) => catchLabError(() => read(guest))));
  return {
    affected: guests.filter((_, n) => results[n] === true),
    unknown: guests.filter((_, n) => results[n] === undefined || results[n] instanceof LabError),
  };
}

function createOomCause(guests: readonly string[]): Problem {
  const keys = joinWithAnd(guests.map((name) => `guests.${name}.memory`));
  return {
    name: 'out-of-memory',
    message: `the kernel killed a process on ${joinWithAnd(guests)} for lack of memory`,
    fix: { message: `raise ${keys} in lab.yaml, then restart the guests`, command: labRestart },
  };
}

/** Describes the OOM kills in these guests and how to prevent them. Undefined if there are no guests. */
export function describeOomKills(guests: readonly string[]): Hint | undefined {
  if (guests.length === 0) return undefined;
  const { message, fix } = createOomCause([...new Set(guests)]);
  return advise(`${message}; `, fix.message, ': ', fix.command);
}

/** Checks that no guest has run out of memory, which would look like a failure of the software in it. */
export const guestMemoryCheck = (lab: LabOnHost, readFromHost?: OomKillReader): DoctorCheck =>
  createDoctorCheck('memory', lab, async (readers) => {
    const { affected, unknown } = await readOomKills(readers, lab.guests, readFromHost);
    if (affected.length > 0)
      return brokenResult(`OOM kills on ${joinNames(affected)}`, createOomCause(affected.map(({ name }) => name)));
    if (unknown.length > 0) return unknownResult(`no OOM kill counter could be read for ${joinNames(unknown)}`);
    return okResult('no OOM kills', 'no process was killed for lack of memory');
  });
