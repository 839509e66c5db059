import { sha256 } from '../checksums.ts';
import { powerOnDomain } from '../boot.ts';
import { fail, getopt, type ProgramHandler, succeed } from '../call.ts';
import { findDomainUsingImage } from '../disks.ts';
import type { FileTree } from '../file-tree.ts';
import type { SimulatedWorld } from '../world.ts';
import { freeMemoryForDomain } from './ballooning.ts';
import { readRpmVersion } from './rpms.ts';
import { writeRedHatRootFilesystem } from './anaconda.ts';
import { renderXenDomainXml } from './xm-config.ts';
import { writeFormattedSize } from '../formatted-size.ts';

const valueOptions = ['--name', '--ram', '--file', '--bridge', '--mac', '--location', '--extra-args', '--uuid'];

/**
 * virt-install from python-virtinst 0.103. It starts the installer and returns; the domain stops when the
 * installation finishes. A --location containing `lvm` selects a volume group, and `6` selects RHEL 6. If a URL
 * contains `missing`, the installer waits for input and writes nothing. With `slow`, it writes but never finishes.
 *
 * The domain config file stays even if the installation fails, and its name and UUID cannot be used again
 * (virtinst/Guest.py). If virt-install is killed midway, the installer is running but there is no such file.
 */
export const virtInstall: ProgramHandler = ({ world, machine: { tree, state }, args, midway }) => {
  const options = getopt(args, ['--paravirt', '--nographics', '--noautoconsole'], valueOptions);
  const value = (flag: string) => options.value(flag) ?? '';
  const name = value('--name');
  const ram = value('--ram');
  const file = value('--file');
  const location = value('--location');
  const bridge = value('--bridge');
  const mac = value('--mac');
  // virt-install prompts for missing options, and there is no terminal to respond from.
  if ([name, ram, file, location, bridge, mac].includes('') || !options.has('--noautoconsole'))
    return fail(1, 'Traceback (most recent call last):\nEOFError: EOF when reading a line');
  if (state.services.xend === undefined)
    return fail(1, 'libvir: Xen Daemon error : internal error failed to connect to xend');
  const size = tree.stat(file)?.size;
  if (size === undefined) return fail(1, `ERROR:  A size must be provided for non-existent disks: ${file}`);
  const refused = (reason: string) =>
    fail(1, `libvir: Xen Daemon error : POST operation failed: (xend.err '${reason}')`, '\n\nStarting install...\n');
  const uuid = options.value('--uuid') ?? deriveUuid(`${name} ${mac}`);
  const isUuidUsed = tree.list('/etc/xen')?.some((entry) => readDomainFile(tree, entry)?.includes(`"${uuid}"`));
  if (isUuidUsed) return fail(1, 'ERROR:  The UUID you entered is already in use by another guest!');
  if (readDomainFile(tree, name) !== undefined) return fail(1, `ERROR:  Domain named ${name} already exists!`);
  if (world.state.running[name]) return refused(`Domain \\'${name}\\' already exists`);
  if (findDomainUsingImage(world, file)) return refused(`Device 51712 (tap) could not be connected. ${file} is in use`);
  if (!freeMemoryForDomain(world, Number(ram))) return refused("(12, \\'Cannot allocate memory\\')");
  if (!tree.has(`/sys/class/net/${bridge}/bridge`))
    return refused(`Device 0 (vif) could not be connected. Could not find bridge device ${bridge}`);
  const disk = { uname: `tap:aio:${file}`, path: file, dev: 'xvda', mode: 'w' };
  const nics = [{ mac: mac.toLowerCase(), bridge }];
  const xml = renderXenDomainXml({ name, uuid, memory: Number(ram), vcpus: 1, bootloader: '' }, [disk], nics);
  const urls = `${location} ${value('--extra-args')}`;
  if (!urls.includes('missing')) installOs(world, tree, { file, location, mac });
  const until = /missing|slow/.test(urls) ? Number.MAX_SAFE_INTEGER : Date.now() + (world.options.bootTime ?? 400);
  powerOnDomain(world, name, { by: 'xm', xml, xm: { disks: [disk], nics }, installs: { image: file, until } });
  tree.write(
    `/var/log/xen/console/guest-${name}.log`,
    'Running anaconda, the Red Hat Enterprise Linux Server system installer - please wait...\n',
    0o640,
  );
  world.save();
  midway();
  tree.write(`/etc/xen/${name}`, renderDomainConfig({ name, uuid, ram, disk: file, mac: mac.toLowerCase(), bridge }));
  return succeed(
    '\n\n' +
      'Starting install...\n' +
      'Creating domain...                                                 0 B 00:04\n' +
      'Domain installation still in progress. You can reconnect to\n' +
      'the console to complete the installation process.\n',
  );
};

/** libvirt treats each file in /etc/xen as an inactive domain. */
const readDomainFile = (tree: FileTree, name: string) =>
  tree.isDirectory(`/etc/xen/${name}`) ? undefined : tree.readText(`/etc/xen/${name}`);

/** Writes the installed OS to the disk image. */
function installOs(
  world: SimulatedWorld,
  tree: FileTree,
  { file, location, mac }: { file: string; location: string; mac: string },
): void {
  writeFormattedSize(tree.realPath(file));
  tree.touch(file);
  world.images.clear(file);
  world.images.build(file, location.includes('lvm') ? 'lvm' : 'partition', (root) =>
    writeRedHatRootFilesystem(root, {
      major: location.replaceAll(/x86_64|i[3-6]86/g, '').includes('6') ? 6 : 5,
      layout: location.includes('lvm') ? 'lvm' : 'partition',
      mac,
      cman: readRpmVersion(tree, 'cman'),
    }),
  );
}

/** Derives a deterministic UUID from a string. */
function deriveUuid(text: string): string {
  const hex = sha256(Buffer.from(text));
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** Renders the domain config file that virt-install writes. */
function renderDomainConfig(settings: {
  name: string;
  uuid: string;
  ram: string;
  disk: string;
  mac: string;
  bridge: string;
}): string {
  const { name, uuid, ram, disk, mac, bridge } = settings;
  return `name = "${name}"
uuid = "${uuid}"
maxmem = ${ram}
memory = ${ram}
vcpus = 1
bootloader = "/usr/bin/pygrub"
on_poweroff = "destroy"
on_reboot = "restart"
on_crash = "restart"
vfb = [  ]
disk = [ "tap:aio:${disk},xvda,w" ]
vif = [ "mac=${mac},bridge=${bridge}" ]
`;
}
