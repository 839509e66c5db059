import { getGuestDiskHost, type Guest, type Lab } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { initialCibFile } from '../../src/drivers/clusters/pacemaker/cib.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { decodeText } from '../../src/model/change.ts';
import { readIfReachable } from '../../src/model/errors.ts';
import type { HostReaders } from '../../src/model/step.ts';
import { getGuestDisk } from './files.ts';

/** Reads a node's stored CIB, whether or not the node is running. Returns an empty string if it has none. */
async function readStoredCib(readers: HostReaders, lab: Lab, node: Guest): Promise<string> {
  const files = (await getDrivers(lab).hypervisor.isRunning(readers, node))
    ? readers.on(node.name)
    : getGuestDisk(lab, node).files(readers.on(getGuestDiskHost(lab, node)));
  return decodeText(await files.readFile(initialCibFile.path)) ?? '';
}

/**
 * Checks whether `lab up` has ever finished configuring Pacemaker, with all of the current nodes. Only then can the
 * cluster start without one of them.
 * @param nodes - the nodes to ask
 * @returns undefined if none of them can be read
 */
export async function isClusterConfigured(
  readers: HostReaders,
  lab: Lab,
  nodes: readonly Guest[],
): Promise<boolean | undefined> {
  const expected = [
    'class="stonith"',
    ...filterLabToNodes(lab).guests.map(({ name }) => `uname="${name}"`),
    ...(lab.storage ? ['name="lab-storage"'] : []),
    ...(lab.resources ? ['name="lab-resources"'] : []),
  ];
  const cibs = await Promise.all(nodes.map((node) => readIfReachable(() => readStoredCib(readers, lab, node))));
  const readable = cibs.filter((cib) => cib !== undefined);
  return readable.length === 0 ? undefined : readable.some((cib) => expected.every((text) => cib.includes(text)));
}
