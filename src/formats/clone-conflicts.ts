import { normalize } from 'node:path/posix';
import { classifySetting, type OriginalIdentity, type ExclusiveResource } from './classify-setting.ts';
import { isDiskReadOnly, parseXenDisk } from './disk-spec.ts';
import {
  characterDevices,
  getStrings,
  isUnmanagedNic,
  listDeviceChildren,
  listDevices,
  normalizeUuid,
  type XenValues,
} from './domain-copy.ts';
import { isXmlText } from './domain-definition.ts';
import { inspectDomainFile, parseDomainFileValues } from './domain-file.ts';
import { isReadOnlyDevice, listXenSettings, listXmlSettings } from './domain-settings.ts';
import { parseKeyValueList } from './vif-spec.ts';
import { type Element, findElement, getChildElements, parseXml } from './xml.ts';

/*
 * Finds what a clone still shares with its original. `knownResources` reads the settings that lab understands, and
 * `classifySetting` judges all others by their form.
 */

/** A resource for which lab cannot invent a replacement. Each function lists the ones that a domain uses. */
interface KnownResource {
  readonly label: string;
  readonly xen?: (values: XenValues) => readonly (string | undefined)[];
  readonly xml?: (domain: Element) => readonly (string | undefined)[];
}

const knownResources: readonly KnownResource[] = [
  // The UUID and MAC addresses are regenerated, but the user may explicitly specify the original's.
  {
    label: 'the UUID',
    xen: (values) => getStrings(values, 'uuid').map((uuid) => uuid.toLowerCase()),
    xml: (domain) => [findElement(domain, 'uuid')?.text.trim().toLowerCase()],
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
        .filter((disk) => !isReadOnlyDevice(disk))
        .flatMap((disk) => [findElement(disk, 'source'), findElement(disk, 'source', 'dataStore', 'source')])
        .map((source) => source && describeDiskSource(source)),
  },
  {
    label: 'the IP address',
    xen: (values) => [
      ...getStrings(values, 'vif').flatMap((vif) => parseKeyValueList(vif).ip?.split(' ')),
      ...getStrings(values, 'ip').filter((address) => /^[\d.]+$/.test(address)),
      ...findKernelArguments(getXenKernelArguments(values), /^ip=([\d.]+)/),
    ],
    xml: (domain) => [
      ...listDeviceChildren(domain, ['interface'], 'ip').map(({ attributes }) => attributes.address),
      ...listDeviceChildren(domain, ['interface'], 'filterref')
        .flatMap((filter) => getChildElements(filter, 'parameter'))
        .map(({ attributes: { name, value } }) => (name === 'IP' ? value : '')),
      ...findKernelArguments(getXmlKernelArguments(domain), /^ip=([\d.]+)/),
    ],
  },
  {
    label: 'the kernel argument',
    xen: (values) => findKernelArguments(getXenKernelArguments(values), exclusiveKernelArgument),
    xml: (domain) => findKernelArguments(getXmlKernelArguments(domain), exclusiveKernelArgument),
  },
  {
    label: 'the host device',
    xen: (values) => [
      ...['pci', 'usbdev', 'dtdev', 'vscsi'].flatMap((key) => getStrings(values, key)),
      ...['ioports', 'irq', 'irqs', 'iomem'].flatMap((key) => getStrings(values, key).map((item) => `${key}=${item}`)),
      ...['usbdevice', 'serial']
        .flatMap((key) => getStrings(values, key))
        .filter((item) => /^(host:|\/dev\/(?!null$))/.test(item)),
    ],
    xml: (domain) => [
      ...listDevices(domain, ['hostdev', 'interface', 'disk', ...characterDevices]).map(getHostResource),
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
    xml: (domain) =>
      listDevices(domain, ['interface', ...characterDevices]).map((device) => {
        const { mode, service, port } = findElement(device, 'source')?.attributes ?? {};
        const { type } = device.attributes;
        return type === 'server' || (type === 'tcp' && mode === 'bind') ? (port ?? service) : undefined;
      }),
  },
  {
    label: 'the forwarded port',
    xml: (domain) => listDeviceChildren(domain, ['interface'], 'portForward').flatMap(listForwardedPorts),
  },
  {
    label: 'the shared memory',
    xml: (domain) => listDevices(domain, ['shmem']).map(({ attributes }) => attributes.name),
  },
];

/** A network disk may have no name, only a server. */
function describeDiskSource(source: Element): string | undefined {
  const { file, dev, dir, volume, name, path } = source.attributes;
  const server = findElement(source, 'host')?.attributes;
  return file ?? dev ?? dir ?? volume ?? name ?? path ?? (server && Object.values(server).join(':'));
}

/** Returns the host device, pipe or socket that a domain's device uses exclusively. */
function getHostResource(device: Element): string | undefined {
  const source = findElement(device, 'source');
  const { type = '' } = device.attributes;
  if (device.name !== 'disk' && ['vhostuser', 'dev', 'pipe'].includes(type)) return source?.attributes.path;
  if (device.name !== 'hostdev' && !['hostdev', 'nvme'].includes(type)) return undefined;
  const parts = getChildElements(source).flatMap(({ attributes, text }) => [...Object.values(attributes), text.trim()]);
  return [source?.attributes.name ?? source?.attributes.wwpn, ...parts].filter(Boolean).join(':');
}

/** Without a range, `<portForward>` takes every port. */
function listForwardedPorts(forward: Element): readonly string[] {
  const ranges = getChildElements(forward, 'range').filter(({ attributes }) => attributes.exclude !== 'yes');
  const ports = ranges.map(({ attributes: { start, end } }) => [start, end].filter(Boolean).join('-'));
  return (ports.length > 0 ? ports : ['1-65535']).map((port) => `${port}/${forward.attributes.proto ?? 'tcp'}`);
}

/** Kernel arguments that identify a machine or name its root filesystem on a server. */
const exclusiveKernelArgument = /^((?:(?:systemd\.)?hostname|systemd\.machine_id|nfsroot|netroot)=.+)/;

const getXenKernelArguments = (values: XenValues) =>
  ['extra', 'cmdline'].flatMap((key) => getStrings(values, key)).join(' ');

const getXmlKernelArguments = (domain: Element) => findElement(domain, 'os', 'cmdline')?.text ?? '';

/** Returns the pattern's first group for each argument. */
const findKernelArguments = (line: string, pattern: RegExp) => line.split(/\s+/).map((word) => pattern.exec(word)?.[1]);

/** The keys of xm and xl that can hold something exclusive. Any other name in Python code is only a variable. */
const exclusiveXenKeys = [
  ...['uuid', 'vif', 'disk', 'vfb', 'vtpm', 'vscsi', 'p9', 'channel', 'serial', 'vncdisplay', 'vnclisten'],
  ...['pci', 'usbdev', 'usbdevice', 'ioports', 'irq', 'irqs', 'iomem', 'ip', 'hostname', 'nfs_root', 'extra'],
  ...['cmdline', 'device_model_args', 'device_model_args_hvm', 'device_model_args_pv'],
];

/** Lists the settings whose values lab cannot know, and therefore copies without regenerating or checking them. */
function listComputedSettings(text: string, file: string): readonly ExclusiveResource[] {
  const config = inspectDomainFile(text, file);
  return exclusiveXenKeys.flatMap((key) => {
    const unknown = config.explainUnknown(key);
    if (!unknown) return [];
    // Code such as execfile() can set a key that the file never mentions.
    return config.entries.has(key)
      ? { label: 'the Python-computed value of', value: key }
      : { label: 'any setting made by', value: 'Python code such as execfile or import *' };
  });
}

/** Parses a definition in either format. */
function parseDefinition(text: string, file: string) {
  const listKnown = (find: (resource: KnownResource) => readonly (string | undefined)[]) =>
    knownResources.flatMap((resource) =>
      find(resource).flatMap((value) => (value ? { label: resource.label, value } : [])),
    );
  if (isXmlText(text)) {
    const domain = parseXml(text, 'domain', file);
    const [name = '', uuid = ''] = ['name', 'uuid'].map((child) => findElement(domain, child)?.text);
    return { name, uuid, known: listKnown(({ xml }) => xml?.(domain) ?? []), settings: listXmlSettings(domain) };
  }
  const values = parseDomainFileValues(text, file);
  const [name = '', uuid = ''] = ['name', 'uuid'].map((key) => getStrings(values, key)[0]);
  const known = [...listKnown(({ xen }) => xen?.(values) ?? []), ...listComputedSettings(text, file)];
  return { name, uuid, known, settings: listXenSettings(values) };
}

/** Lists a definition's exclusive resources. Those that were judged by their form have a `key`. */
const listResources = ({ known, settings }: ReturnType<typeof parseDefinition>, original: OriginalIdentity) => [
  ...known.map((resource) => ({ ...resource, key: undefined })),
  ...settings.flatMap((setting) => {
    const found = classifySetting(setting, original);
    return found ? { ...found, key: setting.key } : [];
  }),
];

/**
 * Describes the resources that a clone still shares with its original, such as `the writable disk /srv/web.img`.
 * Returns none if both have the same name.
 * @throws InvalidInputError
 */
export function findCloneConflicts(original: string, copy: string, file: string): readonly string[] {
  const [before, after] = [parseDefinition(original, file), parseDefinition(copy, file)];
  if (before.name === after.name) return [];
  const identity = { name: before.name, uuid: normalizeUuid(before.uuid) };
  // A path has many spellings, such as /srv//web.img.
  const toKey = ({ label, value }: ExclusiveResource) => `${label} ${value.startsWith('/') ? normalize(value) : value}`;
  const inOriginal = new Set(listResources(before, identity).map(toKey));
  const shared = listResources(after, identity).filter((resource) => inOriginal.has(toKey(resource)));
  // A known resource is also a setting, and is reported only once.
  const known = new Set(after.known.map(({ value }) => value));
  const descriptions = shared.flatMap(({ label, value, key }) => {
    if (key === undefined) return `${label} ${value}`;
    return known.has(value) ? [] : `${label} ${value} (${key})`;
  });
  return [...new Set(descriptions)];
}
