import { isUtf8 } from 'node:buffer';
import { existsSync, readdirSync } from 'node:fs';
import { driversFor } from '../drivers/index.ts';
import { labReader } from '../drivers/read-lab.ts';
import type { Found } from '../lab/decide.ts';
import { DEFAULT_LAB, imagesOf, type Lab } from '../lab/lab.ts';
import { readRegular } from '../lab/setup.ts';
import { badInput } from '../model/errors.ts';
import type { WhichLab } from './options.ts';

/** Makes the lab from lab.yaml and from what lab found on the host. @throws BadInput */
export type ReadLab = (found?: Found) => Lab;

/** lab reads this file if there is no `--file`. If it does not exist, lab uses the cookbook's lab: molly and frederick. */
export const labFile = 'lab.yaml';

/** Reads lab.yaml without connecting to a host. @throws BadInput */
export const chosenLab = (which: WhichLab): Lab => labReaderFor(which)({ at: which.host });

/** Reads lab.yaml, and checks `--host` and `--adopt`. @throws BadInput */
export function labReaderFor({ file, hypervisor, host: at, adopt = [] }: WhichLab): ReadLab {
  const read = loadLab(file, hypervisor);
  const { hosts } = read({ at });
  const names = hosts.map(({ name }) => name).join(', ');
  // If lab.yaml has `hosts`, `read` ignores `--host`.
  if (at !== undefined && hosts[0].at !== at)
    throw badInput('--host', `found "${at}", expected no --host, because lab.yaml has hosts: ${names}`);
  return (found) => {
    const lab = read(found);
    const adoptable = thingsOf(lab);
    if (adopt.includes('all')) return { ...lab, adopt: adoptable };
    // With the name of the lab, `--adopt` takes over a lab that somebody else made (assertOurs).
    const known = [lab.name, ...adoptable];
    const unknown = adopt.find((name) => !known.includes(name));
    if (unknown === undefined) return { ...lab, adopt };
    throw badInput('--adopt', `found "${unknown}", expected all, or something of this lab: ${known.join(', ')}`);
  };
}

/** The domains and files of a lab. With `--adopt`, lab takes them over if somebody made them by hand. */
function thingsOf(lab: Lab): readonly string[] {
  const perGuest = lab.guests.flatMap(({ name, domainFile, disk }) => [name, domainFile, disk]);
  const files = [...imagesOf(lab), ...lab.disks, ...lab.guests.flatMap(({ disks }) => disks)].map(({ path }) => path);
  return [...perGuest, ...files, lab.fencing.key, ...driversFor(lab).fencing.files(lab)];
}

/** Reads lab.yaml, or the cookbook's lab if there is neither `--file` nor a lab.yaml. @throws BadInput */
export function loadLab(path: string | undefined, hypervisor?: string): ReadLab {
  if (path === undefined && !existsSync(labFile)) {
    const similar = readdirSync('.').find((name) => /^\.?lab\.ya?ml(\.txt)?$/i.test(name));
    if (similar === undefined) return labReader(...DEFAULT_LAB, hypervisor);
    // Refuse a name such as lab.yml. Otherwise lab would ignore the file, and build the cookbook's lab. If the name is right, lab.yaml is a
    // broken symbolic link, and `readRegular` below refuses it.
    if (similar !== labFile) throw badInput(similar, `expected the name ${labFile}`, `mv ${similar} ${labFile}`);
  }
  const file = path ?? labFile;
  const bytes = readRegular(file, (why) => badInput(file, why));
  const text = bytes.toString();
  // toString() replaces invalid bytes with U+FFFD. The first one shows the line for the message.
  const line = text.slice(0, text.indexOf('\uFFFD')).split('\n').length;
  if (!isUtf8(bytes)) throw badInput(`${file}:${line}`, 'is not in UTF-8');
  return labReader(text, file, hypervisor);
}
