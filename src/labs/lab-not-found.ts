import type { Guest } from '../config/lab.ts';
import { getDrivers } from '../drivers/index.ts';
import { type ListedLab, listLabs } from './list.ts';
import { readLabRegistry } from './registry.ts';
import { formatLabLocation } from './host-location.ts';
import {
  readIfReachable,
  InterruptedError,
  LabError,
  NotReadyError,
  RunFailedError,
  UnreachableError,
  UnsuitableMachineError,
} from '../model/errors.ts';
import { getSudoRerunCommand, emitNotice } from './session.ts';
import type { LabContext } from './context.ts';
import { advise, labUp, otherLabCommand, joinHints } from '../model/hint.ts';

type LookupContext = Pick<LabContext, 'session' | 'lab' | 'hosts' | 'place'>;

/** The lab does not exist. The hint lists the labs that do. */
class LabNotFoundError extends NotReadyError {}

/**
 * Creates the error for a lab that does not exist.
 * @param suggestUp - whether the hint suggests `lab up`
 */
export async function createLabNotFoundError(
  { session, lab }: LookupContext,
  suggestUp = session.name === undefined,
): Promise<LabError> {
  const { labs, others } = await listLabs(session);
  const userLabs = labs.filter(({ owner, simulated }) => owner === undefined && !simulated);
  const hint = [
    ...(userLabs.length > 0 ? ['existing labs (select one with --name NAME):', ...userLabs.map(formatLab)] : []),
    ...others
      .filter(({ name, owner }) => name === lab.name || owner === 'root')
      .map((other) => other.formatAccessHint(other.name === lab.name ? getSudoRerunCommand() : undefined)),
    ...(labs.some(({ simulated }) => simulated)
      ? [advise('to see the simulated lab, run: ', otherLabCommand('status', '--cookbook'))]
      : []),
    ...(suggestUp ? [advise(`to create ${lab.name}, run: `, labUp)] : []),
  ];
  return new LabNotFoundError(
    lab.name,
    `no lab named ${lab.name} found on ${formatLabLocation(lab)}`,
    joinHints(hint, '\n  '),
  );
}

function formatLab({ name, state, host, directory }: ListedLab): string {
  const location = host === 'here' ? '' : ` on ${host}`;
  return `  ${name}: ${state}${location}${directory === undefined ? '' : `, created from ${directory}`}`;
}

/**
 * Returns the error to report in place of `error`. If the lab does not exist, "sandbox is not running" becomes "no
 * lab named …". Other errors are preceded by a list of the user's labs, in case one of those was intended.
 */
export async function explainErrorIfLabAbsent(context: LookupContext, error: unknown): Promise<unknown> {
  const isSelfExplanatory = [
    LabNotFoundError,
    UnreachableError,
    InterruptedError,
    RunFailedError,
    UnsuitableMachineError,
  ].some((kind) => error instanceof kind);
  if (!(error instanceof LabError) || isSelfExplanatory || !(await context.place.isAbsent())) return error;
  if (error instanceof NotReadyError) return createLabNotFoundError(context);
  if (readLabRegistry(context.session.env).length > 0) await notifyIfLabAbsent(context);
  return error;
}

/**
 * Reads the state of a guest's domain. A lab that was never provisioned may share its guests' names with another lab.
 * @returns undefined if there is no domain, or only that other lab's
 */
export async function readGuestState({ lab, hosts, place }: LookupContext, guest: Guest): Promise<string | undefined> {
  const { readState, readOwner } = getDrivers(lab).hypervisor;
  const host = hosts.host(guest.host);
  const [state, isUnprovisioned] = await Promise.all([readState(host, guest), place.isUnprovisioned()]);
  if (state === undefined || !isUnprovisioned) return state;
  const owner = await readOwner(host, guest);
  return owner === undefined || owner === lab.name ? state : undefined;
}

/** Whether there is no trace of the lab. On user-provided hosts, guests that were created by hand count as a lab. */
export async function isLabMissing(context: LookupContext): Promise<boolean> {
  if (!(await context.place.isUnprovisioned())) return context.place.isAbsent();
  const isMissing = (guest: Guest) => readIfReachable(async () => !(await readGuestState(context, guest)));
  return (await Promise.all(context.lab.guests.map(isMissing))).every(Boolean);
}

/**
 * Notifies the user if this lab has never been provisioned on its user-provided hosts. Does so only if there are
 * other labs that might have been intended.
 */
export async function notifyIfNeverProvisioned(context: LookupContext): Promise<void> {
  if (readLabRegistry(context.session.env).length > 0 && (await context.place.isUnprovisioned()))
    emitNotice(context.session, (await createLabNotFoundError(context, false)).explain());
}

/** @throws LabError if the lab does not exist */
export async function assertLabExists(context: LookupContext): Promise<void> {
  if (await context.place.isAbsent()) throw await createLabNotFoundError(context);
}

/**
 * Like `assertLabExists`, but only emits a notice. For commands that scripts use for cleanup, which must succeed
 * without a lab.
 * @returns whether the lab is absent
 */
export async function notifyIfLabAbsent(context: LookupContext): Promise<boolean> {
  if (!(await context.place.isAbsent())) return false;
  if (context.session.onEvent) emitNotice(context.session, (await createLabNotFoundError(context, false)).explain());
  return true;
}

/** Notifies the user if a lab with this name belongs to another user. */
export async function notifyIfOwnedByOtherUser({ session, place }: LookupContext): Promise<void> {
  const elsewhere = await place.findOtherOwnerHint();
  if (elsewhere !== undefined) emitNotice(session, elsewhere);
}
