import { randomBytes, randomUUID } from 'node:crypto';
import { getChildElements, parseXmlRoot, parseXmlRootCached, XmlElement, XmlText } from './xml.ts';

interface Hardware {
  /** Image paths. The domain boots from the first. */
  readonly disks: readonly string[];
  /** Maps each device to its image, e.g. xvdc to /guests/shared.dsk. */
  readonly images: Readonly<Record<string, string>>;
  readonly nics: readonly { readonly mac: string; readonly bridge: string }[];
}

export interface NetworkInterface {
  readonly device: string;
  readonly mac: string;
  readonly bridge: string;
  /** For example `192.168.77.11/24`; undefined if no address is configured for this interface. */
  readonly address: string | undefined;
}

/** The settings of a libvirt domain that the simulator uses. */
export interface DomainSettings {
  readonly name: string;
  readonly uuid: string;
  readonly memoryKiB: number;
  readonly maxMemoryKiB: number;
  readonly vcpus: number;
  readonly bootloader: string;
  /** The kernel and initrd paths on the host, for direct kernel boot. */
  readonly bootFiles: readonly string[];
  /** The file on the host that receives serial console output. */
  readonly consoleLog?: string;
  readonly hardware: Hardware;
}

function parseKiB(element: XmlElement | undefined): number {
  const units: Readonly<Record<string, number>> = { KiB: 1, k: 1, MiB: 1024, M: 1024, GiB: 1024 ** 2, G: 1024 ** 2 };
  return Number(element?.text ?? 0) * (units[element?.attributes.unit || 'KiB'] ?? Number.NaN);
}

/**
 * Parses a libvirt domain definition.
 * @throws Error if libvirt would refuse to define the domain
 */
export function parseDomainXml(xml: string): DomainSettings {
  const root = parseXmlRootCached(xml);
  if (root.name !== 'domain') throw new Error('XML error: unexpected root element');
  const text = (name: string) => getChildElements(root, name)[0]?.text.trim() ?? '';
  const devices = getChildElements(root, 'devices')[0];
  const disks = getChildElements(devices, 'disk').map((disk) => {
    const source = getChildElements(disk, 'source')[0];
    return [
      getChildElements(disk, 'target')[0]?.attributes.dev ?? '',
      source?.attributes.file ?? source?.attributes.dev,
    ] as const;
  });
  const maxMemoryKiB = parseKiB(getChildElements(root, 'memory')[0]);
  if (text('name') === '') throw new Error('XML error: missing domain name');
  if (!(maxMemoryKiB > 0)) throw new Error("XML error: missing or invalid '<memory>'");
  return {
    name: text('name'),
    uuid: text('uuid') || randomUUID(),
    maxMemoryKiB,
    memoryKiB: parseKiB(getChildElements(root, 'currentMemory')[0]) || maxMemoryKiB,
    vcpus: Number(text('vcpu') || 1),
    bootloader: text('bootloader'),
    bootFiles: ['kernel', 'initrd'].flatMap((name) =>
      getChildElements(getChildElements(root, 'os')[0], name).map((at) => at.text),
    ),
    consoleLog: getChildElements(getChildElements(devices, 'serial')[0], 'log')[0]?.attributes.file,
    hardware: {
      disks: disks.flatMap(([, path]) => path ?? []),
      images: Object.fromEntries(disks.map(([device, path]) => [device, path ?? ''])),
      nics: getChildElements(devices, 'interface').map((nic) => ({
        mac: getChildElements(nic, 'mac')[0]?.attributes.address?.toLowerCase() ?? '',
        bridge: getChildElements(nic, 'source')[0]?.attributes.bridge ?? '',
      })),
    },
  };
}

/**
 * Returns what `virsh dumpxml` prints after `virsh define`: libvirt converts memory to KiB and adds default
 * elements and devices. Observed on libvirt 9.0 with a QEMU guest.
 * @throws Error if libvirt would refuse to define the domain
 */
export function normalizeDomainXml(xml: string): string {
  const domain = parseDomainXml(xml);
  const root = parseXmlRoot(xml);
  const insertElement = (
    parent: XmlElement,
    name: string,
    attributes: Readonly<Record<string, string>>,
    before?: XmlElement,
  ) => {
    const child = new XmlElement(name, attributes);
    const at = before ? parent.children.indexOf(before) : -1;
    parent.children.splice(at < 0 ? parent.children.length : at, 0, child);
    return child;
  };
  if (getChildElements(root, 'currentMemory').length === 0)
    insertElement(root, 'currentMemory', {}, getChildElements(root, 'vcpu')[0]);
  for (const name of ['memory', 'currentMemory']) {
    const element = getChildElements(root, name)[0];
    if (!element) continue;
    element.children = [new XmlText(String(name === 'memory' ? domain.maxMemoryKiB : domain.memoryKiB))];
    element.attributes.unit = 'KiB';
  }
  for (const vcpu of getChildElements(root, 'vcpu')) vcpu.attributes.placement = 'static';
  if (getChildElements(root, 'uuid').length === 0)
    insertElement(root, 'uuid', {}, getChildElements(root)[1]).children.push(new XmlText(domain.uuid));
  if (getChildElements(root, 'clock').length === 0)
    insertElement(root, 'clock', { offset: 'utc' }, getChildElements(root, 'on_poweroff')[0]);
  const devices = getChildElements(root, 'devices')[0] ?? insertElement(root, 'devices', {});
  for (const nic of getChildElements(devices, 'interface')) {
    const tail = randomBytes(3).toString('hex').match(/../g)?.join(':');
    if (getChildElements(nic, 'mac').length === 0)
      insertElement(nic, 'mac', { address: `00:16:3e:${tail}` }, getChildElements(nic)[0]);
  }
  const controller = { type: 'pci', index: '0', model: 'pci-root' };
  if (!getChildElements(devices, 'controller').some(({ attributes }) => attributes.type === controller.type))
    insertElement(devices, 'controller', controller, getChildElements(devices, 'interface')[0]);
  if (getChildElements(devices, 'input').length === 0)
    for (const type of ['mouse', 'keyboard']) insertElement(devices, 'input', { type, bus: 'ps2' });
  if (getChildElements(devices, 'memballoon').length === 0) insertElement(devices, 'memballoon', { model: 'virtio' });
  return `${renderElement(root, '')}\n`;
}

const escapeText = (text: string) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/** Renders XML in libvirt's style: two-space indentation and single quotes, but double quotes in metadata. */
function renderElement(element: XmlElement, indent: string): string {
  const { name, attributes } = element;
  const quote = name.includes(':') ? '"' : "'";
  const attributeTexts = Object.entries(attributes).map(
    ([key, value]) => ` ${key}=${quote}${escapeText(value)}${quote}`,
  );
  const open = `${indent}<${name}${attributeTexts.join('')}`;
  const childLines = getChildElements(element).map((child) => `${renderElement(child, `${indent}  `)}\n`);
  if (childLines.length > 0) return `${open}>\n${childLines.join('')}${indent}</${name}>`;
  const text = element.text.trim();
  return text === '' ? `${open}/>` : `${open}>${escapeText(text)}</${name}>`;
}
