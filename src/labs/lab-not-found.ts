import type { Guest, Lab } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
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
import type { HostPool } from '../model/host.ts';
import type { SandboxPaths } from '../places/sandbox/host/paths.ts';
import { formatSudoRerunCommand } from '../places/sandbox/namespaces.ts';
import {
  findOtherUserSandboxHint,
  formatSandboxAccessHint,
  readRunningSandboxes,
} from '../places/sandbox/running-sandboxes.ts';
import { emitNotice, appendLabSelectionFlags, type Session } from './session.ts';

/** The parts of a context needed to check whether a lab exists. */
export interface LookupContext {
  readonly session: Session;
  readonly lab: Lab;
  readonly hosts: HostPool;
  readonly sandbox: SandboxPaths | undefined;
}

/**
 * Whether the lab's sandbox has neither files nor a running process. Always false on user-provided hosts, where
 * manually created guests also count as a lab.
 */
export async function isLabAbsent({ hosts, sandbox }: LookupContext): Promise<boolean> {
  if (!sandbox) return false;
  const host = hosts.host(sandbox.machine.name);
  if (await host.stat(sandbox.state)) return false;
  return !(await readRunningSandboxes(host, sandbox.machine)).some(({ paths }) => paths.state === sandbox.state);
}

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
      .map((other) => formatSandboxAccessHint(other, other.name === lab.name ? formatSudoRerunCommand() : undefined)),
    ...(labs.some(({ simulated }) => simulated) ? ['to see the simulated lab, run: lab status --cookbook'] : []),
    ...(suggestUp ? [`to create ${lab.name}, run: ${appendLabSelectionFlags('lab up', session)}`] : []),
  ];
  return new LabNotFoundError(
    lab.name,
    `no lab named ${lab.name} found on ${formatLabLocation(lab)}`,
    hint.join('\n  '),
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
  if (!(error instanceof LabError) || isSelfExplanatory || !(await isLabAbsent(context))) return error;
  if (error instanceof NotReadyError) return createLabNotFoundError(context);
  if (readLabRegistry(context.session.env).length > 0) await notifyIfLabAbsent(context);
  return error;
}

/** Whether a lab on user-provided hosts has no state there: it has never been provisioned, or has been destroyed. */
async function isUnprovisioned({ lab, hosts, sandbox }: LookupContext): Promise<boolean> {
  const hasNoState = async () => !(await hosts.host(lab.firstHost.name).stat(getHostPaths(lab).state));
  return !sandbox && (await readIfReachable(hasNoState)) === true;
}

/** Whether there is no trace of the lab. On user-provided hosts, guests that were created by hand count as a lab. */
export async function isLabMissing(context: LookupContext): Promise<boolean> {
  if (!(await isUnprovisioned(context))) return isLabAbsent(context);
  const { lab, hosts } = context;
  const { readState } = getDrivers(lab).hypervisor;
  const isMissing = (guest: Guest) => readIfReachable(async () => !(await readState(hosts.host(guest.host), guest)));
  return (await Promise.all(lab.guests.map(isMissing))).every(Boolean);
}

/**
 * Notifies the user if this lab has never been provisioned on its user-provided hosts. Does so only if there are
 * other labs that might have been intended.
 */
export async function notifyIfNeverProvisioned(context: LookupContext): Promise<void> {
  if (readLabRegistry(context.session.env).length > 0 && (await isUnprovisioned(context)))
    emitNotice(context.session, (await createLabNotFoundError(context, false)).explain(String));
}

/** @throws LabError if the lab does not exist */
export async function assertLabExists(context: LookupContext): Promise<void> {
  if (await isLabAbsent(context)) throw await createLabNotFoundError(context);
}

/**
 * Like `assertLabExists`, but only emits a notice. For commands that scripts use for cleanup, which must succeed
 * without a lab.
 * @returns whether the lab is absent
 */
export async function notifyIfLabAbsent(context: LookupContext): Promise<boolean> {
  if (!(await isLabAbsent(context))) return false;
  if (context.session.onEvent)
    emitNotice(context.session, (await createLabNotFoundError(context, false)).explain(String));
  return true;
}

/** Notifies the user if a sandbox with this lab's name belongs to another user. */
export async function notifyIfOwnedByOtherUser(
  { session, hosts }: LookupContext,
  sandbox: SandboxPaths,
): Promise<void> {
  const elsewhere = await findOtherUserSandboxHint(hosts.host(sandbox.machine.name), sandbox);
  if (elsewhere !== undefined) emitNotice(session, elsewhere);
}
