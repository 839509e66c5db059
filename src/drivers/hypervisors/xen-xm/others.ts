import type { Guest, Lab } from '../../../config/lab.ts';
import { filterAsync, flatMapAsync } from '../../../model/at-once.ts';
import type { Reader } from '../../../model/host.ts';
import { textOf } from '../../../model/change.ts';
import { readMark } from '../../../formats/seal.ts';
import { markOn } from '../../../steps/marks.ts';
import { type Identity, refuseClash } from '../domains.ts';
import { xmDomains } from './xm-list.ts';

/**
 * The directory of the domain files. It also contains Xen's own configuration, examples, and lab's backups,
 * which `notDomains` matches.
 */
const directory = '/etc/xen';
const notDomains = /\.(sxp|conf|rpmnew|rpmsave|before-lab|by-hand-\w+)$|^xmexample|^Default$/;

/** The value of a key in a domain file, if it is a text. */
const valueIn = (text: string, key: string) => new RegExp(`^${key}\\s*=\\s*["']([^"']+)`, 'm').exec(text)?.[1];

/**
 * The lab whose mark the domain file of a guest has. Undefined if a domain runs under this name with another uuid,
 * because xm has started that one from another file.
 */
export async function ownerOfDomain(dom0: Reader, { name, domainFile }: Pick<Guest, 'name' | 'domainFile'>) {
  const [domains, bytes] = await Promise.all([xmDomains(dom0), dom0.readFile(domainFile)]);
  const text = textOf(bytes) ?? '';
  const running = domains.find((domain) => domain.name === name);
  if (running && running.uuid?.toLowerCase() !== valueIn(text, 'uuid')?.toLowerCase()) return undefined;
  return readMark(text, domainFile)?.lab;
}

/**
 * Whether a running domain is a guest of this lab. Its name and its uuid do not tell, because people copy both from the
 * cookbook. The mark of the disk counts too, so that lab can write a lost domain file again.
 */
async function isOwn(dom0: Reader, lab: Lab, { name, uuid }: Identity): Promise<boolean> {
  const guest = lab.guests.find((one) => one.name === name && one.uuid === uuid);
  if (!guest) return false;
  return (await Promise.all([ownerOfDomain(dom0, guest), markOn(dom0, guest.disk)])).includes(lab.name);
}

/**
 * Checks the running domains, and the domain files in /etc/xen, because xm does not list domains that are off.
 * @throws Foreign if another domain has a name, uuid or MAC of this lab
 */
export async function refuseOthers(dom0: Reader, lab: Lab): Promise<void> {
  const [all, inFiles] = await Promise.all([xmDomains(dom0), domainsInFiles(dom0, lab)]);
  const running = await filterAsync(all, async (domain) => !(await isOwn(dom0, lab, domain)));
  for (const domain of running) refuseClash(lab, domain, undefined, `${domain.name} that xm runs`);
  for (const domain of inFiles) refuseClash(lab, domain, domain.owner, `${domain.name} in ${domain.path}`);
}

/**
 * Reads the domain files that do not belong to this lab.
 * Skips the domain files of the guests, because the step that writes them checks who owns them.
 */
async function domainsInFiles(dom0: Reader, lab: Lab) {
  const paths = ((await dom0.list(directory)) ?? [])
    .filter((name) => !notDomains.test(name))
    .map((name) => `${directory}/${name}`)
    .filter((path) => !lab.guests.some(({ domainFile }) => domainFile === path));
  return flatMapAsync(paths, async (path) => {
    const stat = await dom0.stat(path);
    // A domain file is small, so lab does not read large files.
    if (stat?.kind !== 'file' || stat.size >= 65_536) return [];
    const text = textOf(await dom0.readFile(path)) ?? '';
    const [name, uuid, owner] = [valueIn(text, 'name'), valueIn(text, 'uuid'), readMark(text, path)?.lab];
    if (name === undefined || owner === lab.name) return [];
    // Skips MACs in comments.
    const macs = text.match(/(?<=^[^#]*\bmac=)[\da-f:]+/gim) ?? [];
    return [{ name, macs, owner, uuid, path }];
  });
}
