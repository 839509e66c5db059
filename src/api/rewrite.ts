import { NIL, v4 } from 'uuid';
import { toLibvirtDiskSpec, upsertXenDisk } from '../formats/disk-edit.ts';
import { parseDiskOption } from '../formats/disk-spec.ts';
import { findCloneConflicts } from '../formats/clone-conflicts.ts';
import { generateMacForDomain, buildXenCloneEdits } from '../formats/domain-copy.ts';
import { assertDomainDefinition, declareUtf8, isXmlText } from '../formats/domain-definition.ts';
import { parseDomainFileValues, editDomainFile } from '../formats/domain-file.ts';
import { describeRemovedImageSettings, editDomainXml } from '../formats/domain-xml.ts';
import { parseVifOption, updateKeyValueList } from '../formats/vif-spec.ts';
import { macSchema, uuidSchema } from '../config/schema/values.ts';
import { quoteForMessage } from '../config/message-format.ts';
import { invalidInput } from '../model/errors.ts';

export interface RewriteOptions {
  readonly name?: string;
  readonly uuid?: string;
  readonly disk?: readonly string[];
  readonly vif?: readonly string[];
  readonly annotate?: boolean;
}

const parseDiskArgument = (spec: string) => parseDiskOption(spec, '--disk');
const parseVifArgument = (spec: string) => parseVifOption(spec, '--vif');

/**
 * Edits a Xen domain config file or libvirt XML, preserving everything that the options do not cover. With a new
 * name, the result is a clone, and values that must be unique to a domain are regenerated.
 * @returns the new `text`, to be written in UTF-8; in `shared`, anything a clone still shares with the original,
 *   such as a writable disk; and in `removed`, a message for each setting that went with a replaced disk image
 * @throws InvalidInputError
 */
export function rewriteDomainFile(original: string, options: RewriteOptions, file: string) {
  assertDomainDefinition(original, file);
  const isXml = isXmlText(original);
  const text = isXml ? declareUtf8(rewriteXml(original, options, file)) : rewriteXenConfig(original, options, file);
  const removed = isXml ? describeRemovedImageSettings(original, text, file) : [];
  return { text, shared: findCloneConflicts(original, text, file), removed };
}

/** Parses a `--vif` value, generating a MAC address for `mac=new`. */
function resolveNic(spec: string, text: string, file: string) {
  const nic = parseVifArgument(spec);
  return nic.mac === 'new' ? { ...nic, mac: generateMacForDomain(text, file) } : nic;
}

const xmlNicKeys = ['mac', 'bridge', 'model', 'vifname', 'script'];

function rewriteXml(text: string, { name, uuid, disk, vif }: RewriteOptions, file: string): string {
  const disks = disk?.map((spec) => toLibvirtDiskSpec(parseDiskArgument(spec), text, file));
  const vifs = vif?.map((spec) => resolveNic(spec, text, file));
  const unsupportedKey = vifs?.flatMap((nic) => Object.keys(nic)).find((key) => !xmlNicKeys.includes(key));
  if (unsupportedKey !== undefined)
    throw invalidInput(
      '--vif',
      `"${unsupportedKey}" is not supported for libvirt XML; supported keys: ${xmlNicKeys.join(', ')}`,
    );
  if (vifs?.some(({ bridge }) => bridge === ''))
    throw invalidInput('--vif', 'the bridge name must not be empty in libvirt XML');
  return editDomainXml(text, { name, uuid, disks, vifs, surplus: { disks: [], nics: 0 } }, file);
}

function rewriteXenConfig(text: string, options: RewriteOptions, file: string): string {
  const { name, uuid, disk, vif, annotate = false } = options;
  const renewed = name === undefined ? {} : buildXenCloneEdits(text, name, file);
  const values = parseDomainFileValues(text, file);
  const getList = (key: string) => [renewed[key] ?? values.get(key) ?? []].flat().map(String);
  const disks = disk?.map(parseDiskArgument).reduce(upsertXenDisk, getList('disk'));
  const nics = vif?.map((spec, n) => updateKeyValueList(getList('vif')[n] ?? '', resolveNic(spec, text, file)));
  const vifs = nics ? [...nics, ...getList('vif').slice(nics.length)] : renewed.vif;
  return editDomainFile(
    text,
    { ...renewed, name, uuid: uuid ?? renewed.uuid, disk: disks, vif: vifs },
    { file, annotate },
  );
}

/**
 * Returns the name if it is valid for xl, for xm and as a file name in /etc/xen. Numbers are rejected because xl
 * would treat them as domain IDs.
 * @throws InvalidInputError
 */
export function parseDomainNameOption(name: string): string {
  if (/^(?!\d+$)[A-Za-z0-9][A-Za-z0-9._+-]{0,62}$/.test(name) && name.toLowerCase() !== 'domain-0') return name;
  throw invalidInput(
    '--name',
    `invalid guest name ${quoteForMessage(name)}`,
    'use up to 63 letters, digits, dots, underscores, plus signs or hyphens, starting with a letter or digit; ' +
      'numeric names and "Domain-0" are reserved',
  );
}

/**
 * Returns the UUID if it is valid, or a random one for `new`.
 * @throws InvalidInputError
 */
export function parseDomainUuidOption(uuid: string): string {
  if (uuid === 'new') return v4();
  // Xen accepts any 32 hex digits, even without a valid RFC 9562 version.
  if (uuidSchema.safeParse(uuid).success && uuid !== NIL) return uuid;
  throw invalidInput(
    '--uuid',
    `invalid UUID ${quoteForMessage(uuid)}: it must be well-formed, and the all-zero UUID is reserved for dom0`,
    'pass a value such as 54a64a64-1db9-4c32-9e0d-0e9d63c4a86c, or generate one with --uuid new',
  );
}

/**
 * Appends a `--disk` value to the previous ones.
 * @throws InvalidInputError if the value is malformed or repeats a device
 */
export function collectDiskOption(spec: string, previous: readonly string[] = []): readonly string[] {
  const { device } = parseDiskArgument(spec);
  if (previous.some((other) => parseDiskArgument(other).device === device))
    throw invalidInput('--disk', `device ${device} is specified twice; each disk needs its own device name`);
  return [...previous, spec];
}

/**
 * Appends a `--vif` value to the previous ones.
 * @throws InvalidInputError if the value is malformed
 */
export function collectVifOption(spec: string, previous: readonly string[] = []): readonly string[] {
  const { mac } = parseVifArgument(spec);
  if (mac && mac !== 'new' && !macSchema.safeParse(mac).success)
    throw invalidInput('--vif', `invalid MAC address ${quoteForMessage(mac)}: specify a unicast address or "new"`);
  return [...previous, spec];
}
