import type { LabOnHost } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { ensureFenceDevicesUpdatedInCluster } from '../../src/drivers/clusters/pacemaker/cluster/daemon-settings.ts';
import { isEmulatedFenceDevice } from '../../src/drivers/fencing/emulated-device.ts';
import {
  ensureFencingFiles,
  ensureFencingServiceStarted,
  ensureFencingUnit,
  ensureFormerFencingServicesRemoved,
} from '../../src/drivers/fencing/fencing-service.ts';
import { getDrivers, listFencingDrivers } from '../../src/drivers/index.ts';
import { isClusterManaged } from '../../src/drivers/manual-cluster.ts';
import { $ } from '../../src/model/change.ts';
import { chapter } from '../../src/steps/chapter.ts';

/** Starts a daemon for each fence device in lab.yaml. It powers off a guest at another guest's request. */
export const fenceDaemonChapter = chapter('7', 'Fence daemon', ({ on, inParallel }, lab: LabOnHost) => {
  const host = on(lab.host.name);
  const services = listFencingDrivers(lab).flatMap((device) => device.service?.(lab) ?? []);

  // Not in the cookbook: give a running cluster the daemon's new address and port before restarting the daemon.
  if (lab.existing.length > 0 && isClusterManaged(lab)) {
    const nodes = filterLabToNodes(lab);
    host.step('devices', ensureFenceDevicesUpdatedInCluster(nodes, getDrivers(lab).fencing.agents(nodes), services));
  }

  // "On domain-0, start the cluster software"
  // Modern fence daemons do not need a cluster on the host.
  // fence_virtd replaces fence_xvmd, but it requires libvirt, so lab ships its own daemon for xl.
  // Not in the cookbook: the ipmi, redfish, pdu and virsh devices are emulated.
  inParallel(listFencingDrivers(lab), (device) => {
    const service = device.service?.(lab);
    if (!service) return;
    const prefix = isEmulatedFenceDevice(device) ? `${device.name}-` : '';
    host.step(`${prefix}configuration`, ensureFencingFiles(lab, service));
    host.step(`${prefix}unit`, ensureFencingUnit(lab, service));
    host.step(`${prefix}service`, ensureFencingServiceStarted(lab, service, $`systemctl start ${service.unit}`));
  });

  // Not in the cookbook: an edit to `fencing.device` or `fencing.port` leaves the previous daemon behind.
  if (lab.existing.length > 0) host.step('former', ensureFormerFencingServicesRemoved(lab, services));
});
