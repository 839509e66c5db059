import { invalidInput } from '../model/errors.ts';
import type { DiskSpec } from './disk-spec.ts';
import { LAB_XML_NAMESPACE, type DomainOwnershipMarker, parseMemoryElementMiB } from './domain-facts.ts';
import { listDevices, normalizeUuid, regenerateXmlIdentifiers, setSmbiosUuid } from './domain-copy.ts';
import type { Vif } from './vif-spec.ts';
import { cloneXmlElement, XmlEditor } from './xml-editor.ts';
import { getChildElements, findElement, type Element, parseXml, XmlElement } from './xml.ts';

/** The values to set in a domain. Undefined values stay as they are. Memory is in MiB. */
export interface DomainXmlEdits {
  readonly name?: string;
  readonly uuid?: string;
  readonly memory?: number;
  /** Default: `memory`. */
  readonly maxmem?: number;
  readonly vcpus?: number;
  readonly disks?: readonly DiskSpec[];
  readonly vifs?: readonly Vif[];
  /**
   * The device names of the disks to remove, and the number of NICs to remove after those in `vifs`. By default,
   * all disks and NICs not listed in `disks` and `vifs` are removed.
   */
  readonly surplus?: { readonly disks: readonly string[]; readonly nics: number };
}

/**
 * Edits libvirt domain XML, as printed by `virsh dumpxml`, changing only the values that differ.
 * - Disks are matched by device name. Surplus disks are removed, but CD and floppy drives are kept.
 * - NICs are matched by position. Surplus NICs are removed, and new ones are modelled on the last.
 * - A different name makes the domain a clone, so its unique settings are regenerated (domain-copy.ts).
 * @throws InvalidInputError if the XML is malformed, its root is not `<domain>`, or a disk's device name belongs to
 *   a CD or floppy drive
 */
export function editDomainXml(text: string, desired: DomainXmlEdits, file: string): string {
  const xml = new XmlEditor(text, 'domain', file);
  const { name, uuid, memory, maxmem = memory, vcpus, disks, vifs, surplus } = desired;
  const put = (child: string, value: string | number | undefined, attributes = {}) =>
    value !== undefined && xml.put(xml.root, child, attributes, String(value));
  const putMemory = (child: string, size: number | undefined) => {
    const existing = findElement(xml.root, child);
    if (!existing || parseMemoryElementMiB(existing) !== size) put(child, size, { unit: 'MiB' });
  };
  const oldName = findElement(xml.root, 'name');
  const oldUuid = findElement(xml.root, 'uuid')?.text ?? '';
  const isRenamed = name !== undefined && name !== oldName?.text;
  if (isRenamed) regenerateXmlIdentifiers(xml, name);
  // Whitespace in a name is significant, and `put` would preserve it.
  if (isRenamed && oldName) oldName.children = [];
  put('name', name);
  put('uuid', uuid);
  const newUuid = findElement(xml.root, 'uuid')?.text.trim() ?? '';
  if (normalizeUuid(newUuid) !== normalizeUuid(oldUuid)) setSmbiosUuid(xml, oldUuid, newUuid);
  putMemory('memory', maxmem);
  // Without <currentMemory>, a domain gets all of <memory>.
  if (memory !== maxmem || findElement(xml.root, 'currentMemory')) putMemory('currentMemory', memory);
  // `current` is the number of CPUs at boot for a domain that can hot-plug more.
  const hasCurrent = findElement(xml.root, 'vcpu')?.attributes.current !== undefined;
  put('vcpu', vcpus, hasCurrent ? { current: vcpus } : {});
  if (!disks && !vifs) return xml.toString();
  const devices = findElement(xml.root, 'devices');
  if (!devices) throw invalidInput(file, '<devices> is missing');
  if (disks) setDisks(xml, devices, disks, file, surplus?.disks);
  if (vifs) setInterfaces(xml, devices, vifs, surplus?.nics);
  return xml.toString();
}

const getDeviceName = (disk: Element) => findElement(disk, 'target')?.attributes.dev;
const getDeviceKind = (disk: Element) => disk.attributes.device ?? 'disk';

