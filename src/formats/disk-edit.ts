import { invalidInput } from '../model/errors.ts';
import { joinWithAnd } from '../util/text.ts';
import { areDevicesOverlapping } from './disk-device.ts';
import {
  diskFormats,
  type DiskSpec,
  hasScriptPrefix,
  isDiskReadOnly,
  isLocatedElsewhere,
  positionalDiskParameters,
  resolveDiskPath,
  type XenDiskParameter,
  type ParsedXenDisk,
  parseXenDisk,
} from './disk-spec.ts';
import { getChildElements, findElement, parseXml } from './xml.ts';
import type { Hint } from '../model/hint.ts';

/* `lab rewrite --disk` updates the disk with the same device name, or adds one. Unspecified settings are kept. */

const invalidDisk = (message: string, hint?: Hint) => invalidInput('--disk', message, hint);

/**
 * Determines a disk's format.
 * @throws InvalidInputError if the file extension suggests a different one, since guest writes would corrupt the
 *   image
 */
function resolveFormat({ path, device, format: explicitFormat }: ParsedXenDisk, oldFormat = 'raw'): string {
  const format = explicitFormat ?? oldFormat;
  const extensionFormat = diskFormats.find((candidate) => path.toLowerCase().endsWith(`.${candidate}`));
  if (extensionFormat === undefined || extensionFormat === format) return format;
  throw invalidDisk(
    `${path} would be attached in ${format} format, but its extension suggests ${extensionFormat}`,
    `specify the format explicitly, as in ${path},${extensionFormat},${device}`,
  );
}

/**
 * Rejects a new device that overlaps an existing one, which the user probably meant to change.
 * @param devices - the devices already in the file
 * @throws InvalidInputError
 */
function assertNoOverlap(device: string, devices: readonly string[]): void {
  const overlapping = devices.filter((other) => areDevicesOverlapping(device, other));
  if (overlapping.length === 0) return;
  throw invalidDisk(
    `device ${device} conflicts with ${joinWithAnd(overlapping)} in the domain config`,
    `to change a disk, specify an existing device (${devices.join(', ')}); to add one, specify an unused device`,
  );
}

/** Lists the parameters that only xl understands, such as `backendtype`. */
const listXlOnlyParts = ({ parts }: ParsedXenDisk) =>
  parts.filter(({ name }) => name !== '' && !positionalDiskParameters.includes(name));

/**
 * Converts a disk for use in the given libvirt domain XML.
 * @throws InvalidInputError if it cannot be expressed there
 */
export function toLibvirtDiskSpec(requested: ParsedXenDisk, text: string, file: string): DiskSpec {
  const { path, prefix, device, access } = requested;
  const other = listXlOnlyParts(requested).find(({ name }) => name !== 'devtype' && name !== 'cdrom');
  if (other)
    throw invalidDisk(
      `disk parameter "${other.name}" is not supported in libvirt XML; ` +
        'supported parameters: target, format, vdev, access, devtype',
    );
  const disks = getChildElements(findElement(parseXml(text, 'domain', file), 'devices'), 'disk');
  const old = disks.find((disk) => findElement(disk, 'target')?.attributes.dev === device);
  const cdrom = requested.isCdrom || old?.attributes.device === 'cdrom';
  if (!path.startsWith('/') && !(cdrom && path === ''))
    throw invalidDisk(`invalid disk path "${prefix}${path}": libvirt XML requires an absolute path`);
  if (!/^(fd|hd|sd|vd|xvd)[a-z]+\d*$/.test(device))
    throw invalidDisk(`invalid device name "${device}": specify a name such as vda or sda`);
  // On KVM, it is common to have a CD drive at sda alongside the disk vda.
  const hardDisks = disks.filter(({ attributes }) => attributes.device !== 'cdrom');
  if (!old && !cdrom)
    assertNoOverlap(
      device,
      hardDisks.flatMap((disk) => findElement(disk, 'target')?.attributes.dev ?? []),
    );
  // For Xen's tap driver, `aio` means raw.
  const format = resolveFormat(requested, findElement(old, 'driver')?.attributes.type?.replace('aio', 'raw'));
  return {
    path,
    device,
    cdrom,
    format,
    readOnly:
      access === undefined && old
        ? findElement(old, 'readonly') !== undefined
        : isDiskReadOnly({ ...requested, isCdrom: cdrom }),
    // libvirt lets guests share only raw disks.
    shared: access?.endsWith('!') === true || (format === 'raw' && findElement(old, 'shareable') !== undefined),
  };
}

/**
 * Updates or adds one entry of `disk = [ … ]`, in the syntax (xm or xl) that the file already uses.
 * @throws InvalidInputError if xl would reject the result
 */
