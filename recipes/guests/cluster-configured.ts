import { getGuestDiskHost, type Guest, type Lab } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { initialCibFile } from '../../src/drivers/clusters/pacemaker/cib.ts';
import { corosyncPaths } from '../../src/drivers/clusters/pacemaker/cluster/corosync-conf.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { decodeText } from '../../src/model/change.ts';
import { readIfReachable } from '../../src/model/errors.ts';
import type { HostReaders } from '../../src/model/step.ts';
import { getGuestDisk } from './files.ts';

/** Reads a file in a node, whether or not the node is running. Returns an empty string if the file is missing. */
async function readNodeFile(readers: HostReaders, lab: Lab, node: Guest, path: string): Promise<string> {
  const files = (await getDrivers(lab).hypervisor.isRunning(readers, node))
    ? readers.on(node.name)
    : getGuestDisk(lab, node).files(readers.on(getGuestDiskHost(lab, node)));
  return decodeText(await files.readFile(path)) ?? '';
}

/** Reads a file in each of the nodes that can be reached. */
async function readNodeFiles(readers: HostReaders, lab: Lab, nodes: readonly Guest[], path: string) {
  const texts = await Promise.all(nodes.map((node) => readIfReachable(() => readNodeFile(readers, lab, node, path))));
  return texts.filter((text) => text !== undefined);
}

/** The corosync.conf settings with which half of the nodes or fewer may gain quorum at startup (votequorum(5)). */
const minorityQuorumSetting = /^\s*(two_node:\s*1|device\s*\{|quorum_votes:|expected_votes:)/m;

/** Checks whether some of a lab's nodes can gain quorum without the others. Assumes so if none can be read. */
export async function canGainQuorum(readers: HostReaders, lab: Lab, nodes: readonly Guest[]): Promise<boolean> {
  if (nodes.length * 2 > filterLabToNodes(lab).guests.length) return true;
  const configs = await readNodeFiles(readers, lab, nodes, corosyncPaths.conf);
  return configs.every((config) => minorityQuorumSetting.test(config));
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
  const readable = await readNodeFiles(readers, lab, nodes, initialCibFile.path);
  return readable.length === 0 ? undefined : readable.some((cib) => expected.every((text) => cib.includes(text)));
}
