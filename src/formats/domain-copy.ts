import { hash, randomBytes } from 'node:crypto';
import { v4 } from 'uuid';
import { isDiskReadOnly, parseXenDisk } from './disk-spec.ts';
import { type DomainEdits, parseDomainFileValues, type DomainConfigValue } from './domain-file.ts';
import { parseKeyValueList, updateKeyValueList } from './vif-spec.ts';
import type { XmlEditor } from './xml-editor.ts';
import { getChildElements, findElement, type Element, parseXml } from './xml.ts';

/*
 * Settings that must be unique to a domain, in Xen config files (xl.cfg(5)) and libvirt XML
 * (libvirt.org/formatdomain.html). Both `lab rewrite` and `lab up` use these lists when cloning a domain.
 */

type XenValues = ReadonlyMap<string, DomainConfigValue | undefined>;

/** The names of the original and the clone. */
interface DomainNames {
  readonly old: string;
  readonly name: string;
}

/** A setting that is regenerated for a clone. */
interface RegeneratedSetting {
  readonly xen?: (values: XenValues, names: DomainNames) => DomainEdits;
  readonly xml: (xml: XmlEditor, names: DomainNames) => void;
}

/** A resource for which lab cannot invent a replacement. Each function lists the ones that a domain uses. */
interface ExclusiveResource {
  readonly label: string;
  readonly xen: (values: XenValues) => readonly (string | undefined)[];
  readonly xml: (domain: Element) => readonly (string | undefined)[];
}

const regeneratedSettings: Readonly<Record<string, RegeneratedSetting>> = {
  uuid: {
    xen: (values) => ({ uuid: values.get('uuid') ? v4() : undefined }),
    xml(xml) {
      for (const uuid of getChildElements(xml.root, 'uuid')) xml.set(uuid, {}, v4());
      for (const genid of getChildElements(xml.root, 'genid')) genid.children = [];
    },
  },
  'MAC addresses and NIC names': {
    xen: (values, names) =>
      editStrings(values, 'vif', (vif) => {
        const { mac, vifname } = parseKeyValueList(vif);
        return updateKeyValueList(vif, {
          mac: mac && randomMac(xenMacPrefix),
          vifname: vifname && deriveNicName(vifname, names),
        });
      }),
    xml(xml, names) {
      for (const mac of listDeviceChildren(xml.root, ['interface'], 'mac'))
        xml.set(mac, { address: randomMac(getMacPrefix(xml.root)) });
      // libvirt fills in the filter's MAC address and the Open vSwitch port ID itself.
      for (const filter of listDeviceChildren(xml.root, ['interface'], 'filterref'))
        for (const item of getChildElements(filter, 'parameter')) if (item.attributes.name === 'MAC') xml.remove(item);
      for (const port of listDeviceChildren(xml.root, ['interface'], 'virtualport'))
        for (const parameters of getChildElements(port, 'parameters')) xml.set(parameters, { interfaceid: undefined });
      for (const target of listDeviceChildren(xml.root, ['interface'], 'target').filter(
        (item) => !isUnmanagedNic(item),
      )) {
        const dev = deriveNicName(target.attributes.dev ?? '', names);
        if (dev === '') xml.remove(target);
        else xml.set(target, { dev });
      }
    },
  },
  ports: {
    xen: (values, { name }) => ({
      ...convertNumericStrings(deriveVncSettings(Object.fromEntries(values))),
      ...editStrings(values, 'vfb', (vfb) => updateKeyValueList(vfb, deriveVncSettings(parseKeyValueList(vfb)))),
      // xl cannot pick a free SPICE port, so offset the ports by an amount derived from the name.
      ...Object.fromEntries(['spiceport', 'spicetls_port'].map((key) => [key, offsetPort(values.get(key), name)])),
    }),
    xml(xml) {
      for (const cid of listDeviceChildren(xml.root, ['vsock'], 'cid'))
        xml.set(cid, { auto: 'yes', address: undefined });
      // Port -1 means any free port.
      for (const graphics of listDevices(xml.root, ['graphics'])) {
        const { autoport, port, tlsPort, websocket } = graphics.attributes;
        if (Number(websocket) > 0) xml.set(graphics, { websocket: -1 });
        if (autoport !== 'yes' && (Number(port) > 0 || Number(tlsPort) > 0))
          xml.set(graphics, { port: port && -1, tlsPort: tlsPort && -1, autoport: 'yes' });
      }
    },
  },
  'logs and sockets': {
    xen: (values, names) => ({
      ...editStrings(values, 'serial', (serial) =>
        serial.replace(/(?<=^file:)(?!\/dev\/).+|(?<=^unix:)[^,]+(?=.*,server)/, (path) => derivePath(path, names)),
      ),
      ...editStrings(values, 'channel', (channel) => {
        const { path } = parseKeyValueList(channel);
        return updateKeyValueList(channel, { path: path && derivePath(path, names) });
      }),
    }),
    xml(xml, names) {
      for (const device of listDevices(xml.root, characterDevices)) regenerateSourcePath(xml, device, names);
      const displays = [
        ...listDevices(xml.root, ['graphics']),
        ...listDeviceChildren(xml.root, ['graphics'], 'listen'),
      ];
      for (const display of displays) {
        const { socket } = display.attributes;
        xml.set(display, { socket: socket && derivePath(socket, names) });
      }
      for (const log of listDeviceChildren(xml.root, characterDevices, 'log'))
        xml.set(log, { file: derivePath(log.attributes.file ?? '', names) });
    },
  },
  // libvirt creates a new variable store if the element is empty.
  'variables of UEFI': {
    xml(xml) {
      for (const nvram of getChildElements(findElement(xml.root, 'os'), 'nvram')) {
        nvram.children = [];
        xml.set(nvram, { type: undefined });
      }
    },
  },
  'the mark of lab': {
    xml(xml) {
      for (const marker of getChildElements(findElement(xml.root, 'metadata'), 'lab:guest')) xml.remove(marker);
    },
  },
};

