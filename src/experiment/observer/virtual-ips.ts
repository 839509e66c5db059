import { readOrThrow } from '../../util/run-or-throw.ts';
import { listGuestNics } from '../../config/networks.ts';
import { getGuestByName } from '../../config/lab.ts';
import { filterAsync } from '../../util/async-arrays.ts';
import type { LabContext } from '../../labs/context.ts';

/**
 * Reads the IPv4 addresses that a guest has in addition to those that `lab` assigned, if the first host can reach them.
 * @throws LabError
 */
export async function readVirtualIps({ lab, hosts }: LabContext, guest: string): Promise<readonly string[]> {
  const { stdout } = await readOrThrow(hosts.host(guest), ['ip', '-o', '-4', 'address', 'show', 'scope', 'global']);
  const assigned = listGuestNics(lab, getGuestByName(lab, guest)).map(({ address }) => address);
  const extra = [...stdout.matchAll(/ inet ([\d.]+)/g)].flatMap(([, item = '']) =>
    assigned.includes(item) ? [] : item,
  );
  // A connection through a router would leave the lab.
  return filterAsync(extra, async (address) => {
    const route = await hosts.host(lab.firstHost.name).read(['ip', 'route', 'get', address]);
    return route.code === 0 && !route.stdout.includes(' via ');
  });
}
