import { bootGuest, powerOnDomain, findPygrubError } from '../boot.ts';
import { parseDomainXml } from '../domain-xml.ts';
import type { RunningDomain } from '../state.ts';
import type { SimulatedWorld } from '../world.ts';
import { freeMemoryForDomain } from './ballooning.ts';
import type { XmConfig } from './xm-config.ts';

type DomainRequest = Pick<XmConfig, 'disks' | 'nics' | 'memory' | 'bootloader' | 'name' | 'xml'>;

/**
 * Returns the error that xend would report when creating the domain, if any. As in xend, dom0 shrinks even if a device
 * then fails. The simulator also rejects a
 * `tap:aio:` file that is mounted on dom0 or in use by another domain, whereas the real xend would allow it to be
 * corrupted.
 */
export function findXendCreateError(
  world: SimulatedWorld,
  { disks, nics, memory, bootloader, xml }: DomainRequest,
): string | undefined {
  const { tree } = world.dom0;
  const [root] = disks;
  const duplicate = Object.entries(world.state.running).find(
    ([, { domain }]) => domain.uuid === parseDomainXml(xml).uuid,
  );
  if (duplicate) return `Domain '${duplicate[0]}' already exists with ID '${duplicate[1].id}'`;
  if (!root || !tree.has(root.path)) return "Disk isn't accessible";
  if (!/^(\/.*\/)?pygrub$/.test(bootloader) || findPygrubError(world, root.path) !== undefined)
    return "Boot loader didn't return any data!";
  if (!freeMemoryForDomain(world, memory)) return "(12, 'Cannot allocate memory')";
  for (const { path, dev, mode } of disks) {
    const errorPrefix = `Device ${dev} could not be connected.`;
    if (!tree.has(path)) return `${errorPrefix} ${path} does not exist.`;
    const writer = Object.values(world.state.running).find((other) => usesDisk(other, path));
    if (writer && !mode.endsWith('!'))
      return (
        `${errorPrefix}\nFile ${path} is in use,\n` + 'and is mounted in a guest domain,\nand so cannot be mounted now.'
      );
  }
  const nicIndex = nics.findIndex(({ bridge }) => !tree.has(`/sys/class/net/${bridge}/bridge`));
  return nicIndex < 0
    ? undefined
    : `Device ${nicIndex} (vif) could not be connected. Could not find bridge device ${nics[nicIndex]?.bridge}`;
}

const usesDisk = ({ domain }: RunningDomain, path: string) => domain.hardware.disks.includes(path);

/** Creates and boots a domain. xend creates it paused, and it stays paused if lab is killed at that point. */
export function createXendDomain(world: SimulatedWorld, config: XmConfig, midway: () => void): void {
  const { disks, nics, name, xml } = config;
  const domain = powerOnDomain(world, name, { by: 'xm', xml, xm: { disks, nics } });
  domain.state = 'paused';
  domain.since = 0;
  world.save();
  midway();
  domain.state = 'running';
  bootGuest(world, name);
}

/** Fences a domain as fence_xvmd does, by destroying and recreating it. Returns whether it succeeded. */
export function fenceXendDomain(world: SimulatedWorld, name: string, operation: string, at = Date.now()): boolean {
  const running = world.state.running[name];
  if (!running?.xm) return false;
  delete world.state.running[name];
  if (operation === 'off') return true;
  const { maxMemoryKiB, bootloader } = running.domain;
  const config = { ...running.xm, name, xml: running.xml, memory: maxMemoryKiB / 1024, bootloader };
  if (findXendCreateError(world, config) !== undefined) return false;
  powerOnDomain(world, name, { by: 'xm', xml: running.xml, xm: running.xm });
  bootGuest(world, name, at);
  return true;
}
