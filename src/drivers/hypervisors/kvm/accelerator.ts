import {
  brokenResult,
  type DoctorCheck,
  createDoctorCheck,
  okResult,
  joinNames,
} from '../../../doctor/checks/check.ts';
import { detectKvmProblem } from '../../../facts/kvm-support.ts';
import { parseOwnershipMarker, addMarkerChecksum } from '../../../formats/ownership-marker.ts';
import type { LabOnHost } from '../../../config/lab.ts';
import { filterAsync } from '../../../util/async-arrays.ts';
import { type Change, command, file, decodeText } from '../../../model/change.ts';
import type { HostReaders, Task } from '../../../model/step.ts';
import { task } from '../../../steps/task.ts';
import { isDomainAlive } from '../hypervisor-driver.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import { chapterIds } from '../../../model/ids.ts';
import { convertDomainToEmulation, isKvmDomainXml } from './emulation.ts';

/**
 * Finds a host's guests that are configured for KVM but cannot use it. A responsive guest proves that KVM works for
 * it, so KVM is only probed if a guest is off or unresponsive.
 * @returns the affected guests and the reason, or undefined if there are none
 */
async function detectKvmFailure(readers: HostReaders, lab: LabOnHost) {
  const { host } = readers;
  const guests = lab.guests.filter((guest) => guest.host === host.name);
  const [definitions, states, ...files] = await Promise.all([
    libvirtClient.readDefinitions(host),
    libvirtClient.readStates(host),
    ...guests.map(({ domainFile }) => host.readFile(domainFile)),
  ]);
  const found = guests.map((guest, n) => {
    const domain = definitions.get(guest.name);
    // Ignore an unmanaged domain with the same name. The guest's domain config file is still checked, because
    // `--adopt` defines the guest from it.
    const isManaged = domain === undefined || domain.mark?.lab === lab.name;
    const definition = isManaged ? domain?.xml : undefined;
    const state = isManaged ? states.get(guest.name) : undefined;
    return { ...guest, definition, state, isOn: isDomainAlive(state), bytes: files[n], text: decodeText(files[n]) };
  });
  // Skip guests with saved memory, which libvirt can only restore with the same CPU model.
  const withKvm = found.filter(
    ({ definition, state, text }) => (isKvmDomainXml(text) || isKvmDomainXml(definition)) && state !== 'saved',
  );
  const silent = await filterAsync(
    withKvm,
    async ({ isOn, address }) => !isOn || (await host.read(['ping', '-c', '1', '-W', '1', address])).code !== 0,
  );
  if (silent.length === 0) return undefined;
  const kernel = /<kernel>(.+?)<\/kernel>/.exec(silent[0]?.text ?? '')?.[1];
  const noKvm = await detectKvmProblem(readers, lab.machine, kernel);
  if (noKvm) return { silent, ...noKvm };
  // KVM can also fail while a guest is running. QEMU then logs the error and pauses the guest permanently.
  const paused = silent.filter(({ state }) => state === 'paused');
  const failed = await filterAsync(paused, async ({ name }) => {
    const log = await host.read(['tail', '-n', '30', `${lab.host.consoles}/${name}.log`]);
    return /KVM internal error|KVM: entry failed/.test(log.stdout);
  });
  return failed.length === 0 ? undefined : { silent: failed, why: `KVM on ${host.name} reported an internal error` };
}

/** Switches guests that cannot use KVM to QEMU emulation. Responsive guests are left running. */
export function ensureEmulationFallback(lab: LabOnHost): Task {
  return task({ title: 'Emulate guests that cannot use KVM', purpose: 'boot' }, async (readers) => {
    const found = await detectKvmFailure(readers, lab);
    if (!found) return [];
    const notice = `using QEMU emulation for ${joinNames(found.silent)} because ${found.why}`;
    const changes = found.silent.flatMap(({ name, domainFile, definition, isOn, bytes, text }): readonly Change[] => [
      ...(isOn
        ? [command(libvirtClient.virshArgv('destroy', name), { destroys: `the running state of ${name}` })]
        : []),
      ...(isKvmDomainXml(definition)
        ? [command(libvirtClient.virshArgv('define', '/dev/stdin'), { input: convertDomainToEmulation(definition) })]
        : []),
      // Update the domain config file last, so that an interrupted run still detects the guest next time.
      ...(isKvmDomainXml(text)
        ? [
            file(
              domainFile,
              0o644,
              parseOwnershipMarker(text)?.intact
                ? addMarkerChecksum(convertDomainToEmulation(text), domainFile)
                : convertDomainToEmulation(text),
              bytes,
            ),
          ]
        : []),
    ]);
    // Report the reason only once.
    return [...changes, ...(found.cacheChanges ?? [])].map((change, n) => (n === 0 ? { ...change, notice } : change));
  });
}

/** Checks for guests that cannot use KVM on their host, and reports why. */
export const kvmUsableCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('kvm', lab, async (readers) => {
    const found = await detectKvmFailure(readers, lab);
    if (!found) return okResult('no KVM problems detected');
    const message = `${joinNames(found.silent)} cannot use KVM: ${found.why}`;
    const fix = { message: 'fall back to QEMU emulation', command: 'lab up', chapters: [chapterIds.boot] };
    return brokenResult(message, { name: 'kvm-does-not-work', message, fix });
  });