const exclusiveResources: readonly ExclusiveResource[] = [
  // The UUID and MAC addresses are regenerated, but the user may explicitly specify the original's.
  {
    label: 'the UUID',
    xen: (values) => [
      ...getStrings(values, 'uuid'),
      ...getStrings(values, 'vtpm').map((tpm) => parseKeyValueList(tpm).uuid),
    ],
    xml: (domain) => [findElement(domain, 'uuid')?.text],
  },
  {
    label: 'the MAC address',
    xen: (values) => getStrings(values, 'vif').map((vif) => parseKeyValueList(vif).mac?.toLowerCase()),
    xml: (domain) =>
      listDeviceChildren(domain, ['interface'], 'mac').map(({ attributes }) => attributes.address?.toLowerCase()),
  },
  {
    label: 'the writable disk',
    xen: (values) =>
      getStrings(values, 'disk')
        .map(parseXenDisk)
        .map((disk) => (isDiskReadOnly(disk) ? '' : disk.path)),
    xml: (domain) =>
      listDevices(domain, ['disk'])
        .filter((disk) => disk.attributes.device !== 'cdrom' && !findElement(disk, 'readonly'))
        .map((disk) => findElement(disk, 'source')?.attributes ?? {})
        .map(({ file, dev, dir, volume, name }) => file ?? dev ?? dir ?? volume ?? name),
  },
  {
    label: 'the IP address',
    xen: (values) => [
      ...getStrings(values, 'vif').flatMap((vif) => parseKeyValueList(vif).ip?.split(' ')),
      ...getStrings(values, 'ip'),
      ...['extra', 'cmdline'].flatMap((key) => getStrings(values, key)).map(parseKernelIpArgument),
    ],
    xml: (domain) => [
      ...listDeviceChildren(domain, ['interface'], 'ip').map(({ attributes }) => attributes.address),
      ...listDeviceChildren(domain, ['interface'], 'filterref')
        .flatMap((filter) => getChildElements(filter, 'parameter'))
        .map(({ attributes: { name, value } }) => (name === 'IP' ? value : '')),
      parseKernelIpArgument(findElement(domain, 'os', 'cmdline')?.text ?? ''),
    ],
  },
  {
    label: 'the host device',
    xen: (values) => [
      ...['pci', 'usbdev'].flatMap((key) => getStrings(values, key)),
      ...['usbdevice', 'serial']
        .flatMap((key) => getStrings(values, key))
        .filter((item) => /^(host:|pipe:|\/dev\/)/.test(item)),
    ],
    xml: (domain) => [
      ...listDevices(domain, ['hostdev', 'interface', ...characterDevices]).map(getHostResource),
      ...listDeviceChildren(domain, ['tpm'], 'backend').map(
        (backend) => findElement(backend, 'device')?.attributes.path,
      ),
      ...listDeviceChildren(domain, ['interface'], 'target')
        .filter(isUnmanagedNic)
        .map(({ attributes }) => attributes.dev),
    ],
  },
  {
    label: 'the TCP port',
    xen: (values) =>
      getStrings(values, 'serial').map((serial) => /^(?:tcp|telnet):.*?:(\d+),.*server/.exec(serial)?.[1]),
    xml: (domain) =>
      listDeviceChildren(domain, characterDevices, 'source').map(({ attributes: { mode, service } }) =>
        mode === 'bind' ? service : '',
      ),
  },
  {
    label: 'the Python-computed value of',
    xen: (values) => ['uuid', 'vif', 'disk', 'vfb'].filter((key) => values.has(key) && values.get(key) === undefined),
    xml: () => [],
  },
];

