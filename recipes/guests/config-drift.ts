import { type Guest, getGuestDiskHost, type Lab } from '../../src/config/lab.ts';
import { getMountCopyReason } from '../../src/config/mounts.ts';
import { listGuestNics } from '../../src/config/networks.ts';
import { listGuestDataDisks, listGuestAliases, filterLabToNodes } from '../../src/config/nodes.ts';
import { diffHardwareRecord } from '../../src/drivers/hypervisors/hardware.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { RestartRequiredError } from '../../src/model/errors.ts';
import type { HostReaders, Task } from '../../src/model/step.ts';
import { type GuestFileSpec, diffRunningGuestFiles } from '../../src/steps/guest-files.ts';
import { planStaleMountRemoval } from '../../src/steps/mounts/copied-mounts.ts';
import { task } from '../../src/steps/task.ts';
import { getGuestDisk } from './files.ts';
import { advise, labRestart } from '../../src/model/hint.ts';

/** Checks that a running guest matches lab.yaml, and updates the files that can be changed without a restart. */
export function ensureGuestMatchesConfig(lab: Lab, guest: Guest, files: readonly GuestFileSpec[]): Task {
  return task({ title: `Check ${guest.name}'s hostname, address and files` }, async (readers) => {
    const { planMounts } = getDrivers(lab).hypervisor;
    const [{ mismatches, changes }, mounts] = await Promise.all([
      readGuestDrift(readers, lab, guest, files),
      planMounts && getMountCopyReason(lab) === undefined
        ? planMounts(readers, guest, lab.mounts)
        : planStaleMountRemoval(readers.host, lab.mounts),
    ]);
    if (mismatches.length === 0) return [...mounts, ...changes];
    const isReplaced = await getDrivers(lab).cluster.isReplaced?.(readers, filterLabToNodes(lab));
    const keepClusterHint = isReplaced
      ? '\nor, to keep your manually configured cluster, set cluster.stack to "none" in lab.yaml ' +
        'and remove the other cluster settings'
      : '';
    throw new RestartRequiredError(
      `${guest.name} is running but does not match lab.yaml: ${mismatches.join('; ')}`,
      advise(
        'these changes can only be applied while the guest is stopped and has no libvirt snapshots; to apply them ',
        '(you will be prompted before manual edits are overwritten), run: ',
        labRestart,
        keepClusterHint,
      ),
    );
  });
}

/** Compares a running guest with lab.yaml. Returns the mismatches and any file changes that can be applied live. */
async function readGuestDrift(readers: HostReaders, lab: Lab, guest: Guest, desiredFiles: readonly GuestFileSpec[]) {
  const { host } = readers;
  // This step runs on the guest, so `host` is the guest itself.
  const diskHost = readers.on(getGuestDiskHost(lab, guest));
  const original = getGuestDisk(lab, guest).original(diskHost);
  const place = { guest: guest.name, files: host, root: '', host: diskHost, original };
  const desiredDisks = listGuestDataDisks(lab, guest);
  const [valuesAtStart = '', diskStats, ipOutput, uname, files] = await Promise.all([
    getDrivers(lab).hypervisor.readRunningHardware(readers.on(guest.host), guest),
    Promise.all(desiredDisks.map(({ device }) => host.stat(`/dev/${device}`))),
    host.read(['ip', 'address', 'show']),
    host.read(['uname', '-n']),
    diffRunningGuestFiles(place, desiredFiles),
  ]);
  const changed = [...diffHardwareRecord(valuesAtStart, lab, guest)].map((value) => value.join('='));
  const hostname = uname.stdout.trim();

  const mismatches: string[] = [];
  if (changed.length > 0) mismatches.push(`a restart is required to apply ${changed.join(' ')}`);
  for (const { mac, address } of listGuestNics(lab, guest)) {
    const hasMac = ipOutput.stdout.toLowerCase().includes(` ${mac.toLowerCase()} `);
    if (!hasMac) mismatches.push(`no NIC has MAC address ${mac}`);
    if (!ipOutput.stdout.includes(` ${address}/`)) mismatches.push(`address ${address} is not configured`);
  }
  for (const [n, disk] of desiredDisks.entries()) {
    if (!diskStats[n]) mismatches.push(`disk ${disk.name} (/dev/${disk.device}) is missing`);
  }
  // RHEL 5 keeps an underscore in its hostname.
  if (!listGuestAliases(guest.name).includes(hostname)) mismatches.push(`its hostname is ${hostname}`);
  for (const path of files.wrong) mismatches.push(`${path} differs from the expected version`);
  return { mismatches, changes: files.changes };
}