function setDisks(
  xml: XmlEditor,
  devices: Element,
  disks: readonly DiskSpec[],
  file: string,
  surplus?: readonly string[],
): void {
  const isSurplus = (device = '') => surplus?.includes(device) ?? !disks.some((disk) => disk.device === device);
  for (const disk of getChildElements(devices, 'disk'))
    if (getDeviceKind(disk) === 'disk' && isSurplus(getDeviceName(disk))) xml.remove(disk);
  for (const disk of disks) {
    const kind = disk.cdrom ? 'cdrom' : 'disk';
    const present = getChildElements(devices, 'disk');
    const existing = present.find((candidate) => getDeviceName(candidate) === disk.device);
    if (existing && getDeviceKind(existing).replace('lun', 'disk') !== kind)
      throw invalidInput(file, `disk ${disk.device}: this device name is already used by a ${getDeviceKind(existing)}`);
    setDisk(xml, existing ?? addDisk(xml, devices, kind, disk, present.at(-1)), disk);
  }
}

/** libvirt disk buses by device name prefix. All other disks use the `xen` bus. */
const BUSES: Readonly<Record<string, string>> = { hd: 'ide', sd: 'scsi', vd: 'virtio' };

/** Adds a disk with the qemu driver, which lets guests share a file. */
function addDisk(xml: XmlEditor, devices: Element, kind: string, { device, shared }: DiskSpec, below?: Element) {
  const letters = device.slice(0, 2);
  // `sda` may be on SATA, SCSI or USB.
  const similar = getChildElements(devices, 'disk').find(
    (other) => letters === 'sd' && getDeviceName(other)?.startsWith(letters),
  );
  const bus = findElement(similar, 'target')?.attributes.bus ?? BUSES[letters];
  const disk = xml.add(devices, new XmlElement('disk', { type: 'file', device: kind }), below);
  // The host must not cache a shared disk. `bus` is undefined for Xen disks, which take no cache mode.
  xml.put(disk, 'driver', { name: 'qemu', type: 'raw', cache: shared && bus ? 'none' : undefined });
  xml.put(disk, 'source');
  xml.put(disk, 'target', { dev: device, bus: bus ?? 'xen' });
  return disk;
}

/**
 * Updates a disk's path, format and flags, preserving its bus, cache mode and address. The serial number may be
 * user-defined, so it is kept unless the path changes.
 */
function setDisk(xml: XmlEditor, disk: Element, { path, format = 'raw', readOnly, shared, serial }: DiskSpec): void {
  const isBlockDevice = path.startsWith('/dev/');
  const type = isBlockDevice ? 'block' : 'file';
  const key = isBlockDevice ? 'dev' : 'file';
  const source = findElement(disk, 'source');
  const keepsSerial = source?.attributes[key] === path && findElement(disk, 'serial') !== undefined;
  if (serial !== undefined && !keepsSerial) xml.put(disk, 'serial', {}, serial);
  if (source?.attributes[key] !== path) removeImageDescription(xml, disk);
  // A local file needs no server credentials.
  for (const auth of getChildElements(disk, 'auth')) xml.remove(auth);
  if (path !== '') setSource(xml, disk, type, { [key]: path });
  else if (source) xml.remove(source);
  if ((findElement(disk, 'driver')?.attributes.type?.replace('aio', 'raw') ?? 'raw') !== format)
    xml.put(disk, 'driver', { type: format });
  // Xen's phy and file drivers support only raw disks, and phy supports only block devices.
  const driver = findElement(disk, 'driver')?.attributes.name;
  if ((driver === 'phy' && type === 'file') || (format !== 'raw' && (driver === 'phy' || driver === 'file')))
    xml.put(disk, 'driver', { name: 'qemu' });
  for (const [name, isEnabled] of Object.entries({ readonly: readOnly, shareable: shared })) {
    const flag = findElement(disk, name);
    if (isEnabled) xml.put(disk, name);
    else if (flag) xml.remove(flag);
  }
}

/** The children of a disk's `<source>` that say how to access any image, rather than describe one. */
const ACCESS_ELEMENTS = ['seclabel', 'reservations'];

/** Removes what applies only to a disk's old image: its backing files, data file, slices, encryption and so on. */
function removeImageDescription(xml: XmlEditor, disk: Element): void {
  const source = findElement(disk, 'source');
  const stale = [
    ...getChildElements(disk).filter(({ name }) => ['backingStore', 'mirror', 'encryption'].includes(name)),
    ...getChildElements(source).filter(({ name }) => !ACCESS_ELEMENTS.includes(name)),
  ];
  for (const element of stale) xml.remove(element);
  // With `fdgroup`, QEMU gets open file descriptors and the path is only a label.
  if (source) xml.set(source, { fdgroup: undefined });
}

