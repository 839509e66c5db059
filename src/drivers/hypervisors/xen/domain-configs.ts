import { basename, dirname } from 'node:path/posix';
import { readFileBytes } from '../../../facts/file-bytes.ts';
import { isLocatedElsewhere, parseXenDisk, resolveDiskPath } from '../../../formats/disk-spec.ts';
import { parseDomainXml } from '../../../formats/domain-facts.ts';
import { type InspectedDomainFile, inspectDomainFile } from '../../../formats/domain-file.ts';
import { parseKeyValueList } from '../../../formats/vif-spec.ts';
import { type Diagnostic, InvalidInputError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { decodeUserText, describeExcessSize } from '../../../util/user-files.ts';
import type { DomainIdentity } from '../domains.ts';

/*
 * Reads what the config files of other domains claim. /etc/xen also holds Xen's own configuration, examples, notes
 * and backups, so a file that lab cannot understand counts only if it may describe a domain.
 */

export const xenConfigDirectoryPath = '/etc/xen';

/** libvirt's files are read directly, because virsh would start libvirtd. */
const libvirtDirectoryPath = '/etc/libvirt/libxl';

/** xendomains starts every file in here, whatever its name. Symlinks in it may point anywhere. */
export const xenAutoDirectoryPath = `${xenConfigDirectoryPath}/auto`;

export const domainConfigDirectoryPaths = [xenConfigDirectoryPath, xenAutoDirectoryPath, libvirtDirectoryPath];

/** lab's templates and backups. */
const labFileName = /\.(before-lab|by-hand-\w+)$|^Default(_|$)/;

/** Matches the backups that editors, users and packages leave in /etc/xen, and xm's examples. */
const copyName = /[~#]$|[._-](bak|backup|old|orig|save|sw[op])[\d._-]*$|\.(rpm|dpkg-|ucf-)\w+$|^xmexample|example$/i;

/** Matches notes, scripts and archives, which may quote or contain a config file without being one. */
const otherFormatName = /^README|\.(txt|md|log|sh|sxp|tar|t?gz|bz2|xz|zip)$/;

/** Every domain config file sets at least one of these. */
const domainKeys = ['name', 'uuid', 'disk', 'vif', 'memory'];

export interface DomainConfig extends DomainIdentity {
  readonly path: string;
  /** The text of the file, for its ownership marker. */
  readonly text: string;
  /** Why the domain may have other disks than `disks`. */
  readonly unknownDisks?: Diagnostic;
  /** Why the domain may have another name, UUID or MAC address. */
  readonly unknownIdentity?: Diagnostic;
}

/** The name of a domain that gets it only from `xl create FILE name=…`. No guest can have it. */
const missingName = '(no name)';

/** Pads each byte, because xl accepts 0:16:3e:0:cf:fe. */
const normalizeMac = (mac: string) =>
  (mac.match(/[\da-f]+/gi) ?? []).map((byte) => byte.padStart(2, '0').slice(-2)).join(':');

/** xm accepts a UUID without hyphens. */
const normalizeUuid = (uuid: string) => uuid.replace(/^(\w{8})(\w{4})(\w{4})(\w{4})(\w{12})$/, '$1-$2-$3-$4-$5');

/** Removes what QEMU allows before a path, such as `file:`. */
const stripProtocol = (target: string) => target.replace(/^[\w:]*:(?=\/)/, '');

function listDiskPaths(spec: string): readonly string[] {
  const disk = parseXenDisk(spec);
  const path = stripProtocol(resolveDiskPath(disk));
  const isPath = path.startsWith('/') || (path !== '' && !path.includes(':') && !isLocatedElsewhere(disk));
  return isPath ? [path] : [];
}

/** Finds the absolute paths in any setting, such as `kernel` or QEMU's `-drive file=…` in `device_model_args`. */
const listOtherPaths = (text: string) =>
  text
    .split(',')
    .map((part) => stripProtocol(part.trim().replace(/^(?:target|path|[\w.]*file(?:name)?)=/, '')))
    .filter((part) => part.startsWith('/'));

/** Extracts what a domain config file claims. `disks` has every file that the domain uses. */
export function getXenDomainIdentity({ entries }: InspectedDomainFile): DomainIdentity {
  const getStrings = (key: string) => [entries.get(key)?.value ?? []].flat().map(String);
  const otherPaths = [...entries.keys()]
    .filter((key) => key !== 'disk')
    .flatMap(getStrings)
    .flatMap(listOtherPaths);
  return {
    name: getStrings('name')[0] ?? missingName,
    uuid: getStrings('uuid').map(normalizeUuid)[0],
    macs: getStrings('vif').flatMap((vif) => normalizeMac(parseKeyValueList(vif).mac ?? '') || []),
    disks: [...new Set([...getStrings('disk').flatMap(listDiskPaths), ...otherPaths])],
  };
}

/**
 * Decodes a file as a user's text. xl and xm read bytes, so comments in old files are often not UTF-8: such a file
 * is read byte for byte. `error` says why the text cannot be trusted.
 */
function decodeConfig(bytes: Uint8Array, path: string): { readonly text: string; readonly error?: Diagnostic } {
  try {
    return { text: decodeUserText(bytes, path, 'a domain file') };
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    const text = Buffer.from(bytes).toString('latin1');
    return text.includes('\0') ? { text: text.replaceAll('\0', ''), error: error.diagnostics[0] } : { text };
  }
}

const createUnreadableConfig = (path: string, text: string, unknownDisks: Diagnostic): DomainConfig => ({
  name: missingName,
  macs: [],
  disks: [],
  path,
  text,
  unknownDisks,
});

const isNamedLike = (pattern: RegExp, path: string) =>
  dirname(path) === xenConfigDirectoryPath && pattern.test(basename(path));

/** Returns undefined if the file does not describe a domain. */
export function parseXenDomainConfig(bytes: Uint8Array, path: string): DomainConfig | undefined {
  const { text, error } = decodeConfig(bytes, path);
  const inspected = inspectDomainFile(text, path);
  const identity = getXenDomainIdentity(inspected);
  // A domain may really be called db-old.
  if (isNamedLike(copyName, path) && basename(path) !== identity.name) return undefined;
  const unreadable = error ?? inspected.syntaxError;
  const unknownDisks = unreadable ?? inspected.explainUnknown('disk');
  const unknownIdentity = ['name', 'uuid', 'vif'].map((key) => inspected.explainUnknown(key)).find(Boolean);
  const isOtherFormat =
    /^#!.{0,200}(?:sh|perl)\b/.test(text) || inspected.firstCharacter === '<' || isNamedLike(otherFormatName, path);
  if (isOtherFormat && (unknownDisks ?? unknownIdentity)) return undefined;
  const mayBeDomain =
    path.endsWith('.cfg') ||
    domainKeys.some((key) => inspected.assignedKeys.has(key)) ||
    inspected.entries.has('execfile');
  if (!mayBeDomain) return undefined;
  if (unreadable) return createUnreadableConfig(path, text, unreadable);
  return { ...identity, path, text, unknownDisks, unknownIdentity };
}

/** Returns undefined for a file that libvirt does not load. */
function parseLibvirtDomainConfig(bytes: Uint8Array, path: string): DomainConfig | undefined {
  const { text, error: notText } = decodeConfig(bytes, path);
  if (notText) return createUnreadableConfig(path, text, notText);
  try {
    const { name, uuid, interfaces, paths } = parseDomainXml(text);
    const macs = interfaces.map(({ mac }) => mac);
    return { name, uuid, macs, disks: [...paths], path, text };
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    const [{ place, message } = { place: {}, message: error.message }] = error.diagnostics;
    return createUnreadableConfig(path, text, { place: { ...place, file: path }, message });
  }
}

/** Checks for a NUL near the start, which a disk image or archive has. UTF-16 has them too, but is text. */
async function isBinaryFile(dom0: HostReader, path: string): Promise<boolean> {
  const { bytes } = await readFileBytes(dom0, path, 0, 4096);
  return bytes.includes(0) && !['fffe', 'feff'].includes(bytes.toString('hex', 0, 2));
}

/**
 * Reads a file in one of `domainConfigDirectoryPaths`.
 * @returns undefined if it does not describe a domain
 * @throws FileReadError
 */
export async function readDomainConfig(dom0: HostReader, path: string): Promise<DomainConfig | undefined> {
  const isLibvirt = dirname(path) === libvirtDirectoryPath;
  // libvirt loads only *.xml.
  if (isLibvirt ? !path.endsWith('.xml') : labFileName.test(basename(path))) return undefined;
  const stat = await dom0.stat(path);
  if (stat?.kind !== 'file') return undefined;
  const message = describeExcessSize(stat.size, 'a domain file');
  if (message !== undefined) {
    const isSpare = [copyName, otherFormatName].some((pattern) => isNamedLike(pattern, path));
    if (isSpare || (await isBinaryFile(dom0, path))) return undefined;
    return createUnreadableConfig(path, '', { place: { file: path }, message });
  }
  const bytes = await dom0.readFile(path);
  return bytes && (isLibvirt ? parseLibvirtDomainConfig : parseXenDomainConfig)(bytes, path);
}
