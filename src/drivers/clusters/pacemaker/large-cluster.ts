import { firstGuest, type Lab } from '../../../lab/lab.ts';
import { largeAbove } from '../../../lab/nodes.ts';
import { command, textOf } from '../../../model/change.ts';
import type { Node, Step } from '../../../model/step.ts';
import { step } from '../../../steps/step.ts';
import { cibFile, property, readCib, valuesIn } from './cib.ts';
import { allOnline } from './crm-mon.ts';
import { startedOnAll } from './started-on-all.ts';

export const isLarge = ({ guests }: Lab): boolean => guests.length > largeAbove;

/** Values of dc-deadtime: how long a node looks for a controller before it begins an election. `cibFile` has `small`. A large cluster gets `large`. */
export const deadtime = { small: '250ms', large: ({ guests }: Lab) => `${guests.length}s` };

/**
 * Starts pacemaker on the first node, and on the others in groups when that node is the controller. An election among 32 nodes takes a minute on two
 * cores. All nodes get a longer dc-deadtime, because a busy controller may need more than 10 s to answer a new node.
 */
export function controllerFirst(lab: Lab, after: readonly Node[]): readonly Step[] {
  const first = firstGuest(lab);
  const others = lab.guests.filter((guest) => guest !== first);
  const started = startedOnAll([first], 'pacemaker', after);
  const online = { ...allOnline('9.controller', [first], first.name, started), title: 'Wait for a controller' };
  const placed = (on: string, after: readonly Node[]) => {
    return { id: `9.deadtime-${on}`, title: `Set dc-deadtime on ${on}`, on, after };
  };
  const inCluster = step(placed(first.name, [online]), async ({ host }) =>
    property(valuesIn(await readCib(host)), 'dc-deadtime') === deadtime.small
      ? [command(['crm_attribute', '--name', 'dc-deadtime', '--update', deadtime.large(lab)])]
      : [],
  );
  // A new node uses its own file until it has joined. Pacemaker writes the file anew when it starts.
  const inFiles = others.map(({ name }) =>
    step(placed(name, after), async ({ host }) =>
      textOf(await host.readFile(cibFile.path))?.trim() === cibFile.text
        ? [command(['sed', '-i', `s/"${deadtime.small}"/"${deadtime.large(lab)}"/`, cibFile.path])]
        : [],
    ),
  );
  return [...started, online, inCluster, ...inFiles, ...inGroups(lab, 1, firstGroup, [inCluster, ...inFiles])];
}

/**
 * The first group has 16 nodes, including the controller. Each further group has 4. With larger groups on two cores, corosync may lose its
 * token, and the cluster does not come up.
 */
const [firstGroup, furtherGroup] = [16, 4];

/** Starts pacemaker on the guests with the indexes `from` to `to - 1`, and on the next group when these are online. */
function inGroups(lab: Lab, from: number, to: number, after: readonly Node[]): readonly Step[] {
  const started = startedOnAll(lab.guests.slice(from, to), 'pacemaker', after);
  if (to >= lab.guests.length) return started;
  const online = {
    ...allOnline(`9.online-${to}`, lab.guests.slice(0, to), firstGuest(lab).name, started),
    title: `Wait for ${to} nodes to be online`,
  };
  return [...started, online, ...inGroups(lab, to, to + furtherGroup, [online])];
}