export function upsertXenDisk(texts: readonly string[], requested: ParsedXenDisk): readonly string[] {
  const disks = texts.map(parseXenDisk);
  const index = disks.findIndex(({ device }) => device === requested.device);
  const old = disks[index];
  if (!old)
    assertNoOverlap(
      requested.device,
      disks.map(({ device }) => device),
    );
  assertValidForXl(requested, disks, old);
  const template = old ?? disks.find(({ isCdrom }) => !isCdrom) ?? requested;
  const desired = mergeDisks(requested, old);
  // xm syntax cannot express xl-only parameters, and xl does not support `tap:qed:`.
  const fitsXm = listXlOnlyParts(desired).length === 0 && desired.format !== 'qed';
  // Only xm accepts `w!`. Unlike xl, it has no `target=`, and allows `=` in a path.
  const isXmOnly = [...disks, desired].some(({ access }) => access?.endsWith('!'));
  const isTargetPositional = canBePositional(desired) || (isXmOnly && /^\/[^,]*$/.test(desired.path));
  const useXmSyntax = isTargetPositional && ((hasXmSyntax(template) && fitsXm) || hasScriptPrefix(requested));
  const xlTemplate = hasXmSyntax(template) ? requested : template;
  const parts = useXmSyntax ? buildXmParts(desired, template) : buildXlParts(withoutPrefix(desired), xlTemplate);
  const text = parts.map(({ before, value }) => before + value).join(',');
  return old ? texts.with(index, text) : [...texts, text];
}

/** xm syntax always has a prefix, except for an empty CD drive: `,hdc:cdrom,r`. */
const hasXmSyntax = ({ prefix, parts }: ParsedXenDisk) =>
  prefix !== '' || (parts[0]?.value === '' && parts[1]?.name === 'vdev');

/**
 * Checks whether the target can do without `target=`. xl ends a positional parameter at `,` or `=`, and may take
 * the start of a target that is not a path, such as `rbd:pool/molly`, for a prefix.
 */
const canBePositional = ({ prefix, path }: ParsedXenDisk) =>
  !/[,=]/.test(path) && (path === '' || path.startsWith('/') || prefix !== '');

/** Expresses what an xm-style prefix says in xl's parameters. */
function withoutPrefix(disk: ParsedXenDisk): ParsedXenDisk {
  const script = /drbd|e?nbd|iscsi/.exec(disk.prefix)?.[0];
  const parts = script ? [...disk.parts, { name: 'script', before: 'script=', value: `block-${script}` }] : disk.parts;
  return { ...disk, prefix: '', path: resolveDiskPath(disk), parts };
}

/** @throws InvalidInputError if xl would reject the disk, unless the existing disks show that the file is for xm */
function assertValidForXl(requested: ParsedXenDisk, disks: readonly ParsedXenDisk[], old?: ParsedXenDisk): void {
  const { path, access = '', format } = requested;
  // QEMU reads `rbd:pool/molly`.
  const isResolvedElsewhere =
    isLocatedElsewhere(requested) ||
    (old !== undefined && isLocatedElsewhere(old) && !hasScriptPrefix(old)) ||
    requested.prefix === 'phy:' ||
    /^\w+:/.test(path);
  const isEmptyDrive = path === '' && (requested.isCdrom || old?.isCdrom === true);
  if (!path.startsWith('/') && !isResolvedElsewhere && !isEmptyDrive)
    throw invalidDisk(`invalid disk path "${path}": specify an absolute path`);
  if (disks.some((disk) => disk.prefix === 'tap:aio:' || disk.access?.endsWith('!'))) return;
  if (access.endsWith('!'))
    throw invalidDisk(
      `access mode "${access}" is supported only by xm, but this config file may be used with xl`,
      `to share a disk between guests under xl, specify ${path},raw,${requested.device},rw,backendtype=qdisk`,
    );
  if (format === 'vmdk')
    throw invalidDisk('the vmdk format is supported only by xm, but this config file may be used with xl');
}

/** Fills in unspecified settings from the old disk. The resulting `parts` has only vdev and xl-only parameters. */
function mergeDisks(requested: ParsedXenDisk, old?: ParsedXenDisk): ParsedXenDisk {
  const format = resolveFormat(requested, old?.format);
  const listVdevParts = (disk?: ParsedXenDisk) => disk?.parts.filter(({ name }) => name === 'vdev') ?? [];
  const replaced = new Set(requested.parts.map(({ name }) => getSettingName(name)));
  if (/:(?:cdrom|disk)$/.test(getVdev(requested))) replaced.add('devtype');
  // A block script that located the old disk by name cannot handle a path.
  const isKept = (name: string, disk: ParsedXenDisk) =>
    name === 'script'
      ? !hasScriptPrefix(requested) && (hasAbsolutePath(disk) || !hasAbsolutePath(requested))
      : !replaced.has(getSettingName(name));
  const all = [
    ...listVdevParts(requested),
    ...(replaced.has('devtype') ? [] : listVdevParts(old)),
    ...(old ? listXlOnlyParts(old).filter(({ name }) => isKept(name, old)) : []),
    ...listXlOnlyParts(requested),
  ];
  // Only QEMU supports non-raw formats.
  const parts = [...new Map(all.map((part) => [part.name, part])).values()].map((part) =>
    part.name === 'backendtype' && part.value === 'phy' && format !== 'raw' ? { ...part, value: 'qdisk' } : part,
  );
  const defaultAccess = isDiskReadOnly(requested) ? 'r' : 'w';
  const access = requested.access ?? (old ? old.access : defaultAccess);
  return { ...requested, parts, format, access };
}

