import { readUnitState } from '../../../../facts/unit-state.ts';
import type { Guest, Lab } from '../../../../config/lab.ts';
import { command, decodeText } from '../../../../model/change.ts';
import type { HostReader } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import { corosyncPaths } from './corosync-conf.ts';
import { readPacemakerState } from '../crm-mon.ts';

/**
 * Starts Pacemaker on nodes that are missing from a running cluster, for example after being fenced. Writes no
 * configuration, so it is safe for manually configured clusters. A fully stopped cluster stays stopped.
 */
export function ensureNodesRejoined(lab: Lab): Task {
  const title = 'Rejoin nodes to your manually configured cluster';
  return task({ title }, async ({ on }) => {
    const states = await Promise.all(lab.guests.map(({ name }) => readPacemakerState(on(name))));
    const absent = lab.guests.filter(
      ({ name }, n) => !states[n] && states.some((state) => state?.nodes.includes(name)),
    );
    const areStopped = await Promise.all(absent.map((guest) => isStoppedNode(on(guest.name), guest)));
    const start = command(['systemctl', 'start', 'corosync', 'pacemaker']);
    return absent.filter((_, n) => areStopped[n]).map(({ name }) => ({ ...start, on: name }));
  });
}

/**
 * Whether a guest's corosync.conf lists its name or address. `pcs cluster destroy` removes the file, Debian's
 * default file only lists `node1`, and crmsh omits the first node's name.
 */
export async function isConfiguredNode(reader: HostReader, { name, address }: Guest): Promise<boolean> {
  const text = decodeText(await reader.readFile(corosyncPaths.conf)) ?? '';
  const nodes = [...text.matchAll(/^[ \t]*(?:name|ring0_addr):[ \t]*(\S+)/gm)].map(([, node]) => node);
  return nodes.includes(name) || nodes.includes(address);
}

async function isStoppedNode(reader: HostReader, guest: Guest): Promise<boolean> {
  const [isNode, { isOff }] = await Promise.all([isConfiguredNode(reader, guest), readUnitState(reader, 'pacemaker')]);
  return isNode && isOff;
}
