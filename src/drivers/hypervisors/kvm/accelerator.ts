import type { Guest, LabOnHost } from '../../../config/lab.ts';
import {
  brokenResult,
  type DoctorCheck,
  type DoctorCheckResult,
  createDoctorCheck,
  okResult,
  joinNames,
} from '../../checks/check.ts';
import {
  createKvmProbe,
  detectKnownKvmProblem,
  isKvmAllowed,
  type KvmProbe,
  type KvmProblem,
} from '../../../facts/kvm-support.ts';
import { parseOwnershipMarker, addMarkerChecksum } from '../../../formats/ownership-marker.ts';
import { type Change, command, file, decodeText, noticeChange } from '../../../model/change.ts';
import type { HostReader } from '../../../model/host.ts';
import { chapterIds } from '../../../model/ids.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { canSandboxUseKvm, explainSandboxWithoutKvm } from '../../../steps/kvm-access.ts';
import { task } from '../../../steps/task.ts';
import { filterAsync } from '../../../util/async-arrays.ts';
import { type Accelerator, isDomainAlive } from '../hypervisor-driver.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import { convertDomainToEmulation, convertDomainToKvm, isFallbackDomainXml, isKvmDomainXml } from './emulation.ts';
import { advise, labRestart, labUp, type Hint, formatHint } from '../../../model/hint.ts';

/*
 * KVM comes and goes: a user joins the kvm group, logind revokes an ACL, another hypervisor takes over the CPU. The
 * accelerator is therefore chosen each time a stopped guest is about to start.
 */

type GuestDomain = Awaited<ReturnType<typeof readGuestDomains>>[number];

/** Reads the state, libvirt definition and domain config file of each of these guests that is on the host. */
async function readGuestDomains(host: HostReader, lab: LabOnHost, candidates: readonly Guest[] = lab.guests) {
  const guests = candidates.filter((guest) => guest.host === host.name);
  const [definitions, states, ...files] = await Promise.all([
    libvirtClient.readDefinitions(host),
    libvirtClient.readStates(host),
    ...guests.map(({ domainFile }) => host.readFile(domainFile)),
  ]);
  return guests.map((guest, n) => {
    const domain = definitions.get(guest.name);
    // Ignore an unmanaged domain with the same name. The guest's domain config file is still checked, because
    // `--adopt` defines the guest from it.
    const isManaged = domain === undefined || domain.mark?.lab === lab.name;
    const definition = isManaged ? domain?.xml : undefined;
    const state = isManaged ? states.get(guest.name) : undefined;
    return { ...guest, definition, state, isOn: isDomainAlive(state), bytes: files[n], text: decodeText(files[n]) };
  });
}

const listDomainXml = ({ definition, text }: GuestDomain) => [definition, text].filter((xml) => xml !== undefined);
const isConfiguredForKvm = (guest: GuestDomain) => listDomainXml(guest).some(isKvmDomainXml);
const isEmulatedByUser = (guest: GuestDomain) =>
  listDomainXml(guest).some((xml) => !isFallbackDomainXml(xml) && !isKvmDomainXml(xml));
const isEmulatedByLab = (guest: GuestDomain) =>
  listDomainXml(guest).some(isFallbackDomainXml) && !isEmulatedByUser(guest);

/**
 * Explains why a sandbox cannot open /dev/kvm, or returns undefined if it can. Only libvirt knows: it has the groups
 * of the login that started the sandbox, whereas lab's commands have those of the current login.
 */
async function detectAccessProblem({ host, on }: HostReaders, { machine }: LabOnHost) {
  if (!machine || !isKvmAllowed()) return undefined;
  if (await host.stat('/dev/kvm')) {
    const { stderr } = await host.read(libvirtClient.virshArgv('domcapabilities', '--virttype', 'kvm'));
    if (!stderr.includes("the accel 'kvm' is not supported")) return undefined;
  }
  return explainSandboxWithoutKvm(on(machine.name));
}

/** Whether KVM failed during a guest's most recent run. QEMU then logs the error and pauses the guest permanently. */
async function hasLoggedKvmError(host: HostReader, lab: LabOnHost, { name, state }: GuestDomain): Promise<boolean> {
  if (state !== 'paused' && state !== 'shut off') return false;
  const { stdout } = await host.read(['tail', '-n', '60', `${lab.host.consoles}/${name}.log`]);
  return /KVM internal error|KVM: entry failed/.test(stdout.split('starting up libvirt').at(-1) ?? '');
}

