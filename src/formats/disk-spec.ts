import { badInput } from '../model/errors.ts';

/** By default, a disk is raw, writable and not shared. */
export interface DiskSpec {
  /** The path on the host. Empty for an empty CD drive. */
  readonly path: string;
  /** The name of the device in the guest: xvda. */
  readonly device: string;
  /** The image format: raw, qcow2, vhd … */
  readonly format?: string;
  readonly readOnly?: boolean;
  /** Whether other guests write to this disk too. */
  readonly shared?: boolean;
  readonly cdrom?: boolean;
  /** The serial number that the guest reads. Only for the XML of libvirt. */
  readonly serial?: string;
}

const FORMATS = ['raw', 'qcow2', 'qcow', 'vhd', 'qed', 'vmdk'];
const ACCESS = ['r', 'ro', 'r!', 'w', 'rw', 'w!'];
/** What xm writes before a path: `tap:aio:`, `phy:`, `file:`. */
const PREFIXES = /^(?:(?:tap2?|aio|tapdisk|ioemu|file|phy|raw|qcow2?|vhd|qed|vmdk):)*/;

/** The words of xl that stand alone, without a value. */
const FLAGS = ['cdrom', 'direct-io-safe', 'discard', 'no-discard', 'colo', 'no-colo', 'trusted', 'untrusted'];

/** The parts of a disk, by how they are written (xl-disk-configuration(5)). */
function partsOf(text: string) {
  // The value of `target=` is the rest of the text, so that a path may contain commas.
  const [before = '', target] = text.split(/(?:^|,)\s*target=(.*)/s);
  const parts = before === '' ? [] : before.split(',').map((part) => part.trim());
  const named = new Map(target === undefined ? [] : [['target', target]]);
  const positional: string[] = [];
  for (const part of parts) {
    const [, key, value = ''] = /^([a-z][\w-]*)=(.*)/s.exec(part) ?? [];
    if (key !== undefined) named.set(key, value);
    else if (FLAGS.includes(part)) named.set(part, '');
    else positional.push(part);
  }
  return { named, positional };
}

/**
 * Reads one string of a `disk = [ … ]`: xm's `tap:aio:/guests/molly.img,xvda,w!`,
 * or xl's `/guests/molly.img,raw,xvda,rw` and `vdev=xvda, target=/guests/molly.img`.
 * @param where the option that contains the string, for messages
 * @throws BadInput if the device is missing, or a part has a wrong value
 */
export function readDisk(text: string, where: string): DiskSpec {
  const bad = (message: string) =>
    badInput(where, `disk \`${text}\`: ${message}`, 'e.g. tap:aio:/guests/molly.img,xvda,w');
  const { named, positional } = partsOf(text);
  const written = named.get('target') ?? positional.shift() ?? '';
  const prefix = PREFIXES.exec(written)?.[0] ?? '';
  // Only xl has a position for the format.
  const format = named.get('format') ?? (isFormat(positional[0]) ? positional.shift() : undefined);
  if (format !== undefined && !isFormat(format)) throw bad(`format \`${format}\` is none of ${FORMATS.join(', ')}`);
  // xm writes `ioemu:hda` for a disk that QEMU emulates.
  const [device, type] = (named.get('vdev') ?? positional.shift() ?? '').replace(/^ioemu:/, '').split(':');
  if (!device) throw bad('the device is missing');
  const cdrom = named.has('cdrom') || (named.get('devtype') ?? type) === 'cdrom';
  const access = (named.get('access') ?? positional.shift()) || (cdrom ? 'r' : 'w');
  if (!ACCESS.includes(access)) throw bad(`access \`${access}\` is none of ${ACCESS.join(', ')}`);
  const unknown = positional.find((part) => part !== '');
  if (unknown !== undefined) throw bad(`lab does not know \`${unknown}\``);
  return {
    path: written.slice(prefix.length),
    device,
    format: [format, ...prefix.split(':')].find((part = '') => FORMATS.includes(part)) ?? 'raw',
    readOnly: access.startsWith('r') && access !== 'rw',
    shared: access.endsWith('!'),
    cdrom,
  };
}

const isFormat = (part: string | undefined) => part !== undefined && ['', 'empty', ...FORMATS].includes(part);

/**
 * The names of the parts of a disk that `readDisk` leaves out, because they mean something only to xl:
 * `backendtype`, `discard` …
 */
export function partsOnlyForXl(text: string): readonly string[] {
  const known = ['target', 'format', 'vdev', 'access', 'devtype', 'cdrom'];
  return [...partsOf(text).named.keys()].filter((key) => !known.includes(key));
}
