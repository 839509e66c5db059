import { invalidInput } from '../model/errors.ts';

/** By default, a disk is raw, writable and not shared. */
export interface DiskSpec {
  /** The path on the host. Empty for an empty CD drive. */
  readonly path: string;
  /** The device name in the guest, such as xvda. */
  readonly device: string;
  /** The image format: raw, qcow2, vhd … */
  readonly format?: string;
  readonly readOnly?: boolean;
  /** Whether other guests write to this disk too. */
  readonly shared?: boolean;
  readonly cdrom?: boolean;
  /** The serial number that the guest sees (libvirt XML only). */
  readonly serial?: string;
}

/** A parsed `disk = [ … ]` entry or `--disk` value. Unspecified settings are undefined. */
export interface ParsedXenDisk {
  /** The comma-separated parameters, in order. */
  readonly parts: readonly XenDiskParameter[];
  /** The xm-style path prefix: `tap:aio:`, `phy:`, `file:`. */
  readonly prefix: string;
  readonly path: string;
  readonly device: string;
  readonly format?: string;
  readonly access?: string;
  readonly isCdrom: boolean;
}

/**
 * One parameter. Its text is `before` + `value` (` format=` + `raw`), and `name` comes from its key or position.
 */
export interface XenDiskParameter {
  readonly name: string;
  readonly before: string;
  readonly value: string;
}

export const diskFormats = ['raw', 'qcow2', 'qcow', 'vhd', 'qed', 'vmdk'];
const ACCESS_MODES = ['r', 'ro', 'r!', 'w', 'rw', 'w!'];
const PREFIXES = /^(?:(?:tap2?|aio|tapdisk|ioemu|file|phy|raw|qcow2?|vhd|qed|vmdk|drbd|e?nbd|iscsi):)*/;

/** The parameters that may be given without a key, in order (xl-disk-configuration(5)). */
export const positionalDiskParameters = ['target', 'format', 'vdev', 'access'];
/** The xl parameters that take no value. */
const FLAGS = ['cdrom', 'direct-io-safe', 'discard', 'no-discard', 'colo', 'no-colo', 'trusted', 'untrusted'];
const KEYS = [
  ...positionalDiskParameters,
  ...['devtype', 'backend', 'backendtype', 'script', 'specification', 'grant_usage'],
  ...['colo-host', 'colo-port', 'colo-export', 'active-disk', 'hidden-disk'],
];
/** The values that xl accepts for each key. */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  format: [...diskFormats, 'empty'],
  access: ACCESS_MODES,
  devtype: ['disk', 'cdrom'],
  backendtype: ['phy', 'qdisk', 'tap', 'standalone'],
  specification: ['xen', 'virtio'],
  grant_usage: ['0', '1'],
};

function parseParts(text: string): readonly XenDiskParameter[] {
  // The value of `target=` is the rest of the text, so that a path may contain commas.
  const targetIndex = text.search(/(?<=^|,)\s*target=/);
  const texts =
    targetIndex < 0
      ? text.split(',')
      : [...text.slice(0, targetIndex).split(',').slice(0, -1), text.slice(targetIndex)];
  const parts = texts.map((part) => {
    const [, before = '', key, value = ''] = /^(\s*(?:([a-z][\w-]*)=)?)(.*)/s.exec(part) ?? [];
    return { name: key ?? FLAGS.find((flag) => flag === value.trim()), before, value };
  });
  const keyed = new Set(parts.map(({ name }) => name));
  const taken = new Set<string>();
  /** Whether an unnamed parameter belongs at this position. A later key may replace an empty one. */
  const fits = (name: string, word: string) => {
    if (taken.has(name)) return false;
    // Only xl syntax has a position for the format.
    if (name === 'format') return ['', 'empty', ...diskFormats].includes(word);
    return name === 'access' || word === '' || !keyed.has(name);
  };
  return parts.map((part, n) => {
    if (part.name !== undefined) {
      // Of `access=` and a positional access mode, the last wins.
      if (part.name !== 'access') taken.add(part.name);
      return { ...part, name: part.name };
    }
    const word = part.value.trim();
    const followsLastComma = word === '' && n === parts.length - 1;
    const name = followsLastComma ? '' : (positionalDiskParameters.find((candidate) => fits(candidate, word)) ?? '');
    taken.add(name);
    if (name === 'vdev' || name === 'access') taken.add('format');
    return { ...part, name };
  });
}

