import { bootGuest, findDomainStartError, powerOnDomain } from './boot.ts';
import { type DomainSettings, parseDomainXml } from './domain-xml.ts';
import type { RunningDomain } from './state.ts';
import type { SimulatedWorld } from './world.ts';

const definitionsDirectory = '/etc/libvirt/qemu';
const definitionPath = (name: string) => `${definitionsDirectory}/${name}.xml`;

/** Reads a domain's persistent XML definition. */
export function readDomainDefinition(world: SimulatedWorld, name: string): string | undefined {
  return world.dom0.tree.readText(definitionPath(name));
}

export function writeDomainDefinition(world: SimulatedWorld, name: string, xml: string): void {
  world.dom0.tree.write(definitionPath(name), xml, 0o600);
}

export function removeDomainDefinition(world: SimulatedWorld, name: string): void {
  world.dom0.tree.remove(definitionPath(name));
}

/** Returns where `virsh managedsave` stores a domain's memory. The next start restores it. */
export const getManagedSavePath = (name: string) => `/var/lib/libvirt/qemu/save/${name}.save`;

/** A domain that libvirt defined or started. */
export interface LibvirtDomain extends DomainSettings {
  readonly running: RunningDomain | undefined;
}

export function listLibvirtDomains(world: SimulatedWorld): readonly LibvirtDomain[] {
  const files = world.dom0.tree.list(definitionsDirectory)?.filter((file) => file.endsWith('.xml')) ?? [];
  const startedByLibvirt = Object.entries(world.state.running).filter(([, { by }]) => by === 'libvirt');
  const running = new Map(startedByLibvirt);
  const names = new Set([...files.map((file) => file.slice(0, -'.xml'.length)), ...running.keys()]);
  return [...names].sort().flatMap((name) => {
    const xml = readDomainDefinition(world, name) ?? running.get(name)?.xml;
    return xml === undefined ? [] : [{ ...parseDomainXml(xml), running: running.get(name) }];
  });
}

/** Lists the domains visible to fence_virtd, which are all those known to libvirt. */
export function listFenceableDomains(
  world: SimulatedWorld,
): readonly { name: string; uuid: string; running: boolean }[] {
  return listLibvirtDomains(world).map(({ name, uuid, running }) => ({ name, uuid, running: running !== undefined }));
}

/**
 * Starts a defined domain or restores a saved one. libvirt creates the domain paused, and it stays paused if lab is
 * killed at that point.
 * @returns whether the domain was started
 */
export function startLibvirtDomain(world: SimulatedWorld, name: string, midway: () => void = () => {}): boolean {
  const xml = readDomainDefinition(world, name);
  if (xml === undefined || world.state.running[name] || findDomainStartError(world, xml) !== undefined) return false;
  const saved = world.dom0.tree.readText(getManagedSavePath(name));
  if (saved !== undefined) {
    world.state.running[name] = { ...(JSON.parse(saved) as RunningDomain), id: ++world.state.lastDomainId };
    world.dom0.tree.remove(getManagedSavePath(name));
    return true;
  }
  const domain = powerOnDomain(world, name, { by: 'libvirt', xml });
  domain.state = 'paused';
  world.save();
  midway();
  domain.state = 'running';
  bootGuest(world, name);
  return true;
}
