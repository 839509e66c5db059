import { isUtf8 } from 'node:buffer';
import { existsSync, readdirSync } from 'node:fs';
import { driversFor } from '../drivers/index.ts';
import { labReader } from '../drivers/read-lab.ts';
import type { Found } from '../lab/decide.ts';
import { DEFAULT_LAB, imagesOf, type Lab } from '../lab/lab.ts';
import { readRegular } from '../lab/setup.ts';
import { badInput } from '../model/errors.ts';
import type { WhichLab } from './session.ts';

/** Makes the lab from lab.yaml and from what lab has found on the hosts until now. @throws BadInput */
export type DecideLab = (found?: Found) => Lab;

/** lab reads this file if there is no `--file`. If it does not exist, lab uses the cookbook's lab: molly and frederick. */
export const labFile = 'lab.yaml';

/** The lab as lab.yaml and the options describe it. lab connects to no host for this. @throws BadInput */
export const writtenLab = (which: WhichLab): Lab => readLabFile(which)();

/** Reads lab.yaml. The function that it returns also checks `--host` and `--adopt`. @throws BadInput */
export function readLabFile({ file, hypervisor, host: at, adopt = [] }: WhichLab): DecideLab {
  const decide = loadLab(file, hypervisor);
  return (found) => {
    const lab = decide({ ...found, at });
    // If lab.yaml has `hosts`, `decide` ignores `--host`.
    if (at !== undefined && lab.firstHost.at !== at) {
      const names = lab.hosts.map(({ name }) => name).join(', ');
      throw badInput('--host', `found "${at}", expected no --host, because lab.yaml has hosts: ${names}`);
    }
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
export function loadLab(path: string | undefined, hypervisor?: string): DecideLab {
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