/**
 * Returns the edits that a Xen config file needs when it is cloned as `name`, or none if the name is unchanged.
 * @throws InvalidInputError
 */
export function buildXenCloneEdits(text: string, name: string, file: string): DomainEdits {
  const values = parseDomainFileValues(text, file);
  const old = String(values.get('name') ?? '');
  if (old === name) return {};
  const edits = Object.values(regeneratedSettings).flatMap(({ xen }) =>
    Object.entries(xen?.(values, { old, name }) ?? {}),
  );
  return Object.fromEntries(edits.filter(([, value]) => value !== undefined));
}

/** Regenerates the unique settings in a domain's XML. Call this before renaming the domain to `name`. */
export function regenerateXmlIdentifiers(xml: XmlEditor, name: string): void {
  const old = findElement(xml.root, 'name')?.text ?? '';
  for (const setting of Object.values(regeneratedSettings)) setting.xml(xml, { old, name });
}

export const isXmlText = (text: string): boolean => /^\s*</.test(text);

/**
 * Describes the resources that a clone still shares with its original, such as `the writable disk /srv/web.img`.
 * Returns none if both have the same name.
 * @throws InvalidInputError
 */
export function findCloneConflicts(original: string, copy: string, file: string): readonly string[] {
  const [before, after] = [original, copy].map((text) => {
    if (isXmlText(text)) {
      const domain = parseXml(text, 'domain', file);
      return { name: findElement(domain, 'name')?.text, resources: describeResources(({ xml }) => xml(domain)) };
    }
    const values = parseDomainFileValues(text, file);
    return { name: values.get('name'), resources: describeResources(({ xen }) => xen(values)) };
  });
  if (!before || !after || before.name === after.name) return [];
  return [...new Set(after.resources)].filter((resource) => before.resources.includes(resource));
}

const describeResources = (find: (resource: ExclusiveResource) => readonly (string | undefined)[]) =>
  exclusiveResources.flatMap((resource) =>
    find(resource).flatMap((value) => (value ? `${resource.label} ${value}` : [])),
  );

/** Xen's vendor prefix (OUI). */
const xenMacPrefix = '00:16:3e';

const getMacPrefix = (domain: Element) => (domain.attributes.type?.startsWith('xen') ? xenMacPrefix : '52:54:00');

const randomMac = (prefix: string) => prefix + randomBytes(3).toString('hex').replace(/../g, ':$&');

/**
 * Generates a random MAC address with the vendor prefix of the domain's hypervisor.
 * @throws InvalidInputError
 */
export const generateMacForDomain = (text: string, file: string): string =>
  randomMac(isXmlText(text) ? getMacPrefix(parseXml(text, 'domain', file)) : xenMacPrefix);

/** Substitutes the clone's name for the original's: `web-lan` → `web2-lan`. Returns undefined if it is absent. */
function replaceDomainName(word: string, { old, name }: DomainNames): string | undefined {
  const index = old === '' ? -1 : word.indexOf(old);
  const isPartOfWord = /[a-z]/i.test(word.charAt(index - 1) + word.charAt(index + old.length));
  return index < 0 || isPartOfWord ? undefined : word.slice(0, index) + name + word.slice(index + old.length);
}