const getKernelPath = ({ text = '' }: GuestDomain) => /<kernel>(.+?)<\/kernel>/.exec(text)?.[1];

/**
 * Finds the running guests that KVM has hung, the only ones that may be powered off. That takes positive evidence:
 * QEMU logged a KVM error for the guest, or its kernel hangs in a probe now and it answers no ping before or after.
 * Silence alone could be a network fault, and `LAB_ACCEL=tcg`, a cached failure or a probe that fails in another way
 * says nothing about a guest that is already running.
 */
async function findHungGuests(readers: HostReaders, lab: LabOnHost, guests: readonly GuestDomain[], probe: KvmProbe) {
  const { host } = readers;
  // ping(8) exits with 1 if there is no reply, and with 2 on other errors.
  const isSilent = async ({ address }: GuestDomain) =>
    (await host.read(['ping', '-c', '1', '-W', '1', address])).code === 1;
  const running = guests.filter((guest) => guest.isOn && isConfiguredForKvm(guest));
  const failed = await filterAsync(running, (guest) => hasLoggedKvmError(host, lab, guest));
  const suspects: GuestDomain[] = [];
  // Probe serially, so that guests with the same kernel share one result.
  for (const guest of await filterAsync(running, async (guest) => !failed.includes(guest) && isSilent(guest)))
    if ((await probe(readers, getKernelPath(guest), { force: true }))?.hasHung) suspects.push(guest);
  return [...failed, ...(await filterAsync(suspects, isSilent))];
}

/** The guests that can use KVM, those that cannot, and why. Any other guest must be left as it is. */
interface AcceleratorChoice extends Readonly<Record<Accelerator, readonly GuestDomain[]>> {
  readonly problem?: KvmProblem;
}

/** Chooses the accelerator for each stopped guest, and for each running guest that KVM has hung. */
async function chooseAccelerators(
  readers: HostReaders,
  lab: LabOnHost,
  guests: readonly GuestDomain[],
  probe: KvmProbe,
): Promise<AcceleratorChoice> {
  const { host } = readers;
  const hung = await findHungGuests(readers, lab, guests, probe);
  // libvirt can only restore saved memory with the same CPU model.
  const stopped = guests.filter(
    (guest) => !guest.isOn && guest.state !== 'saved' && (isConfiguredForKvm(guest) || isEmulatedByLab(guest)),
  );
  const candidates = guests.filter((guest) => hung.includes(guest) || stopped.includes(guest));
  const [first] = candidates;
  if (!first) return { kvm: [], emulation: [] };
  const noAccess = await detectAccessProblem(readers, lab);
  const problem = noAccess
    ? { why: `${noAccess.message}; ${formatHint(noAccess.hint)}` }
    : await probe(readers, getKernelPath(first));
  if (problem) return { kvm: [], emulation: candidates, problem };
  const failed = await filterAsync(candidates, (guest) => hasLoggedKvmError(host, lab, guest));
  return {
    kvm: stopped.filter((guest) => !failed.includes(guest)),
    emulation: failed,
    problem: failed.length > 0 ? { why: `KVM on ${host.name} reported an internal error` } : undefined,
  };
}

/** Returns the changes that switch guests to an accelerator. The first one carries `notice`. */
function planSwitch(guests: readonly GuestDomain[], to: Accelerator, notice: string): readonly Change[] {
  const convert = to === 'kvm' ? convertDomainToKvm : convertDomainToEmulation;
  const needsConversion = to === 'kvm' ? isFallbackDomainXml : isKvmDomainXml;
  const changes: Change[] = [];
  for (const { name, domainFile, definition, isOn, bytes, text } of guests) {
    if (isOn)
      changes.push(command(libvirtClient.virshArgv('destroy', name), { destroys: `the running state of ${name}` }));
    if (definition !== undefined && needsConversion(definition)) {
      const options = { input: convert(definition), before: definition };
      changes.push(command(libvirtClient.virshArgv('define', '/dev/stdin'), options));
    }
    if (text !== undefined && needsConversion(text)) {
      const after = parseOwnershipMarker(text)?.intact ? addMarkerChecksum(convert(text), domainFile) : convert(text);
      changes.push(file(domainFile, 0o644, after, bytes));
    }
  }
  return changes.map((change, n) => (n === 0 ? { ...change, notice } : change));
}

