import { hash, randomBytes } from 'node:crypto';
import { v4 } from 'uuid';
import { isXmlText } from './domain-definition.ts';
import { type DomainEdits, parseDomainFileValues, type DomainConfigValue } from './domain-file.ts';
import { parseKeyValueList, updateKeyValueList } from './vif-spec.ts';
import type { XmlEditor } from './xml-editor.ts';
import { getChildElements, findElement, type Element, parseXml } from './xml.ts';

/*
 * Settings that must be unique to a domain, in Xen config files (xl.cfg(5)) and libvirt XML
 * (libvirt.org/formatdomain.html). `lab rewrite` and `lab up` regenerate them when cloning a domain, and
 * clone-conflicts.ts reports whatever remains.
 */

export type XenValues = ReadonlyMap<string, DomainConfigValue | undefined>;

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

/** Matches the file or socket that QEMU creates for `-serial` (qemu(1)). `mon:` adds the monitor to any device. */
const createdSerialPathPattern =
  /(?<=^(?:mon:)?file:)(?!\/dev\/).+|(?<=^(?:mon:)?unix:)[^,]+(?=,(?:.*,)?server(?!=off))/;

const regeneratedSettings: Readonly<Record<string, RegeneratedSetting>> = {
  uuid: {
    xen: (values) => ({ uuid: values.get('uuid') ? v4() : undefined }),
    xml(xml) {
      for (const uuid of getChildElements(xml.root, 'uuid')) xml.set(uuid, {}, v4());
      for (const genid of getChildElements(xml.root, 'genid')) genid.children = [];
      const hwuuid = findElement(xml.root, 'hwuuid');
      if (hwuuid) {
        const uuid = v4();
        setSmbiosUuid(xml, hwuuid.text, uuid);
        xml.set(hwuuid, {}, uuid);
      }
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
    xen: (values, names) => ({
      ...convertNumericStrings(deriveVncSettings(Object.fromEntries(values), names)),
      ...editStrings(values, 'vfb', (vfb) => updateKeyValueList(vfb, deriveVncSettings(parseKeyValueList(vfb), names))),
      // xl cannot pick a free SPICE port, so offset the ports by an amount derived from the name.
      ...Object.fromEntries(
        ['spiceport', 'spicetls_port'].map((key) => [key, offsetPort(values.get(key), names.name)]),
      ),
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
        serial.replace(createdSerialPathPattern, (path) => derivePath(path, names)),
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
  // libvirt creates a new variable store if the element names none.
  'UEFI variables': {
    xml(xml) {
      for (const nvram of getChildElements(findElement(xml.root, 'os'), 'nvram')) {
        nvram.children = [];
        xml.set(nvram, { type: undefined });
      }
      for (const store of getChildElements(findElement(xml.root, 'os'), 'varstore'))
        xml.set(store, { path: undefined });
    },
  },
  'the mark of lab': {
    xml(xml) {
      for (const marker of getChildElements(findElement(xml.root, 'metadata'), 'lab:guest')) xml.remove(marker);
    },
  },
};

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

/** libvirt accepts UUIDs in either case, with or without hyphens. */
export const normalizeUuid = (uuid: string): string => uuid.replace(/[\s-]/g, '').toLowerCase();

/** Updates the UUID that the firmware reports, because libvirt rejects a domain whose two UUIDs differ. */
export function setSmbiosUuid(xml: XmlEditor, oldUuid: string, uuid: string): void {
  const entries = getChildElements(xml.root, 'sysinfo').flatMap((info) =>
    getChildElements(findElement(info, 'system'), 'entry'),
  );
  for (const entry of entries)
    if (entry.attributes.name === 'uuid' && normalizeUuid(entry.text) === normalizeUuid(oldUuid))
      xml.set(entry, {}, uuid);
}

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
export function replaceDomainName(word: string, { old, name }: DomainNames): string | undefined {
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
function derivePath(path: string, names: DomainNames): string {
  const start = path.lastIndexOf('/') + 1;
  const file = path.slice(start);
  return path.slice(0, start) + (replaceDomainName(file, names) ?? `${file}.${names.name}`);
}

/**
 * With `vncunused`, Xen uses the first free display from `vncdisplay` up. A `vnclisten` with a colon goes to QEMU's
 * `-vnc` as it is: `ADDRESS:DISPLAY` or `unix:PATH`, followed by options such as `websocket=PORT`.
 */
function deriveVncSettings(
  { vncdisplay, vncunused, vnclisten }: Readonly<Record<string, DomainConfigValue | undefined>>,
  names: DomainNames,
) {
  const next = (display: string) => String(Number(display) + 1);
  const deriveListen = (listen: string) =>
    listen
      .replace(/^(\[[^\]]*\]:|[^:,]*:)(\d+)(?=,|$)/, (_, address: string, display: string) => address + next(display))
      .replace(/(?<=^unix:)[^,]+/, (path) => derivePath(path, names))
      .replace(/(?<=,websocket=)\d+(?=,|$)/, (port) => String(offsetPort(port, names.name) ?? port));
  return {
    vncdisplay: vncdisplay === undefined ? undefined : next(String(vncdisplay)),
    vncunused: vncunused === undefined || Number(vncunused) !== 0 ? undefined : '1',
    vnclisten: typeof vnclisten === 'string' ? deriveListen(vnclisten) : undefined,
  };
}

/** Numbers are unquoted outside `vfb`. */
const convertNumericStrings = (values: Readonly<Record<string, string | undefined>>): DomainEdits =>
  Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, /^\d+$/.test(value ?? '') ? Number(value) : value]),
  );

const offsetPort = (port: DomainConfigValue | undefined, name: string) =>
  Number(port) > 0 ? Number(port) + 10 + hash('sha256', name, 'buffer').readUInt8() : undefined;

export const getStrings = (values: XenValues, key: string) => [values.get(key) ?? []].flat().map(String);

/** Edits a string value, or each string in a list. */
function editStrings(values: XenValues, key: string, edit: (text: string) => string): DomainEdits {
  const value = values.get(key);
  if (typeof value === 'string') return { [key]: edit(value) };
  return typeof value === 'object' ? { [key]: value.map(edit) } : {};
}

export const characterDevices = ['serial', 'console', 'parallel', 'channel'];

export const listDevices = (domain: Element, kinds: readonly string[]) =>
  getChildElements(findElement(domain, 'devices')).filter(({ name }) => kinds.includes(name));

export const listDeviceChildren = (domain: Element, kinds: readonly string[], part: string) =>
  listDevices(domain, kinds).flatMap((device) => getChildElements(device, part));

/** Checks whether the interface named in this `<target>` is created outside libvirt. */
export const isUnmanagedNic = ({ attributes }: Element) => attributes.managed === 'no';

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
