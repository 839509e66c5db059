import { dirname } from 'node:path';
import { LabError } from '../model/errors.ts';
import {
  type LabRegistryEntry,
  type MachineRegistryEntry,
  readUnusableLabEntries,
  readUnusableMachineEntries,
} from './registry.ts';
import { emitNotice, type Session } from './session.ts';
import type { PlaceEntry } from './place.ts';
import { type Advice, type Hint } from '../model/hint.ts';

/** A row of `lab list`. Its keys are public through `lab list --json` and must not be renamed. */
export interface ListedLab {
  readonly name: string;
  /** "running": at least one guest is running. "unknown": the host did not respond in time. */
  readonly state: 'running' | 'off' | 'unknown';
  /** How many guests the lab has. */
  readonly guests?: number;
  readonly hypervisor?: string;
  /** `here`, or the value of `--host`. */
  readonly host: string;
  /** The directory containing lab.yaml, which may no longer exist. Undefined for the default lab. */
  readonly directory?: string;
  /** Disk usage in bytes, excluding images shared between labs. */
  readonly disk?: number;
  /** Set if the lab belongs to another user. */
  readonly owner?: string;
  /** Set for the simulated lab, which `--cookbook` selects. */
  readonly simulated?: true;
  /** Why the state is unknown. */
  readonly why?: string;
}

export interface LabListing {
  readonly labs: readonly ListedLab[];
  readonly others: readonly InaccessibleLab[];
}

/** A running lab that belongs to root or another user, or that uses a different state directory. */
export interface InaccessibleLab {
  readonly name: string;
  /** Undefined for the current user. */
  readonly owner?: string;
  /**
   * Says how to use the lab.
   * @param sudoCommand - the command to suggest if it belongs to root
   */
  readonly formatAccessHint: (sudoCommand?: Advice) => Hint;
}

/** `lab list` must finish within 3 s, including Node's startup time. */
const responseTimeoutMs = 2200;

/**
 * Lists the user's labs by name, with their states. Hosts are queried in parallel, and ssh never prompts.
 * A notice reports each unusable registry entry.
 * @param servers - additional servers to query
 */
export async function listLabs(session: Session, servers: readonly MachineRegistryEntry[] = []): Promise<LabListing> {
  const deadline = AbortSignal.timeout(responseTimeoutMs);
  const list = async ({ load }: PlaceEntry) => (await (await load()).listLabs?.(session, deadline, servers)) ?? [];
  const listings = (await Promise.all(session.places.map(list))).flat();
  const found = listings.flatMap(({ labs }) => labs);
  const unusable = readUnusableLabEntries(session.env);
  for (const { error } of [...unusable, ...readUnusableMachineEntries(session.env)])
    emitNotice(session, error.explain());
  const unread = unusable
    .map(({ name, where }): ListedLab => ({ name, state: 'unknown', host: formatListedHost(where) }))
    .filter((row) => !found.some(({ name, host }) => name === row.name && host === row.host));
  return {
    labs: [...found, ...unread].toSorted((a, b) => a.name.localeCompare(b.name)),
    others: listings.flatMap(({ others }) => others),
  };
}

const formatListedHost = (where: string) => (['sandbox', 'local'].includes(where) ? 'here' : where);

/** Builds a row from the registry entry alone. */
export function toListedLab({ name, guests, hypervisor, where, file }: LabRegistryEntry): ListedLab {
  return {
    name,
    state: 'unknown',
    guests,
    hypervisor,
    host: formatListedHost(where),
    directory: file && dirname(file),
  };
}

/** Builds the rows of labs whose host could not be read. Rethrows an error that is a bug. */
export function toUnknownLabs(
  entries: readonly LabRegistryEntry[],
  error: unknown,
  deadline: AbortSignal,
): readonly ListedLab[] {
  if (!(error instanceof LabError)) throw error;
  const why = (where: string) => (deadline.aborted ? `${where} did not respond in time` : error.message);
  return entries.map((entry) => ({ ...toListedLab(entry), why: why(entry.where) }));
}