/** Returns a notice if restarting the sandbox would give its emulated guests access to KVM. */
async function planRestartNotice(readers: HostReaders, lab: LabOnHost): Promise<readonly Change[]> {
  if (!lab.machine || !(await canSandboxUseKvm(readers.on(lab.machine.name)))) return [];
  const noAccess = await detectAccessProblem(readers, lab);
  return noAccess ? [noticeChange(advise(`the guests are emulated because ${noAccess.message}; `, noAccess.hint))] : [];
}

/**
 * Configures a host's stopped guests for KVM if it works now, and for QEMU emulation otherwise. A running guest is
 * restarted only if KVM has hung it, and a domain that the user configured for emulation stays emulated.
 * @param starting - the guests that this run boots
 */
export function ensureAcceleratorChosen(lab: LabOnHost, starting: readonly Guest[]): Task {
  const probe = createKvmProbe(lab.machine);
  return task({ title: 'Choose KVM or emulation', purpose: 'boot' }, async (readers) => {
    const guests = await readGuestDomains(readers.host, lab, starting);
    const { kvm, emulation, problem } = await chooseAccelerators(readers, lab, guests, probe);
    const toKvm = kvm.filter(isEmulatedByLab);
    const changes = [...planSwitch(toKvm, 'kvm', `switching ${joinNames(toKvm)} from QEMU emulation to KVM`)];
    if (problem) {
      const notice = `using QEMU emulation for ${joinNames(emulation)} because ${problem.why}`;
      const fallback = planSwitch(emulation.filter(isConfiguredForKvm), 'emulation', notice);
      changes.push(...fallback, ...(problem.cacheChanges ?? []));
      // `lab status` does not probe, so this is the only place where the user can see QEMU's error.
      if (fallback.length === 0 && problem.isProbeFailure) changes.push(noticeChange(notice));
    }
    return changes.length === 0 && guests.some(isEmulatedByLab) ? planRestartNotice(readers, lab) : changes;
  });
}

/** Explains why a host's guests are emulated and how to get KVM, without running the probe. */
export async function readEmulationReason(readers: HostReaders, lab: LabOnHost): Promise<Hint> {
  const [guests, noAccess, problem] = await Promise.all([
    readGuestDomains(readers.host, lab),
    detectAccessProblem(readers, lab),
    detectKnownKvmProblem(readers, lab.machine),
  ]);
  if (guests.some(isEmulatedByUser) && !guests.some(isEmulatedByLab))
    return `the domain XML of ${joinNames(guests.filter(isEmulatedByUser))} requests emulation`;
  if (noAccess) return advise(`${noAccess.message}; `, noAccess.hint);
  return problem?.why ?? advise('KVM was unavailable when they last booted; to try KVM again, run: ', labRestart);
}

async function checkKvmUsable(readers: HostReaders, lab: LabOnHost): Promise<DoctorCheckResult> {
  const guests = (await readGuestDomains(readers.host, lab)).filter(isConfiguredForKvm);
  const noAccess = guests.length > 0 ? await detectAccessProblem(readers, lab) : undefined;
  if (noAccess?.fix) {
    const message = `${joinNames(guests)} cannot be restarted with KVM: ${noAccess.message}`;
    return brokenResult(message, { name: 'kvm-access-lost', message, fix: noAccess.fix });
  }
  const { emulation, problem } = await chooseAccelerators(readers, lab, guests, createKvmProbe(lab.machine));
  if (!problem || emulation.length === 0) return okResult('no KVM problems detected');
  const message = `${joinNames(emulation)} cannot use KVM: ${problem.why}`;
  const fix = { message: 'use QEMU emulation until KVM works again', command: labUp, chapters: [chapterIds.boot] };
  return brokenResult(message, { name: 'kvm-does-not-work', message, fix });
}

/** Checks that the guests that are configured for KVM can use it, including after they are fenced. */
export const kvmUsableCheck = (lab: LabOnHost): DoctorCheck => ({
  ...createDoctorCheck('kvm', lab, (readers) => checkKvmUsable(readers, lab)),
  isExpensive: true,
});