/** Returns '' if the hypervisor must choose the name. Linux allows 15 characters, and Xen may append `-emu`. */
function deriveNicName(nic: string, names: DomainNames): string {
  const name = replaceDomainName(nic, names) ?? '';
  return name.length <= 11 ? name : '';
}

/** Derives the clone's path within the same directory, the only one known to exist. */
const derivePath = (path: string, names: DomainNames) =>
  path.replace(/[^/]*$/, (file) => replaceDomainName(file, names) ?? `${file}.${names.name}`);

/**
 * With `vncunused`, Xen uses the first free display from `vncdisplay` up. `vnclisten` may also end in a display.
 */
function deriveVncSettings({
  vncdisplay,
  vncunused,
  vnclisten,
}: Readonly<Record<string, DomainConfigValue | undefined>>) {
  const next = (display: string) => String(Number(display) + 1);
  const listen = typeof vnclisten === 'string' ? vnclisten.replace(/(?<=^[^:]*:)\d+$/, next) : undefined;
  return {
    vncdisplay: vncdisplay === undefined ? undefined : next(String(vncdisplay)),
    vncunused: vncunused === undefined || Number(vncunused) !== 0 ? undefined : '1',
    vnclisten: listen,
  };
}

/** Numbers are unquoted outside `vfb`. */
const convertNumericStrings = (values: Readonly<Record<string, string | undefined>>): DomainEdits =>
  Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, /^\d+$/.test(value ?? '') ? Number(value) : value]),
  );

const offsetPort = (port: DomainConfigValue | undefined, name: string) =>
  Number(port) > 0 ? Number(port) + 10 + hash('sha256', name, 'buffer').readUInt8() : undefined;

/** Returns the address from `ip=…` on a kernel command line. */
const parseKernelIpArgument = (line: string) => /\bip=([\d.]+)/.exec(line)?.[1];

const getStrings = (values: XenValues, key: string) => [values.get(key) ?? []].flat().map(String);

/** Edits a string value, or each string in a list. */
function editStrings(values: XenValues, key: string, edit: (text: string) => string): DomainEdits {
  const value = values.get(key);
  if (typeof value === 'string') return { [key]: edit(value) };
  return typeof value === 'object' ? { [key]: value.map(edit) } : {};
}

const characterDevices = ['serial', 'console', 'parallel', 'channel'];

const listDevices = (domain: Element, kinds: readonly string[]) =>
  getChildElements(findElement(domain, 'devices')).filter(({ name }) => kinds.includes(name));

const listDeviceChildren = (domain: Element, kinds: readonly string[], part: string) =>
  listDevices(domain, kinds).flatMap((device) => getChildElements(device, part));

/** Returns the host device, pipe or socket that a domain's device uses exclusively. */
function getHostResource(device: Element): string | undefined {
  const source = findElement(device, 'source');
  const { type = '' } = device.attributes;
  if (['vhostuser', 'dev', 'pipe'].includes(type)) return source?.attributes.path;
  if (device.name !== 'hostdev' && type !== 'hostdev') return undefined;
  return getChildElements(source)
    .flatMap(({ attributes }) => Object.values(attributes))
    .join(':');
}

/** Checks whether the interface named in this `<target>` is created outside libvirt. */
const isUnmanagedNic = ({ attributes }: Element) => attributes.managed === 'no';

/** Gives a character device a new path if the domain creates a socket or writes a file there. */
function regenerateSourcePath(xml: XmlEditor, device: Element, names: DomainNames): void {
  const source = findElement(device, 'source');
  const { path, mode } = source?.attributes ?? {};
  const { type } = device.attributes;
  const isCreatedByDomain = type === 'file' || (type === 'unix' && mode === 'bind');
  if (!source || path === undefined || path.startsWith('/dev/') || !isCreatedByDomain) return;
  // libvirt assigns a path automatically only for virtio channel sockets.
  const isAutoAssigned =
    type === 'unix' && device.name === 'channel' && findElement(device, 'target')?.attributes.type === 'virtio';
  xml.set(source, { path: isAutoAssigned ? undefined : derivePath(path, names) });
}
