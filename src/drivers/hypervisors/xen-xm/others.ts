import type { Lab } from '../../../lab/lab.ts';
import { flatMapAsync } from '../../../model/at-once.ts';
import { Foreign } from '../../../model/errors.ts';
import type { Reader } from '../../../model/host.ts';
import { textOf } from '../../../model/change.ts';
import { readMark } from '../../../formats/seal.ts';
import { refuseClash } from '../domains.ts';
import { xmDomains } from './xm-list.ts';

/** The directory of the domain files. It also contains Xen's own configuration, examples, and lab's backups, which `notDomains` matches. */
const directory = '/etc/xen';
const notDomains = /\.(sxp|conf|rpmnew|rpmsave|before-lab|by-hand-\w+)$|^xmexample|^Default$/;

/**
 * Checks the running domains, and the domain files in /etc/xen, because xm does not list domains that are off.
 * @throws Foreign if another domain has a name, uuid or MAC of this lab
 */
export async function refuseOthers(dom0: Reader, lab: Lab): Promise<void> {
  const [all, inFiles] = await Promise.all([xmDomains(dom0), domainsInFiles(dom0, lab)]);
  // A domain with the name and the uuid of a guest is this lab's own.
  const running = all.filter(({ name, uuid }) => !lab.guests.some((one) => one.name === name && one.uuid === uuid));
  for (const { name } of running)
    if (lab.adopt?.includes(name) && lab.guests.some((guest) => guest.name === name))
      throw new Foreign(`the domain ${name}, which is to be adopted, runs`, `stop it first: xm shutdown ${name}`);
  for (const domain of running) refuseClash(lab, domain, undefined, `${domain.name} that xm runs`);
  for (const domain of inFiles) refuseClash(lab, domain, domain.owner, `${domain.name} in ${domain.path}`);
}

/**
 * Reads the domain files that do not belong to this lab. Skips the domain files of the guests, because the step that writes them
 * checks who owns them.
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
    const value = (key: string) => new RegExp(`^${key}\\s*=\\s*["']([^"']+)`, 'm').exec(text)?.[1];
    const [name, uuid, owner] = [value('name'), value('uuid'), readMark(text, path)?.lab];
    if (name === undefined || owner === lab.name) return [];
    // Skips MACs in comments.
    const macs = text.match(/(?<=^[^#]*\bmac=)[\da-f:]+/gim) ?? [];
    return [{ name, macs, owner, uuid, path }];
  });
}
