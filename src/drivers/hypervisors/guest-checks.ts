import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  type DoctorCheck,
  createDoctorCheck,
  createCommandFix,
  okResult,
} from '../checks/check.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import type { HostReader } from '../../model/host.ts';
import type { HostReaders } from '../../model/step.ts';
import { chapterIds } from '../../model/ids.ts';
import { type HypervisorDriver, isDomainAlive, type DomainAction } from './hypervisor-driver.ts';
import { labUp } from '../../model/hint.ts';

type Tool = Pick<HypervisorDriver, 'argv' | 'readState'>;

/**
 * Checks that all guests are running.
 * @param createCauseFinder - provides hypervisor-specific causes, which take precedence
 */
export const guestsRunningCheck = (
  lab: LabOnHost,
  tool: Tool,
  createCauseFinder?: (host: HostReader) => Promise<(guest: Guest, state: string | undefined) => Problem | undefined>,
): DoctorCheck =>
  createDoctorCheck('guests', lab, async ({ host }) => {
    const [findSpecificCause, ...states] = await Promise.all([
      createCauseFinder?.(host),
      ...lab.guests.map((guest) => tool.readState(host, guest)),
    ]);
    const observed = lab.guests.map(({ name }, n) => `${name} ${states[n] ?? 'absent'}`).join(', ');
    for (const [n, guest] of lab.guests.entries()) {
      const cause = findSpecificCause?.(guest, states[n]) ?? findStateCause(tool, guest, states[n]);
      if (cause) return brokenResult(observed, cause);
    }
    return okResult(observed, 'the fence daemon can power off the guests');
  });

/**
 * Returns a cause if a guest's domain has a different UUID from the one in lab.yaml.
 * @param actual - undefined if there is no domain
 */
export function findUuidMismatch(
  { name, uuid }: Guest,
  actual: string | undefined,
  fix: Problem['fix'],
): Problem | undefined {
  if (actual === undefined || actual.toLowerCase() === uuid.toLowerCase()) return undefined;
  return { name: 'uuid-differs', message: `domain ${name} has UUID ${actual}, but lab.yaml specifies ${uuid}`, fix };
}

function findStateCause({ argv }: Tool, guest: Guest, state: string | undefined): Problem | undefined {
  const { name, host: where } = guest;
  if (state === undefined) {
    const message = `domain ${name} is not defined on ${where}`;
    return { name: 'guest-not-defined', message, fix: { message: 'create the guest', command: labUp } };
  }
  const createFix = (verb: DomainAction) => ({
    ...createCommandFix(`${verb} the guest`, where, argv(verb, guest)),
    until: 'addresses',
  });
  if (state === 'paused') return { name: 'guest-paused', message: `${name} is paused`, fix: createFix('resume') };
  if (isDomainAlive(state)) return undefined;
  if (state === 'crashed') {
    const fix = createRerunChaptersFix('power-cycle the guest', chapterIds.boot);
    return { name: 'guest-crashed', message: `${name} has crashed (see lab console ${name})`, fix };
  }
  // Suggest `lab up` rather than `virsh start`, which would not check that the saved state is safe to resume.
  if (state === 'saved')
    return {
      name: 'guest-off',
      message: `${name} is suspended (managed save)`,
      fix: { message: 'start the guest', command: labUp },
    };
  return { name: 'guest-off', message: `${name} is off`, fix: createFix('start') };
}

/**
 * Returns a cause if a guest is defined on more than one host. fence_virtd uses the first host that knows the
 * guest. If it is off there, fencing reports success while the guest is still running elsewhere.
 */
export async function detectDuplicateDomain({ on }: HostReaders, lab: Lab, { readState, argv }: Tool) {
  for (const guest of lab.guests) {
    const states = await Promise.all(lab.hosts.map(({ name }) => readState(on(name), guest)));
    const defined = lab.hosts.flatMap(({ name }, n) => (states[n] === undefined ? [] : { name, state: states[n] }));
    // Prefer to remove the definition from a host where the guest is off.
    const stale = defined.find(({ state }) => state === 'shut off' || state === 'saved') ?? defined[0];
    if (defined.length < 2 || !stale) continue;
    const hostNames = defined.map(({ name }) => name).join(' and ');
    const message =
      `domain ${guest.name} is defined on ${hostNames}, ` +
      `so fencing may report success while ${guest.name} is still running`;
    return {
      name: 'defined-twice',
      message,
      fix: createCommandFix('remove the duplicate definition', stale.name, argv('undefine', guest)),
    };
  }
  return undefined;
}

export const duplicateDomainsCheck = (lab: LabOnHost, hypervisor: HypervisorDriver): DoctorCheck =>
  createDoctorCheck('definitions', lab, async (readers) => {
    const cause = await detectDuplicateDomain(readers, lab, hypervisor);
    if (cause) return brokenResult(cause.message, cause);
    return okResult('each guest is defined on only one host', 'fence requests cannot hit a stale copy of a guest');
  });
