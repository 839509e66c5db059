import { dirname, join } from 'node:path/posix';
import { assertFormatSupported } from '../config/stored-format.ts';
import { decodeText } from '../model/change.ts';
import { readIfReachable, RefusedError } from '../model/errors.ts';
import { formatHostName, type HostName } from '../model/host.ts';
import type { Place, UnreachableHosts } from './place.ts';

/**
 * Refuses a lab that a newer version has updated, possibly from another machine. The file `format`, next to the
 * creator file, holds the format of all that the lab keeps on a machine, including its sandbox and its snapshots.
 * Formats 0 and 1 do not differ there and have no such file. A later format must write it before its first change.
 * @throws NewerFormatError
 * @throws RefusedError if the file is damaged
 */
export async function assertHostFormatSupported(place: Place, unreachableHosts: UnreachableHosts): Promise<void> {
  const path = join(dirname(place.creatorPath), 'format');
  async function check(machine: HostName): Promise<void> {
    const text = decodeText(await readIfReachable(() => place.hosts.host(machine).readFile(path)))?.trim();
    if (text === undefined) return;
    const file = `${path} on ${formatHostName(machine)}`;
    if (!/^\d+$/.test(text))
      throw new RefusedError(`${file} is damaged`, 'delete it, unless a newer version of lab has updated this lab');
    assertFormatSupported(Number(text), file);
  }
  await Promise.all(place.machines.filter((machine) => !unreachableHosts.has(machine)).map(check));
}
