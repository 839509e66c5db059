import { getDrivers } from '../src/drivers/index.ts';
import type { Task } from '../src/model/step.ts';
import { hasNewGuests, type Lab, type LabOnHost } from '../src/config/lab.ts';
import { filterLabToNodes } from '../src/config/nodes.ts';
import { chapter } from '../src/steps/chapter.ts';
import { ensureHostResourcesClaimed } from '../src/steps/claims.ts';
import { ensureLabStateDirectory, ensureLabYamlCopied } from '../src/steps/lab-directory.ts';
import type { PackageSpec } from '../src/steps/package-names.ts';
import { ensureFaultsCleared } from '../src/steps/active-faults.ts';
import { requireCondition } from '../src/steps/task.ts';
import { waitForPendingFencing, canHavePendingFencing } from './guests/pending-fencing.ts';
import { listImageCopies, requireImageSources } from './hosts/image-sources.ts';
import { addHostNetworkSteps } from './hosts/networks.ts';
import { listHostBlockDevices, requireBlockDevices, requireMemoryAndDiskSpace } from './hosts/capacity.ts';
import { withLeftoversReported } from './guests/leftovers.ts';
import { canRunInContainers } from '../src/drivers/driver-selection.ts';

/** Returns the packages that every host needs for this lab. */
export function listRequiredHostPackages(lab: Lab): readonly PackageSpec[] {
  return [...getDrivers(lab).hypervisor.packages(lab), ...getDrivers(lab).fencing.packages];
}

/** Checks that the host can run this lab. The checks are based on the cookbook's warnings. */
export const prerequisitesChapter = chapter('0', 'Prerequisites', (lines, lab: LabOnHost) => {
  const { hypervisor, fencing } = getDrivers(lab);
  const { name } = lab.host;
  const host = lines.on(name);

  // Clear any faults injected by `lab fault` first, since they would skew the checks.
  host.step('faults', ensureFaultsCleared(lab));
  if (canHavePendingFencing(lab)) host.step('fenced', waitForPendingFencing(lab));

  // Check that the host can run guests with this hypervisor.
  // The remaining checks depend only on this one, so an unsuitable host is rejected before anything changes.
  const ready = host.step('host', hypervisor.ensureHostReady(name, canRunInContainers(lab)));
  if (listHostBlockDevices(lab).length > 0) host.step('devices', requireBlockDevices(lab));
  if (lab.host === lab.firstHost && listImageCopies(lab).length > 0) host.step('images', requireImageSources(lab));

  const directory = host.step('state', ensureLabStateDirectory(lab), { after: [ready] });
  const claims = host.step('claims', ensureHostResourcesClaimed(lab, fencing.claims(lab)), { after: [directory] });
  host.step('lab', withLeftoversReported(lab, ensureLabYamlCopied(lab)), { after: [directory] });
  if (lab.leaving.length > 0 || hasNewGuests(lab))
    host.step('members', requireChangeableMembership(lab), { after: [ready] });

  // Install libvirt and the fence daemon on sandbox hosts. On other hosts, only report the missing packages.
  const tools = host.step('packages', ensureHostPackages(lab), { after: [ready] });

  // "fence_xvmd was designed with Xen Bridged networking in mind."
  addHostNetworkSteps(lines, lab, { ready, claims, tools });

  // "Never mix domU and dom0 nodes in the same cluster."
  host.step('separate', requireHostOutsideCluster(lab), { after: [ready] });

  host.step('budget', requireMemoryAndDiskSpace(lab), { after: [ready, tools] });
});

/** Checks that nodes can be added to or removed from the existing cluster. */
function requireChangeableMembership(lab: Lab): Task {
  const { hypervisor, cluster } = getDrivers(lab);
  return requireCondition('Check that cluster nodes can be added or removed', async (readers) =>
    cluster.checkReconfigurable?.(readers, filterLabToNodes(lab), hypervisor),
  );
}

const requireHostOutsideCluster = (lab: LabOnHost): Task =>
  requireCondition(`Check that ${lab.host.name} is not in the guest cluster`, async ({ host }) => {
    if ((await getDrivers(lab).cluster.readClusterName?.(host)) !== lab.name) return undefined;
    return {
      message:
        `${host.name} is itself a node in a cluster named ${lab.name}. The cookbook warns: ` +
        '"Never mix domU and dom0 nodes in the same cluster. Doing so leads to ugly quorum problems."',
      hint: 'rename the lab in lab.yaml, or remove the host from that cluster',
    };
  });

/** Installs the packages on a sandbox host. On other hosts, only reports the missing ones. */
export function ensureHostPackages(lab: LabOnHost): Task {
  const title = `Install the required packages on ${lab.host.name}`;
  return getDrivers(lab).hypervisor.ensurePackages(title, listRequiredHostPackages(lab), lab);
}
