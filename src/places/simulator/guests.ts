import type { NetworkInterface } from './domain-xml.ts';
import { layoutMarkerPath } from './image-store.ts';
import { readRedHatNics } from './red-hat/ifcfg.ts';
import { bootMarkerPath, isRedHat } from './red-hat/release.ts';
import { readCached } from './read-cache.ts';
import type { RunningDomain } from './state.ts';
import { FileTree } from './file-tree.ts';
import type { SimulatedMachine, SimulatedWorld } from './world.ts';

/** Returns how far a guest has booted. The stages are listed in order, and each takes part of the boot time. */
export function getBootStage(world: SimulatedWorld, running: RunningDomain): 'kernel' | 'network' | 'sshd' | 'booted' {
  if (running.state !== 'running' || running.stopping !== undefined) return 'kernel';
  const name = Object.keys(world.state.running).find((key) => world.state.running[key] === running);
  if (name !== undefined && world.faults.guests?.[name] !== undefined) return 'kernel';
  if (world.faults.kvm && running.xml.includes("<domain type='kvm'")) return 'kernel';
  const elapsed = world.bootTimesSince(running.since);
  if (elapsed < 0.4) return 'kernel';
  if (elapsed < 0.6) return 'network';
  return elapsed < 1 ? 'sshd' : 'booted';
}

/** Lists a guest's NICs. Each takes its address from the .network file that matches its MAC address or name. */
export const listGuestNics = (guest: SimulatedMachine) =>
  readCached(`nics ${guest.name} ${guest.tree.root}`, () => readGuestNics(guest));

function readGuestNics({ tree, running, state }: SimulatedMachine): readonly NetworkInterface[] {
  if (!running) return [];
  if (isRedHat(tree)) return readRedHatNics(tree, running.domain.hardware.nics, state.services.network !== undefined);
  const networkd = state.services['systemd-networkd'];
  const directory = '/etc/systemd/network';
  const files = (tree.list(directory) ?? []).filter((name) => name.endsWith('.network'));
  const texts = networkd ? files.map((name) => tree.readText(`${directory}/${name}`) ?? '') : [];
  return running.domain.hardware.nics.map(({ mac, bridge }, n) => {
    const device = `eth${n}`;
    const networkFile = texts.find((text) => {
      const macs = /^MACAddress=(.*)$/m.exec(text)?.[1]?.toLowerCase().split(/\s+/);
      const name = /^Name=(.*)$/m.exec(text)?.[1];
      return macs ? macs.includes(mac) : name === device || name === 'en* eth*';
    });
    return { device, mac, bridge, address: networkFile && /^Address=(\S+)$/m.exec(networkFile)?.[1] };
  });
}

/** Lists the running guests whose disk has a filesystem. */
export function listRunningGuests(world: SimulatedWorld): readonly SimulatedMachine[] {
  return Object.entries(world.state.running).flatMap(
    ([name, running]) => openGuest(world, name, running, running.domain.hardware.disks[0]) ?? [],
  );
}

/** Returns the guest that is running from a disk, or undefined if the disk has no filesystem. */
export function openGuest(
  world: SimulatedWorld,
  name: string,
  running: RunningDomain,
  disk = '',
): SimulatedMachine | undefined {
  const root = world.images.findFilesystemRoot(disk);
  if (root === undefined) return undefined;
  const mounts = () =>
    (running.mounts ?? []).map(({ image, at }) => ({ at, root: () => world.images.getContentsPath(image) }));
  // The last init script creates the boot marker. The simulator writes it early and hides it until boot completes.
  const isHidden = (path: string) =>
    path === layoutMarkerPath || (path === bootMarkerPath && getBootStage(world, running) !== 'booted');
  return { name, tree: new FileTree(root, world.clock, mounts, isHidden), state: running, running };
}

/** Returns the path of the image that backs a guest's device, such as `/dev/xvdc`. */
export function findBackingImage({ running }: SimulatedMachine, device: string): string | undefined {
  const name = device.replace(/^\/dev\//, '');
  if (running?.xm) return running.xm.disks.find(({ dev }) => dev === name)?.path;
  return running && running.domain.hardware.images[name];
}
