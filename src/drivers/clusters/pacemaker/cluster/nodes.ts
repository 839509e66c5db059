import { isDeepStrictEqual } from 'node:util';
import { addMarkerChecksum } from '../../../../formats/ownership-marker.ts';
import type { Lab } from '../../../../config/lab.ts';
import { type Change, command, file, decodeText } from '../../../../model/change.ts';
import type { HostName } from '../../../../model/host.ts';
import type { HostReaders, Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import { parseCibNodeNames, readCib } from '../cib.ts';
import { renderCorosyncConf, corosyncPaths, mergeCorosyncConf } from './corosync-conf.ts';
import { unitJournalArgv, diagnoseWith } from '../../../../steps/diagnostics.ts';

/**
 * Makes a running corosync reload its node list. `corosync-cfgtool -R` reloads corosync.conf on all members
 * (corosync 3.1), so usually only the first node's step has work to do. If corosync is stopped, the node instead
 * inherits any settings that the user added on its peers.
 */
export function ensureCorosyncNodeList(on: HostName, lab: Lab): Task {
  const desired = new Set(lab.guests.map(({ name }) => name));
  const title = `Update the corosync node list on ${on}`;
  const waitPolicy = { timeoutMs: 30_000, diagnose: diagnoseWith(unitJournalArgv('corosync')) };
  return task({ title, waitPolicy, purpose: 'lab-file' }, async (readers) => {
    const { host } = readers;
    // Prints lines such as `nodelist.node.0.name (str) = molly`. Fails if corosync is stopped, in which case it
    // will read the list at startup.
    const { code, stdout } = await host.read(['corosync-cmapctl', 'nodelist.node.']);
    if (code !== 0) return planPeerConfigCopy(readers, lab);
    const running = new Set([...stdout.matchAll(/\.name \(str\) = (.*)$/gm)].map(([, name]) => name));
    return isDeepStrictEqual(running, desired) ? [] : [command(['corosync-cfgtool', '-R'])];
  });
}

/**
 * Copies corosync.conf from a peer if the local file contains only lab's settings. Otherwise a new node, or one
 * that lost its file, would join without the cluster's quorum device.
 */
async function planPeerConfigCopy({ host, on }: HostReaders, lab: Lab): Promise<readonly Change[]> {
  const peer = lab.guests.find(({ name }) => name !== host.name);
  if (!peer) return [];
  const path = corosyncPaths.conf;
  const [localConf, peerConf] = await Promise.all([host.readFile(path), on(peer.name).readFile(path)]);
  const text = renderCorosyncConf(lab);
  if (
    !localConf ||
    !peerConf ||
    decodeText(localConf) !== addMarkerChecksum(text) ||
    decodeText(peerConf) === decodeText(localConf)
  )
    return [];
  // If the peer's file is missing one of lab's settings, the check on that guest reports it.
  const isCurrent = mergeCorosyncConf(decodeText(peerConf), text) === decodeText(peerConf);
  return isCurrent ? [file(path, 0o644, peerConf, localConf)] : [];
}

/**
 * Removes nodes that are no longer in lab.yaml.
 * Pacemaker keeps a node in its configuration until crm_node(8) removes it.
 */
export function ensureStaleNodesRemoved(on: HostName, lab: Lab): Task {
  const waitPolicy = { timeoutMs: 30_000, diagnose: diagnoseWith(['cibadmin', '-Q', '-o', 'nodes']) };
  const title = 'Remove stale nodes from the cluster';
  const remove = (node: string) => command(['crm_node', '--force', '--remove', node]);
  const expectedChanges = lab.leaving.filter((guest) => guest.cluster).map(({ name }) => remove(name));
  return task({ title, waitPolicy, expectedChanges, purpose: 'lab-file' }, async ({ host }) => {
    const staleNodes = parseCibNodeNames(await readCib(host)).filter(
      (node) => !lab.guests.some(({ name }) => name === node),
    );
    return staleNodes.map(remove);
  });
}
