import { applyOciDigests } from '../config/oci.ts';
import type { Lab } from '../config/lab.ts';
import { Journal } from '../engine/journal.ts';
import type { LabError } from '../model/errors.ts';
import type { HostName, HostPool } from '../model/host.ts';
import { readAppliedLabFile, resolveAppliedLab, selectExistingLab } from './applied-lab.ts';
import type { LabContext, OpenContextOptions } from './context.ts';
import { LabCreatorFile } from './creator-file.ts';
import { findLab, getLabFilePath } from './find-lab.ts';
import { assertHostFormatSupported } from './host-format.ts';
import { createInvalidHostError, parseHostLocation } from './host-location.ts';
import { parseSelectedLabFile } from './lab-file.ts';
import { createLockTaker } from './lab-lock.ts';
import { explainErrorIfLabAbsent } from './lab-not-found.ts';
import { readGuestsAndHostAddresses } from './read-hosts.ts';
import { type LabRegistryEntry, findLabRegistryEntry, getLabJournalPath, readLabRegistry } from './registry.ts';
import { type ResolvedSession, type Session, assertNotInterrupted, emitNotice } from './session.ts';
import { readKeptDefinition } from './shipped-definitions.ts';

/**
 * Opens a context, runs `work` and closes the connections, which also releases the lock.
 * @throws InvalidInputError
 */
export async function withLabContext<T>(
  session: Session,
  work: (context: LabContext) => Promise<T>,
  options?: OpenContextOptions,
): Promise<T> {
  const context = await openLabContext(session, options);
  try {
    return await work(context);
  } catch (original) {
    const error = await context.place.explainError(original);
    throw options?.builds ? error : await explainErrorIfLabAbsent(context, error);
  } finally {
    await context.hosts.close();
  }
}

/**
 * Selects a lab, loads its lab.yaml, connects to its hosts and resolves it. The caller must close `hosts`.
 * @throws InvalidInputError
 * @throws NewerFormatError if a newer version of lab has updated the lab
 * @throws LockHeldError if the lock is requested, and another run holds it
 */
export async function openLabContext(baseSession: Session, options: OpenContextOptions = {}): Promise<LabContext> {
  assertNotInterrupted(baseSession);

  // 1. Select the lab from the options, the current directory and the lab registry.
  const entries = readLabRegistry(baseSession.env);
  const session = { ...baseSession, chosen: findLab(baseSession, entries) };

  // 2. Load its lab.yaml, which says where the hosts are.
  const resolveLab = parseSelectedLabFile(session.chosen, session);
  const written = resolveLab();
  const entry = findLabRegistryEntry(written, entries);

  // 3. Connect. The place determines the hypervisor and the host count.
  const { provider, discovery } = await discoverPlace(written, session, entry);
  const located = resolveLab(discovery);
  const place = await provider.open(located, session, discovery, options);
  const { hosts, timeoutScale, pause } = place;
  cancelOnForcedStop(session, new WeakRef(hosts));
  try {
    if (options.builds) {
      await place.approveWrites({ yes: options.yes });
      await place.assertHostsCanStart(session);
    }
    const poweredOff = await place.findPoweredOffHosts(options);
    const down = new Map([...discovery.unreachableHosts, ...poweredOff]);
    const unreachableHosts = down.size < located.hosts.length ? down : new Map<HostName, LabError>();
    const reachable = located.hosts.filter(({ name }) => !unreachableHosts.has(name));
    const takeLock = createLockTaker({ session, place, unreachableHosts }, options);
    if (options.locked) await takeLock();
    await assertHostFormatSupported(place, unreachableHosts);

    // 4. Resolve the lab against the existing guests. They keep their addresses, so logins cannot be set up earlier.
    const digests = await place.inspectHosts(reachable, options);
    // A host that lab has created may be off.
    const fallback = located.ownsHosts ? entry?.source : undefined;
    const [guests, appliedSource] = await Promise.all([
      readGuestsAndHostAddresses(hosts, located, reachable),
      readAppliedLabFile(hosts.host((reachable[0] ?? located.firstHost).name), located, fallback),
    ]);
    const creatorFile = new LabCreatorFile(place.machines[0], place.creatorPath, session.chosen);
    const chosen = await readKeptDefinition(session.chosen, appliedSource, () => creatorFile.read(hosts));
    if (chosen) return await hosts.close().then(() => openLabContext({ ...session, chosen }, options));
    const found = { ...discovery, ...guests };
    const desired = applyOciDigests(resolveLab(found), digests);
    const getAppliedLab = () => resolveAppliedLab(session, appliedSource, desired, found);
    const lab = options.ignoresEdits ? selectExistingLab(getAppliedLab(), desired) : desired;
    place.setGuests([...lab.guests, ...lab.leaving]);
    if (options.builds) await place.assertWithinLimits(lab);

    const journal = new Journal(getLabJournalPath(lab, session.env), (message) => emitNotice(session, message));
    const connected = { place, hosts, unreachableHosts, isOff: poweredOff.size > 0, timeoutScale, pause, takeLock };
    return { session, lab, getAppliedLab, journal, creatorFile, ...connected };
  } catch (original) {
    const error = await place.explainError(original);
    await hosts.close();
    throw error;
  }
}

/**
 * Finds the first place that accepts a lab's hosts.
 * @throws InvalidInputError if there is none
 */
async function discoverPlace(lab: Lab, session: ResolvedSession, entry: LabRegistryEntry | undefined) {
  const { at = '' } = lab.firstHost;
  const source = session.host === undefined ? getLabFilePath(session.chosen) : '--host';
  const where = parseHostLocation(lab.firstHost.at, source);
  const kind = where.is === 'directory' ? where.scheme : where.is;
  for (const { load } of session.places.filter(({ locations }) => locations.includes(kind))) {
    const provider = await load();
    const discovery = await provider.discover(lab, session, entry);
    if (discovery) return { provider, discovery };
  }
  throw createInvalidHostError(at, source);
}

/** Cancels the hosts' commands on a forced stop. The reference is weak because a session may open many contexts. */
function cancelOnForcedStop({ broken }: Session, hosts: WeakRef<HostPool>): void {
  broken?.addEventListener('abort', () => hosts.deref()?.kill());
}