/** What to do about an element that `removeImageDescription` removes, if the new image is a plain copy of the old. */
const ADVICE_FOR_COPIES = new Map([
  ['dataStore', "a plain copy still writes to the original's data file, so copy the image with qemu-img convert"],
  ['encryption', 'add it again if the new image is encrypted'],
  ['slices', 'add it again if the new image has the same layout'],
]);

/**
 * Describes the elements that an edit removed with a disk's old image, and that a copy of that image would need.
 * @throws InvalidInputError if either text is not a `<domain>`
 */
export function describeRemovedImageSettings(original: string, edited: string, file: string): readonly string[] {
  const [before = [], after] = [original, edited].map((text) =>
    listDevices(parseXml(text, 'domain', file), ['disk']).flatMap((disk) =>
      [...ADVICE_FOR_COPIES]
        .filter(([name]) => findElement(disk, name) ?? findElement(disk, 'source', name))
        .map(([name, advice]) => `removed the old image's <${name}> from disk ${getDeviceName(disk) ?? ''}; ${advice}`),
    ),
  );
  return [...new Set(before).difference(new Set(after))];
}

/** Sets the type and source of a disk or interface. Changing the type clears the old source. */
function setSource(xml: XmlEditor, device: Element, type: string, attributes: Readonly<Record<string, string>>): void {
  const source = xml.put(device, 'source');
  if (device.attributes.type !== type) {
    source.children = [];
    xml.set(source, Object.fromEntries(Object.keys(source.attributes).map((name) => [name, undefined])));
  }
  xml.set(device, { type });
  xml.set(source, attributes);
}

/** The children of <interface> that must be unique and so cannot be copied. libvirt generates new ones. */
const UNIQUE_NIC_ELEMENTS = ['mac', 'alias', 'target', 'address', 'boot', 'ip', 'acpi'];

function setInterfaces(xml: XmlEditor, devices: Element, vifs: readonly Vif[], surplus = Infinity): void {
  const end = vifs.length + Math.max(0, surplus);
  for (const nic of getChildElements(devices, 'interface').slice(vifs.length, end)) xml.remove(nic);
  for (const [n, { mac, bridge, model, vifname, script }] of vifs.entries()) {
    const present = getChildElements(devices, 'interface');
    const nic = present[n] ?? addInterface(xml, devices, present.at(-1));
    const set = (child: string, attribute: string, value: string | undefined) => {
      const existing = findElement(nic, child);
      if (value) xml.put(nic, child, { [attribute]: value });
      else if (value === '' && existing) xml.remove(existing);
    };
    const address = mac?.toLowerCase();
    if (findElement(nic, 'mac')?.attributes.address?.toLowerCase() !== address) set('mac', 'address', address);
    if (bridge !== undefined) setSource(xml, nic, 'bridge', { bridge });
    set('model', 'type', model);
    set('target', 'dev', vifname);
    set('script', 'path', script);
  }
}

/** Adds a copy of the last interface or, if there is none, a new interface on libvirt's `default` network. */
function addInterface(xml: XmlEditor, devices: Element, last: Element | undefined): Element {
  if (last) {
    const nic = xml.add(devices, cloneXmlElement(last), last);
    for (const part of getChildElements(nic).filter(({ name }) => UNIQUE_NIC_ELEMENTS.includes(name))) xml.remove(part);
    for (const port of getChildElements(nic, 'virtualport')) port.children = [];
    return nic;
  }
  const nic = xml.add(devices, new XmlElement('interface', { type: 'network' }));
  xml.put(nic, 'source', { network: 'default' });
  xml.put(nic, 'model', { type: 'virtio' });
  return nic;
}

/**
 * Adds the ownership marker to a domain's `<metadata>`.
 * @throws InvalidInputError if the text is not a `<domain>`
 */
export function addDomainOwnershipMarker(text: string, marker: DomainOwnershipMarker): string {
  const xml = new XmlEditor(text, 'domain', 'domain XML');
  const above = findElement(xml.root, 'uuid') ?? findElement(xml.root, 'name');
  const metadata = findElement(xml.root, 'metadata') ?? xml.add(xml.root, new XmlElement('metadata'), above);
  xml.put(metadata, 'lab:guest', { 'xmlns:lab': LAB_XML_NAMESPACE, ...marker });
  return xml.toString();
}
