import { normalize } from 'node:path/posix';
import { getChildElements, findElement, type Element, parseXml } from './xml.ts';

/** The XML namespace of the ownership marker in lab's domains. */
export const LAB_XML_NAMESPACE = 'urn:cluster-lab';

export interface DomainOwnershipMarker {
  readonly lab: string;
  /** The name and UUID of the domain that the marker was written for. */
  readonly guest: string;
  readonly uuid: string;
  /** The memory, CPUs, NICs and disks that lab assigned (see `serializeGuestHardware`). */
  readonly given: string;
}

/** Converts a memory element to MiB, or NaN if it is not numeric. libvirt prints KiB, but lab writes MiB. */
export function parseMemoryElementMiB({ attributes: { unit = 'KiB' }, text }: Element): number {
  const units: Readonly<Record<string, number>> = { KiB: 1 / 1024, MiB: 1, GiB: 1024 };
  return Number.parseInt(text, 10) * (units[unit] ?? NaN);
}

/** `path` is empty for an empty CD drive or a network disk. */
function parseDisk(disk: Element) {
  const [source, target] = ['source', 'target'].map((name) => findElement(disk, name)?.attributes ?? {});
  return { path: source?.file ?? source?.dev ?? '', device: target?.dev ?? '' };
}

/**
 * Returns the ownership marker only if it was written for this domain. `virt-clone` copies the marker but changes
 * the name and UUID.
 */
function findMarker(
  domain: Element,
  identity: { readonly name: string; readonly uuid: string },
): DomainOwnershipMarker | undefined {
  const markers = getChildElements(findElement(domain, 'metadata'), 'lab:guest').map(({ attributes }) => attributes);
  const { lab, guest, uuid, given } = markers.find((marker) => marker['xmlns:lab'] === LAB_XML_NAMESPACE) ?? {};
  if (!lab || guest !== identity.name || uuid !== identity.uuid || given === undefined) return undefined;
  return { lab, guest, uuid, given };
}

/** Lists the absolute paths in all attributes and text, including those in QEMU's options: `file=/a.img,if=none`. */
function listPaths(element: Element): readonly string[] {
  const children = getChildElements(element);
  const values = [...Object.values(element.attributes), ...(children.length === 0 ? [element.text.trim()] : [])];
  const paths = values.flatMap((value) => [value, ...value.split(/[,=]/)]).filter((part) => part.startsWith('/'));
  return [...paths.map(normalize), ...children.flatMap(listPaths)];
}

export type DomainFacts = ReturnType<typeof parseDomainXml>;

/**
 * Parses domain XML produced by `virsh dumpxml --inactive` or by domain-xml.ts.
 * @throws InvalidInputError if the text is not a `<domain>`
 */
export function parseDomainXml(xml: string) {
  const domain = parseXml(xml, 'domain', 'domain XML');
  // Whitespace is significant: libvirt treats `ann ` and `ann` as different domains.
  const name = findElement(domain, 'name')?.text ?? '';
  const uuid = findElement(domain, 'uuid')?.text.trim().toLowerCase() ?? '';
  const devices = findElement(domain, 'devices');
  const disks = getChildElements(devices, 'disk').map(parseDisk);
  /** Each NIC's lower-case MAC address, its bridge and, if it has one, its device name on the host. */
  const interfaces = getChildElements(devices, 'interface').map((nic) => ({
    mac: findElement(nic, 'mac')?.attributes.address?.toLowerCase() ?? '',
    bridge: findElement(nic, 'source')?.attributes.bridge ?? '',
    device: findElement(nic, 'target')?.attributes.dev,
  }));
  /** Every file that the domain may use, be it a disk, a backing file or a kernel. */
  const paths: ReadonlySet<string> = new Set(listPaths(domain));
  return { name, uuid, disks, interfaces, paths, mark: findMarker(domain, { name, uuid }) };
}
