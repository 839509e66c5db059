import { fenceDevicesOf } from '../src/drivers/index.ts';
import type { LabOnHost } from '../src/config/lab.ts';
import type { Chapter, Node } from '../src/model/step.ts';
import { Recipe } from '../src/steps/recipe.ts';
import { chapterIds } from './ids.ts';

/**
 * Starts the daemon that powers a guest off when another guest sends a request with the right key. The cookbook's
 * daemon is fence_xvmd, and today's is fence_virtd. For xl, lab brings its own.
 * Each device has only the steps that it needs.
 * @param after the steps that make the key, because the daemon reads the key when it starts
 */
export function theFencingHost(lab: LabOnHost, after: readonly Node[]): Chapter {
  const host = lab.host.name;
  const recipe = new Recipe(chapterIds.fencingHost, 'The fencing host');

  for (const device of fenceDevicesOf(lab)) {
    const how = device.steps(lab);

    // With `dom0Cluster: none`, check that fence_xvmd is new enough to run without a cluster.
    const version = recipe.addOn(host, '7.version', after, how.version);

    // "Until 5.2 is out, if you wish to use fence_xvmd, you must create a cluster of one"
    // Write /etc/cluster/cluster.conf of dom0, or /etc/fence_virt.conf.
    const configuration = recipe.addOn(host, '7.configuration', after, how.configuration);

    // Let fence_virtd log its requests, so that the fencing test can read them.
    const unit = recipe.addOn(host, '7.unit', after, how.unit);

    // "On domain-0, start the cluster software"
    // "/etc/init.d/cman start"
    const service = recipe.addOn(host, '7.service', [...after, ...configuration, ...unit], how.service);

    // "Restart fence_xvmd in the background on dom0"
    recipe.addOn(host, '7.listening', [...version, ...service], how.listening);

    // lab emulates the devices ipmi, redfish, pdu and virsh.
    const files = recipe.addOn(host, `7.${device.name}-files`, after, how.emulation?.files);
    recipe.addOn(host, `7.${device.name}`, [...after, ...files], how.emulation?.start);
  }

  return recipe.chapter;
}