/**
 * Parses a disk spec in xm syntax (`tap:aio:/guests/molly.img,xvda,w!`) or xl syntax
 * (`/guests/molly.img,raw,xvda,rw` or `vdev=xvda, target=/guests/molly.img`).
 */
export function parseXenDisk(text: string): ParsedXenDisk {
  const parts = parseParts(text);
  const findPart = (name: string) =>
    parts.findLast((part) => part.name === name && (name === 'access' || part.value.trim() !== ''));
  const getValue = (name: string) => findPart(name)?.value.trim() || undefined;
  // After `target=`, xl ignores one trailing comma, and passes a prefix such as `nbd:` on to QEMU.
  const target = getValue('target')?.replace(/,$/, '') ?? '';
  const prefix = findPart('target')?.before.endsWith('=') ? '' : (PREFIXES.exec(target)?.[0] ?? '');
  // xm writes `ioemu:hda` for a disk that QEMU emulates.
  const [device = '', type] = (getValue('vdev') ?? '').replace(/^ioemu:/, '').split(':');
  const lastType = parts.findLast(
    ({ name, value }) => name === 'cdrom' || name === 'devtype' || (name === 'vdev' && type && value.includes(':')),
  );
  const formats = [getValue('format'), ...prefix.replace('aio', 'raw').split(':')];
  return {
    parts,
    prefix,
    path: target.slice(prefix.length),
    device,
    format: formats.find((word = '') => diskFormats.includes(word)),
    access: getValue('access'),
    isCdrom: (lastType?.name === 'vdev' ? type : lastType?.value.trim()) === 'cdrom',
  };
}

export const isDiskReadOnly = ({ access, isCdrom }: ParsedXenDisk): boolean =>
  access === undefined ? isCdrom : ['r', 'ro', 'r!'].includes(access);

/** Checks whether the prefix selects a block script that locates the disk, as in `drbd:r0`. */
export const hasScriptPrefix = ({ prefix }: ParsedXenDisk): boolean => /drbd|nbd|iscsi/.test(prefix);

/** Checks whether a block script or another domain locates the disk, so that its target need not be a path. */
export const isLocatedElsewhere = (disk: ParsedXenDisk): boolean =>
  hasScriptPrefix(disk) || disk.parts.some(({ name }) => name === 'script' || name === 'backend');

/** Returns the target without its prefix. xm looks for `phy:vg/molly` in /dev. */
export const resolveDiskPath = ({ prefix, path }: ParsedXenDisk): string =>
  prefix === 'phy:' && /^[^/]/.test(path) ? `/dev/${path}` : path;

/**
 * Parses and validates the value of `--disk`.
 * @param option - the option name to show in messages
 * @throws InvalidInputError if the device is missing or a parameter is invalid
 */
export function parseDiskOption(text: string, option: string): ParsedXenDisk {
  const createError = (message: string) =>
    invalidInput(option, `disk \`${text}\`: ${message}`, 'e.g. /guests/molly.img,xvda');
  const disk = parseXenDisk(text);
  if (disk.device === '') throw createError('missing device name');
  if (!/^\w+$/.test(disk.device))
    throw createError(`invalid device name \`${disk.device}\`; specify a name such as xvda`);
  const given = new Set<string>();
  for (const { name, before, value } of disk.parts) {
    const word = value.trim();
    if (name === '' && word === '') continue;
    const isKnown = before.endsWith('=') ? KEYS.includes(name) : name !== '';
    if (!isKnown) throw createError(`unknown parameter \`${name || word}\``);
    if (word !== '' && given.has(name)) throw createError(`${name} is specified twice`);
    if (word !== '') given.add(name);
    if (name === 'colo-port' && !/^[1-9]\d*$/.test(word)) throw createError(`invalid colo-port value \`${word}\``);
    const values = VALUES[name];
    if (word !== '' && values?.includes(word) === false)
      throw createError(`invalid ${name} value \`${word}\`; valid values: ${values.join(', ')}`);
  }
  return disk;
}
