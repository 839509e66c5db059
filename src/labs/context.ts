import type { Lab } from '../config/lab.ts';
import { type Journal } from '../engine/journal.ts';
import { invalidInput } from '../model/errors.ts';
import type { HostPool, Lock } from '../model/host.ts';
import { type LabCreatorFile } from './creator-file.ts';
import type { Place, UnreachableHosts } from './place.ts';
import { type ResolvedSession, toQuietSession } from './session.ts';
import { advise, labCommand } from '../model/hint.ts';

/** A lab resolved against the current state of its hosts, with open connections to them (open.ts). */
export interface LabContext {
  readonly session: ResolvedSession;
  readonly lab: Lab;
  /** Returns the lab as the last `lab up` applied it. Undefined if that is unknown, or if lab.yaml is unchanged. */
  readonly getAppliedLab: () => Lab | undefined;
  readonly place: Place;
  readonly hosts: HostPool;
  /**
   * The unreachable hosts, which commands skip, and their errors. Empty if every host is unreachable, since a
   * command cannot skip them all.
   */
  readonly unreachableHosts: UnreachableHosts;
  /** Whether `Place.findPoweredOffHosts` has found any. */
  readonly isOff: boolean;
  readonly journal: Journal;
  readonly creatorFile: LabCreatorFile;
  /** Returns the factor by which timeouts are multiplied (engine/engine-options.ts). */
  readonly timeoutScale: () => Promise<number>;
  /** The minimum polling interval, in milliseconds. */
  readonly pause: number;
  /**
   * Acquires the lab lock. Later calls return the same lock until it is released.
   * @throws LockHeldError if another run holds it
   */
  readonly takeLock: () => Promise<Lock>;
}

/** The experiment on whose behalf the lock is acquired. */
export interface ExperimentClaim {
  /** Identifies the experiment to other commands: `lab check`. */
  readonly command: string;
  /**
   * - `test-run`: `lab check` or `lab test`.
   * - `external-test`: a test that another program runs. It waits for the lock, because runners start tests in
   *   parallel. It then keeps out only these two kinds, since its own commands look like anyone else's.
   */
  readonly kind?: 'test-run' | 'external-test';
  /** The keys of the runs that may still change the lab. */
  readonly admits: readonly string[];
}

export interface OpenContextOptions {
  /**
   * Whether to acquire the lock before reading the hosts, so that no other run can change the guests in between.
   */
  readonly locked?: boolean;
  /** The experiment that the lock is acquired for, if any. */
  readonly experiment?: ExperimentClaim;
  /** Whether the command modifies the hosts and may therefore start their daemons. Implied by `locked`. */
  readonly changes?: boolean;
  /** Whether the command creates and starts the hosts if necessary. */
  readonly builds?: boolean;
  /** Approves the `directory` setting without prompting. */
  readonly yes?: boolean;
  /** Whether the command destroys the lab. Only then may the requested hypervisor differ from the existing one. */
  readonly destroys?: boolean;
  /** Whether the command ignores edits to lab.yaml that still await a restart or a rebuild. */
  readonly ignoresEdits?: boolean;
}

/** How to handle a request for approval. */
export interface ApprovalOptions {
  /** Approves without prompting. */
  readonly yes?: boolean;
  /** Reports the request without prompting or recording anything. */
  readonly dryRun?: boolean;
}

/** Returns a copy of the context for background work, which emits no events and cannot prompt. */
export const toQuietContext = (context: LabContext): LabContext => ({
  ...context,
  session: toQuietSession(context.session),
});

/**
 * Refuses a command that needs real guests, if the lab has none.
 * @param limitation - completes the sentence "a simulated host …"
 * @throws InvalidInputError
 */
export function assertRealGuests({ place }: LabContext, command: string, limitation: string): void {
  if (place.capabilities.hasRealGuests) return;
  const hint = advise('to create a lab with real guests, run: ', labCommand('up', '--host', 'sandbox'));
  throw invalidInput(command, `a simulated host ${limitation}`, hint);
}