/** Maps opposite flags, such as `discard` and `no-discard`, to one name. */
const getSettingName = (name: string) => (name === 'cdrom' ? 'devtype' : name.replace(/^(?:no-|un)/, ''));

const hasAbsolutePath = ({ path }: ParsedXenDisk) => path.startsWith('/');

const getVdev = ({ parts }: ParsedXenDisk) => parts.find(({ name }) => name === 'vdev')?.value.trim() ?? '';

/** Chooses the prefix, which tells xm the format and whether the disk is a file. */
function chooseXmPrefix(desired: ParsedXenDisk, template: ParsedXenDisk): string {
  const { path, prefix, format = 'raw' } = desired;
  if (format !== 'raw' && !hasScriptPrefix(desired)) {
    const keepsPrefix = template.format === format && prefix === '';
    return keepsPrefix ? template.prefix : `tap:${format}:`;
  }
  if (path === '') return '';
  if (prefix !== '') return prefix;
  if (path.startsWith('/dev/')) return 'phy:';
  return template.prefix.startsWith('tap') ? 'tap:aio:' : 'file:';
}

/** Builds xm syntax: `phy:/dev/vg/molly,xvda,w`. */
function buildXmParts(
  desired: ParsedXenDisk,
  template: ParsedXenDisk,
): readonly Pick<XenDiskParameter, 'before' | 'value'>[] {
  const { path } = desired;
  const access = desired.access ?? (isDiskReadOnly(desired) || template.isCdrom ? 'r' : 'w');
  const prefix = chooseXmPrefix(desired, template);
  const values = [prefix + path, getVdev(desired), { rw: 'w', ro: 'r' }[access] ?? access];
  return [...values.map((value) => ({ before: '', value })), ...listXlOnlyParts(desired)];
}

/**
 * Builds xl syntax, positional (`/guests/molly.img,raw,xvda,rw`) or keyed, with the template's order and spacing.
 */
function buildXlParts(desired: ParsedXenDisk, template: ParsedXenDisk): readonly XenDiskParameter[] {
  const format = desired.path === '' ? 'empty' : desired.format;
  const values = new Map([
    ...desired.parts.map(({ name, value }) => [name, value] as const),
    // xl ignores one trailing comma.
    ['target', desired.path.replace(/,$/, ',,')],
    ['format', format],
    ['access', desired.access],
  ]);
  // Positional syntax works only if there is a position for the format.
  const isPositional = (part?: XenDiskParameter) => part !== undefined && !part.before.endsWith('=');
  const isTemplatePositional = ['target', 'format'].every((name) =>
    isPositional(template.parts.find((part) => part.name === name)),
  );
  const staysPositional = isTemplatePositional && canBePositional(desired);
  // After `vdev=`, xl would treat all of `hdc:cdrom` as the device name.
  if (!staysPositional || !isPositional(template.parts.find(({ name }) => name === 'vdev'))) {
    values.set('vdev', desired.device);
    if (getVdev(desired).endsWith(':cdrom')) values.set('devtype', 'cdrom');
  }
  const spacing = /^\s*/.exec(template.parts[1]?.before ?? '')?.[0] ?? '';
  const names = [...new Set([...template.parts.map(({ name }) => name), ...values.keys()])];
  const parts = names.flatMap((name): XenDiskParameter | [] => {
    const templatePart = template.parts.find((part) => part.name === name);
    const value = values.get(name);
    const isDefault = name === 'format' && ['raw', 'empty'].includes(value ?? '');
    if (staysPositional && templatePart && isPositional(templatePart) && positionalDiskParameters.includes(name))
      return { ...templatePart, value: isDefault && templatePart.value === '' ? '' : (value ?? '') };
    if (value === undefined || (isDefault && !templatePart)) return [];
    return { name, before: name === value.trim() ? spacing : `${spacing}${name}=`, value };
  });
  // `target=` consumes the rest of the string, so it must come last.
  const isLast = (part: XenDiskParameter) => Number(part.before.trimStart() === 'target=');
  return parts
    .toSorted((a, b) => isLast(a) - isLast(b))
    .map((part, n) => (n === 0 ? { ...part, before: part.before.trimStart() } : part));
}
