import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { listBootServices } from './chkconfig.ts';
import { startCman } from './cman-start.ts';
import { startGfs2Service } from './gfs2.ts';
import { writePersistentNetRules } from './ifcfg.ts';
import { bootMarkerPath, readRedHatHostname, readRhelRelease } from './release.ts';
import { isServiceInstalled, startService } from './service.ts';

/**
 * Boots a Red Hat machine: udev names the NICs, init starts the enabled services, and rc.local runs last. During a
 * read, disk writes are deferred until the next change.
 * @returns the console output
 */
export function bootRedHat(world: SimulatedWorld, guest: SimulatedMachine): string {
  const { tree } = guest;
  const release = readRhelRelease(tree);
  if (world.isWritable) {
    tree.remove('/var/lock/subsys');
    if (guest.running)
      writePersistentNetRules(
        tree,
        guest.running.domain.hardware.nics.map(({ mac }) => mac),
      );
    tree.write(bootMarkerPath, '');
  }
  const outputs = listBootServices(tree).map((name) => {
    if (!isServiceInstalled(guest, name)) return '';
    const call = { world, machine: guest, midway: () => {} };
    if (name === 'cman') return startCman(call).stdout ?? '';
    if (name === 'gfs2') return startGfs2Service(call).stdout ?? '';
    return startService(world, guest, name).stdout ?? '';
  });
  const shortName = readRedHatHostname(tree).split('.')[0] ?? '';
  const title = release.text.trimEnd();
  return (
    `Linux version ${release.kernel}\n` +
    'INIT: version 2.86 booting\n' +
    `\t\tWelcome to ${title}\n` +
    `${outputs.join('')}\n` +
    `${title}\n` +
    `Kernel ${release.kernel} on an x86_64\n\n` +
    `${shortName} login: `
  );
}
