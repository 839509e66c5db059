import { NIL, v4 } from 'uuid';
import { partsOnlyForXl, readDisk } from '../formats/disk-spec.ts';
import { editDomainFile } from '../formats/domain-file.ts';
import { editDomainXml } from '../formats/domain-xml.ts';
import { readVif } from '../formats/vif-spec.ts';
import { mac as macSchema, uuid as uuidSchema } from '../config/schema/values.ts';
import { quoted } from '../config/words.ts';
import { badInput } from '../model/errors.ts';

export interface RewriteOptions {
  readonly name?: string;
  readonly uuid?: string;
  readonly disk?: readonly string[];
  readonly vif?: readonly string[];
  readonly annotate?: boolean;
}

const diskOf = (spec: string) => readDisk(spec, '--disk');
const vifOf = (spec: string) => readVif(spec, '--vif');

/** @throws BadInput if the disk has a part that lab cannot write into libvirt XML */
function diskForXml(spec: string) {
  const [part] = partsOnlyForXl(spec);
  if (part === undefined) return diskOf(spec);
  throw badInput('--disk', `found ${part}, expected only target, format, vdev, access and devtype for libvirt XML`);
}

/**
 * Edits a Xen domain file or libvirt XML. Keeps the encoding, because comments in old files are often not UTF-8.
 * @throws BadInput
 */
export function rewritten(bytes: Buffer, options: RewriteOptions, file: string): Buffer {
  const { name, uuid, disk, vif, annotate = false } = options;
  const isUtf8 =
    bytes.equals(Buffer.from(bytes.toString())) && !/^<\?xml [^>]*encoding=.(?!utf-8)/i.test(bytes.toString());
  const encoding = isUtf8 ? 'utf8' : 'latin1';
  const text = bytes.toString(encoding);
  if (/^\s*</.test(text)) {
    const edited = editDomainXml(text, { name, uuid, disks: disk?.map(diskForXml), vifs: vif?.map(vifOf) }, file);
    // XML can name a character that the encoding lacks: &#8364; is €.
    const written = isUtf8 ? edited : edited.replace(/[^\0-\xff]/gu, (char) => `&#${String(char.codePointAt(0))};`);
    return Buffer.from(written, encoding);
  }
  // If the file is not in UTF-8, this keeps the UTF-8 bytes of the new values.
  const encoded = (specs?: readonly string[]) => specs?.map((spec) => Buffer.from(spec).toString(encoding));
  const values = { name, uuid, disk: encoded(disk), vif: encoded(vif) };
  return Buffer.from(editDomainFile(text, values, { file, annotate }), encoding);
}

/** Checks that a name is valid for xl, for xm, and for a file in /etc/xen. xl would read a number as a domain id. */
export function domainName(name: string): string {
  if (/^(?!\d+$)[A-Za-z0-9][A-Za-z0-9._+-]{0,62}$/.test(name) && name.toLowerCase() !== 'domain-0') return name;
  throw badInput(
    '--name',
    `found ${quoted(name)}, expected the name of a domain`,
    'Letters, digits, . _ + and -, from a letter or digit, at most 63, not only digits, not the dom0’s own.',
  );
}

export function domainUuid(uuid: string): string {
  if (uuid === 'new') return v4();
  // Xen takes any 32 digits, also if they name no version of RFC 9562.
  if (uuidSchema.safeParse(uuid).success && uuid !== NIL) return uuid;
  throw badInput(
    '--uuid',
    `found ${quoted(uuid)}, expected a uuid that is not dom0’s own`,
    'E.g. 54a64a64-1db9-4c32-9e0d-0e9d63c4a86c, as uuidgen prints; or new.',
  );
}

/** Adds the value of one `--disk` to those of the earlier ones. @throws BadInput */
export function addDisk(spec: string, others: readonly string[] = []): readonly string[] {
  const { device } = diskOf(spec);
  if (others.some((other) => diskOf(other).device === device))
    throw badInput('--disk', `found ${device} twice, expected a device for each disk`);
  return [...others, spec];
}

/** Adds the value of one `--vif` to those of the earlier ones. @throws BadInput */
export function addVif(spec: string, others: readonly string[] = []): readonly string[] {
  const { mac } = vifOf(spec);
  if (mac !== undefined && !macSchema.safeParse(mac).success)
    throw badInput('--vif', `found ${quoted(mac)}, expected a unicast MAC`);
  return [...others, spec];
}
