import { scanGuestSshAddresses } from '../../drivers/checks/addresses.ts';
import { type DoctorFinding, formatFixHint } from '../../drivers/checks/check.ts';
import { describeOomKills, readOomKills } from '../../drivers/checks/memory.ts';
import {
  listDoctorChecks,
  listFencingPathChecks,
  diagnoseFindings,
  runDoctorChecks,
  findPermanentCause,
} from './run-checks.ts';
import { createStepReaders } from '../../engine/readers.ts';
import { type LabError, NotReadyError, RefusedError, UnreachableError } from '../../model/errors.ts';
import type { Evidence, Step, HostReaders, Task } from '../../model/step.ts';
import { type Lab, scopeLabToHost } from '../../config/lab.ts';
import { getDrivers } from '../../drivers/index.ts';
import type { StallOptions } from '../../engine/stalls.ts';
import type { HostName } from '../../model/host.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labCommand, type Hint } from '../../model/hint.ts';

/**
 * Checks from the host that a guest is running and responsive, before logging in. Does nothing for a host's name.
 * @throws NotReadyError if the guest is not running
 * @throws UnreachableError if it is not responding
 */
export async function assertGuestResponds(lab: Lab, readers: HostReaders, name: HostName): Promise<void> {
  const guest = lab.guests.find((candidate) => candidate.name === name);
  if (!guest) return;
  if (!(await getDrivers(lab).hypervisor.isRunning(readers, guest)))
    throw new NotReadyError(name, `${name} is not running`);
  if (!(await scanGuestSshAddresses(readers.host, lab)).has(guest.address))
    throw new UnreachableError(name, `${guest.address} is not responding`);
}

/**
 * Creates readers for doctor checks. They fail fast for unresponsive guests, where ssh would block for a minute.
 */
export function createDoctorReaders({ lab, hosts }: Pick<LabContext, 'lab' | 'hosts'>): HostReaders {
  // A stub is enough: the readers need only the step's host.
  const step = { id: 'doctor', on: lab.firstHost.name } as Step;
  const readers: HostReaders = createStepReaders(step, {
    hosts,
    readCache: new Map(),
    gate: (name) => assertGuestResponds(lab, readers, name),
  });
  return readers;
}

/** Runs all doctor checks and probes the path that a fence request takes. */
export const collectDoctorFindings = (context: Pick<LabContext, 'lab' | 'hosts'>): Promise<readonly DoctorFinding[]> =>
  runDoctorChecks(scopeLabToHost(context.lab), createDoctorReaders(context), (name) => context.hosts.host(name));

/** Lists the guests in which the kernel is known to have killed a process for lack of memory. */
export async function listOutOfMemoryGuests(
  context: Pick<LabContext, 'lab' | 'hosts'>,
  guests = context.lab.guests,
  readers: Pick<HostReaders, 'on'> = createDoctorReaders(context),
): Promise<readonly string[]> {
  const { affected } = await readOomKills(readers, guests, getDrivers(context.lab).hypervisor.hasOomKill);
  return affected.map(({ name }) => name);
}

/** Whether a step runs on a guest or starts one. */
const involvesGuest = ({ guests }: Lab, { on, provides = [] }: Step<Task>) =>
  guests.some(({ name }) => [on, provides].flat().includes(name));

/** Returns a hint if a step may have failed because a guest ran out of memory. */
export async function explainStepFailure(
  context: Pick<LabContext, 'lab' | 'hosts'>,
  step: Step,
): Promise<Hint | undefined> {
  if ('plan' in step && !involvesGuest(context.lab, step)) return undefined;
  return describeOomKills(await listOutOfMemoryGuests(context));
}

/** Creates the options that let a run consult the doctor when a wait stalls. */
export function createStallOptions(context: Pick<LabContext, 'lab' | 'hosts'>, mayRerunSteps: boolean): StallOptions {
  const { lab } = context;
  async function search(): Promise<LabError | undefined> {
    const readers = createDoctorReaders(context);
    const checks = (await listDoctorChecks(scopeLabToHost(lab), readers)).filter(({ isExpensive }) => !isExpensive);
    const cause = findPermanentCause(await Promise.all(checks.map((check) => check.run(readers))));
    return cause && new RefusedError(`${cause.message} (${cause.name})`, formatFixHint(cause.fix));
  }
  // Concurrent waits share one diagnosis.
  let current: Promise<LabError | undefined> | undefined;
  return {
    mayRerunSteps,
    // Containers boot within seconds and can be queried for their boot state. Diagnosis takes longer with more
    // guests.
    thresholdMs: lab.guestCapabilities.mayStall ? 60_000 : Math.min(60_000, Math.max(10_000, 2000 * lab.guests.length)),
    async findPermanentCause(step) {
      // The doctor cannot diagnose waits that involve no guest, such as waiting for an installer.
      if (!involvesGuest(lab, step)) return undefined;
      return (current ??= search().finally(() => (current = undefined)));
    },
  };
}

/**
 * Adds the root cause and fix, as `lab doctor` would report them, to a failed fence test's evidence. Runs only the
 * fencing path checks: the doctor's own probe would spend half a minute reproducing the failure.
 */
export async function addRootCauseToEvidence(
  context: Pick<LabContext, 'lab' | 'hosts'>,
  evidence: Evidence,
): Promise<Evidence> {
  const readers = createDoctorReaders(context);
  const checks = listFencingPathChecks(scopeLabToHost(context.lab));
  const { cause, layer } = diagnoseFindings(await Promise.all(checks.map((check) => check.run(readers))));
  if (!cause || layer === undefined) return evidence;
  return {
    ...evidence,
    layer,
    message: `${cause.message} (${cause.name}); the fence test reported: ${evidence.message}`,
    hint: advise(
      formatFixHint(cause.fix),
      cause.fix.change ? advise('\nto apply this fix automatically, run: ', labCommand('doctor', '--fix')) : '',
    ),
  };
}
