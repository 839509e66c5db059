import type { Lab } from '../../../../config/lab.ts';
import { assignChangesToHost, type Change } from '../../../../model/change.ts';
import type { Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import { flatMapAsync } from '../../../../util/async-arrays.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { type FencingService, isFencingServiceCurrent } from '../../../fencing/fencing-service.ts';
import { isWellFormedCib, parseCibValues, planCibUpdate, readCib, readCibFile } from '../cib.ts';
import { listFencingResources, renderFencingCibConfig } from '../resource-file/desired-resources.ts';
import { findRespondingNode } from '../fencing/fenced-guests.ts';
import { listOverwrittenFenceEdits } from '../fencing/checksum.ts';
import { usesManagedFencing } from '../resource-file/scan.ts';

/*
 * If a fence_xvm request goes unanswered, the agent resends it until it times out. Meanwhile it holds the node's TCP
 * port, which blocks every other request from that node. The cluster's fence devices must therefore get the daemon's
 * new settings early: while the old daemon still answers, or before Pacemaker starts. A request that uses the new
 * settings is answered as soon as the daemon has restarted.
 */

/** The options of fence_xvm(8) that must match the daemon's. */
const daemonOptions = ['multicast_address', 'ipport', 'key_file'];

/**
 * Returns the changes that update lab's existing fence devices, if the daemon's settings have changed. Adding devices
 * and overwriting manual edits is left to `ensureFencingResources`.
 * @param cib - the output of `cibadmin -Q`, or the content of the CIB file if `onDisk` is set
 */
export function planFenceDeviceUpdate(
  lab: Lab,
  agents: readonly FenceAgent[],
  cib: string,
  { onDisk = false } = {},
): readonly Change[] {
  if (!usesManagedFencing(lab)) return [];
  const current = parseCibValues(cib);
  const getOption = (device: string, name: string) => current.get(`${device}-instance_attributes-${name}`);
  const devices = listFencingResources(lab, agents).filter(({ id }) => getOption(id, 'multicast_address'));
  const isOutdated = devices.some(({ id, agent, guest }) => {
    const options = agent.options(lab, guest);
    return (
      'multicast_address' in options && daemonOptions.some((name) => getOption(id, name) !== String(options[name]))
    );
  });
  if (!isOutdated) return [];
  const guests = devices.map(({ guest }) => guest);
  const desired = renderFencingCibConfig(lab, agents, cib, guests);
  return listOverwrittenFenceEdits(cib, desired).length > 0 ? [] : planCibUpdate('fencing', desired, cib, { onDisk });
}

/** Updates a running cluster's fence devices if one of a host's fence daemons is about to be reconfigured. */
export function ensureFenceDevicesUpdatedInCluster(
  lab: Lab,
  agents: readonly FenceAgent[],
  services: readonly FencingService[],
): Task {
  return task({ title: "Update the running cluster's fence devices" }, async (readers) => {
    const areCurrent = await Promise.all(services.map((service) => isFencingServiceCurrent(readers, lab, service)));
    const node = areCurrent.includes(false) ? await findRespondingNode(readers, lab) : undefined;
    if (!node) return [];
    return assignChangesToHost(node.guest.name, planFenceDeviceUpdate(lab, agents, await readCib(node.guest)));
  });
}

/** Updates the fence devices in a stopped cluster's CIB files. All nodes are updated, so the newest CIB still wins. */
export function ensureFenceDevicesUpdatedInCibFiles(lab: Lab, agents: readonly FenceAgent[]): Task {
  return task({ title: 'Update the fence devices before the nodes join' }, async (readers) => {
    const changes = await flatMapAsync(lab.guests, async ({ name }) => {
      const cib = await readCibFile(readers.on(name));
      // Pacemaker replaces a missing or corrupt file with a backup, or with a peer's CIB.
      if (cib === undefined || !isWellFormedCib(cib)) return [];
      return assignChangesToHost(name, planFenceDeviceUpdate(lab, agents, cib, { onDisk: true }));
    });
    // A running Pacemaker owns its CIB file.
    return changes.length > 0 && (await findRespondingNode(readers, lab)) ? [] : changes;
  });
}
