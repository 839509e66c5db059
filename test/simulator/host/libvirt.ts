import { boot, cannotStart, powerOn } from './boot.ts';
import { type Domain, readDomain } from './domain-xml.ts';
import type { Running } from './state.ts';
import type { World } from './world.ts';

/** libvirt's drivers store the definitions of domains here. */
const directoryOf = ({ isXen }: World) => `/etc/libvirt/${isXen ? 'libxl' : 'qemu'}`;
const fileOf = (world: World, name: string) => `${directoryOf(world)}/${name}.xml`;

/** The persistent definition of a domain. */
export function definition(world: World, name: string): string | undefined {
  return world.dom0.tree.text(fileOf(world, name));
}

export function keepDefinition(world: World, name: string, xml: string): void {
  world.dom0.tree.write(fileOf(world, name), xml, 0o600);
}

export function dropDefinition(world: World, name: string): void {
  world.dom0.tree.remove(fileOf(world, name));
}

/** The memory of a domain after `virsh managedsave`. The next start restores it. */
export const savedFile = ({ isXen }: World, name: string) =>
  `/var/lib/libvirt/${isXen ? 'libxl' : 'qemu'}/save/${name}.save`;

/** A domain that libvirt defined or started. */
export interface Known extends Domain {
  readonly running: Running | undefined;
}

export function known(world: World): readonly Known[] {
  const files = world.dom0.tree.list(directoryOf(world))?.filter((file) => file.endsWith('.xml')) ?? [];
  const own = Object.entries(world.state.running).filter(([, { by }]) => by === 'libvirt');
  const running = new Map(own);
  const names = new Set([...files.map((file) => file.slice(0, -'.xml'.length)), ...running.keys()]);
  return [...names].sort().flatMap((name) => {
    const xml = definition(world, name) ?? running.get(name)?.xml;
    return xml === undefined ? [] : [{ ...readDomain(xml), running: running.get(name) }];
  });
}

/** The uuid of Domain-0. */
export const nil = '00000000-0000-0000-0000-000000000000';

/** All domains that libvirt knows. fence_virtd knows the same. */
export function libvirtDomains(world: World): readonly { name: string; uuid: string; running: boolean }[] {
  const guests = known(world).map(({ name, uuid, running }) => ({ name, uuid, running: running !== undefined }));
  return world.isXen ? [{ name: 'Domain-0', uuid: nil, running: true }, ...guests] : guests;
}

/**
 * Starts a defined domain, or continues a saved one. libvirt first creates it paused.
 * If lab is killed then, the domain stays paused.
 * @returns whether the domain runs
 */
export function start(world: World, name: string, midway: () => void = () => {}): boolean {
  const xml = definition(world, name);
  if (xml === undefined || world.state.running[name] || cannotStart(world, xml) !== undefined) return false;
  const saved = world.dom0.tree.text(savedFile(world, name));
  if (saved !== undefined) {
    world.state.running[name] = { ...(JSON.parse(saved) as Running), id: ++world.state.lastDomainId };
    world.dom0.tree.remove(savedFile(world, name));
    return true;
  }
  const fresh = powerOn(world, name, { by: 'libvirt', xml });
  fresh.state = 'paused';
  world.save();
  midway();
  fresh.state = 'running';
  boot(world, name);
  return true;
}

/** Fences a domain as fence_virtd does (fence-agents, agents/virt/server/libvirt.c). @returns whether it succeeded */
export function fence(world: World, name: string, operation: string): boolean {
  const wasRunning = world.state.running[name] !== undefined;
  if (operation !== 'on') delete world.state.running[name];
  if (operation === 'off' || (operation === 'reboot' && !wasRunning)) return true;
  return start(world, name);
}
