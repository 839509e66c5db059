import { randomUUID } from 'node:crypto';
import { parseDomainXml } from './domain-xml.ts';
import { openGuest } from './guests.ts';
import { appendJournalEntry } from './journal.ts';
import { getFreeMemoryMiB } from './memory.ts';
import { getDom0MemoryMiB } from './red-hat/ballooning.ts';
import { bootRedHat } from './red-hat/boot.ts';
import { isRedHat } from './red-hat/release.ts';
import type { RunningDomain } from './state.ts';
import { startEnabledUnits } from './units.ts';
import type { SimulatedWorld } from './world.ts';

/** dom0's available memory before ballooning, and the minimum that it needs. */
const dom0AvailableMiB = 2600;
const dom0MinimumMiB = 128;

/** Renders the one line of /proc/meminfo that lab reads. Linux 2.6.18 does not have it. */
export function renderProcMeminfo(world: SimulatedWorld): string {
  if (isRedHat(world.dom0.tree)) return `MemTotal:       ${getDom0MemoryMiB(world) * 1024} kB\n`;
  const available = world.isXen ? dom0AvailableMiB + Math.min(0, getFreeMemoryMiB(world)) : getFreeMemoryMiB(world);
  return `MemAvailable:   ${available * 1024} kB\n`;
}

const canBalloonDom0 = ({ isXen, faults }: SimulatedWorld) => isXen && !faults.fixedDom0;

/** Returns the error that libxl or QEMU would report when creating the domain, if any. */
export function findDomainStartError(world: SimulatedWorld, xml: string): string | undefined {
  const { name, hardware, maxMemoryKiB, bootloader, bootFiles, vcpus } = parseDomainXml(xml);
  const { disks, nics } = hardware;
  const { tree } = world.dom0;
  const pickMessage = (libxl: string, qemu: string) => (world.isXen ? libxl : qemu);
  const noFile = 'No such file or directory';
  const [bootDisk] = disks;
  const missingDisk = disks.find((disk) => !tree.has(disk));
  if (missingDisk !== undefined)
    return pickMessage(
      `failed to stat: ${missingDisk}: ${noFile}`,
      `Cannot access storage file '${missingDisk}': ${noFile}`,
    );
  const availableMiB = getFreeMemoryMiB(world) + (canBalloonDom0(world) ? dom0AvailableMiB - dom0MinimumMiB : 0);
  if (maxMemoryKiB / 1024 > availableMiB || world.faults.guests?.[name] === 'no-memory')
    return pickMessage(
      'failed to free memory for the domain',
      "cannot set up guest memory 'pc.ram': Cannot allocate memory",
    );
  if (vcpus < 1) return 'no vcpus';
  const bridge = nics.find((nic) => !tree.has(`/sys/class/net/${nic.bridge}/bridge`))?.bridge;
  if (bridge !== undefined)
    return pickMessage(
      `vif-bridge: bridge ${bridge} does not exist`,
      `Cannot get interface MTU on '${bridge}': No such device`,
    );
  if (bootDisk === undefined || (world.isXen && bootFiles.length === 0 && !/^(\/.*\/)?pygrub$/.test(bootloader)))
    return 'no kernel, bootloader or disk specified';
  if (bootFiles.length === 0) return findPygrubError(world, bootDisk);
  const missing = bootFiles.find((path) => !tree.has(path));
  return missing === undefined ? undefined : `unable to stat: ${missing}: ${noFile}`;
}

/**
 * Checks, as pygrub does, that the boot menu's kernel and initrd exist. If /boot is a separate partition, the paths
 * are relative to it.
 * @returns pygrub's error message, if any
 */
export function findPygrubError(world: SimulatedWorld, image: string): string | undefined {
  const guest = openGuest(world, '', { services: {}, loaded: {} } as unknown as RunningDomain, image);
  if (!guest) return 'bootloader failed: could not find a partition with a kernel';
  const menu = ['/boot/grub/grub.cfg', '/boot/grub/menu.lst'].map((path) => guest.tree.readText(path)).find(Boolean);
  if (menu === undefined) return 'bootloader failed: RuntimeError: Unable to find partition containing kernel';
  const kernel = /^\s*(?:linux|kernel)\s+(\S+)/m.exec(menu)?.[1];
  const initrd = /^\s*initrd\s+(\S+)/m.exec(menu)?.[1];
  const prefix = world.images.getLayout(image) === 'lvm' ? '/boot' : '';
  const missing = [kernel ?? '(no kernel line)', initrd].find(
    (path) => path !== undefined && !guest.tree.has(prefix + path),
  );
  return missing === undefined ? undefined : `bootloader failed: ${missing} not found`;
}

/** Creates the domain. Call `bootGuest` afterwards to start its services. */
export function powerOnDomain(
  world: SimulatedWorld,
  name: string,
  settings: Pick<RunningDomain, 'by' | 'xml' | 'xm' | 'installs'>,
): RunningDomain {
  const { state } = world;
  state.lastDomainId++;
  const running: RunningDomain = {
    ...settings,
    domain: parseDomainXml(settings.xml),
    id: state.lastDomainId,
    state: 'running',
    since: Date.now(),
    services: {},
    loaded: {},
  };
  state.running[name] = running;
  return running;
}

/**
 * Starts the guest's enabled services and writes its console log.
 * @param startedAt - when the boot started (wall-clock time in ms)
 */
export function bootGuest(world: SimulatedWorld, name: string, startedAt = Date.now()): void {
  const running = world.state.running[name];
  if (!running) return;
  running.since = startedAt;
  const guest = openGuest(world, name, running, running.domain.hardware.disks[0]);
  if (!guest) return;
  if (world.isWritable) guest.tree.write('/proc/sys/kernel/random/boot_id', `${randomUUID()}\n`, 0o444);
  // Linux 2.6.18 does not count OOM kills.
  if (world.isWritable && !isRedHat(guest.tree)) guest.tree.write('/proc/vmstat', 'oom_kill 0\n', 0o444);
  if (isRedHat(guest.tree)) {
    const consoleOutput = bootRedHat(world, guest);
    if (world.isWritable) world.dom0.tree.write(`/var/log/xen/console/guest-${name}.log`, consoleOutput, 0o640);
    return;
  }
  // systemd-modules-load(8) loads softdog, which creates /dev/watchdog.
  const modules = (guest.tree.list('/etc/modules-load.d') ?? []).flatMap(
    (file) => guest.tree.readText(`/etc/modules-load.d/${file}`)?.split('\n') ?? [],
  );
  if (modules.includes('softdog')) guest.tree.write('/dev/watchdog', '', 0o600);
  else guest.tree.remove('/dev/watchdog');
  startEnabledUnits(world, guest);
  const host = guest.tree.readText('/etc/hostname')?.trim() || 'localhost';
  const fault = world.faults.guests?.[name];
  const loading = 'Loading Linux 6.1.0-41-amd64 ...\nLoading initial ramdisk ...\n';
  const login = `\nDebian GNU/Linux 12 ${host} ${world.isXen ? 'hvc0' : 'ttyS0'}\n\n${host} login: `;
  const panic = '[    1.204411] Kernel panic - not syncing: VFS: Unable to mount root fs on unknown-block(202,0)\n';
  let console = loading;
  if (fault === 'panics') console += panic;
  else if (fault !== 'never-boots') console += login;
  const log = running.domain.consoleLog ?? `/var/log/xen/console/guest-${name}.log`;
  if (world.isWritable) world.dom0.tree.write(log, console, 0o640);
  if (!world.isXen) appendJournalEntry(world, 'dom0', 'libvirtd', 'libvirtd[812]', `Domain ${name} started`);
}
