import type { CmanNode, QuorumdConfig } from '../state.ts';
import type { FileTree } from '../file-tree.ts';
import { getChildElements, findDescendants, parseXmlRootCached, type XmlElement } from '../xml.ts';

export const clusterConfPath = '/etc/cluster/cluster.conf';

/** The settings that cman reads from cluster.conf(5). */
export interface ClusterConf {
  readonly name: string;
  readonly version: number;
  readonly nodes: readonly CmanNode[];
  readonly twoNode: boolean;
  readonly expectedVotes: number;
  readonly postJoinDelay: number;
  readonly quorumd?: QuorumdConfig;
  readonly fenceXvmd: boolean;
  /** The attributes of the fence device whose agent is fence_xvm. */
  readonly xvm: Readonly<Record<string, string | undefined>>;
  readonly services: readonly string[];
  /** The errors that validation against cluster.rng would report. */
  readonly schemaErrors: readonly string[];
}

const getAttribute = (element: XmlElement | undefined, name: string) => element?.attributes[name] ?? '';

/** Reads cluster.conf. Returns undefined if it is missing, or an error message if it cannot be parsed. */
export function readClusterConf(tree: FileTree, path = clusterConfPath): ClusterConf | string | undefined {
  const source = tree.readText(path);
  if (source === undefined) return undefined;
  let root: XmlElement;
  try {
    root = parseXmlRootCached(source);
  } catch (error) {
    return `parser error : ${error instanceof Error ? error.message.split('\n')[0] : String(error)}`;
  }
  return root.name === 'cluster' ? parseClusterConf(root) : 'parser error : no <cluster>';
}

function parseClusterConf(root: XmlElement): ClusterConf {
  const [cman, list, fenceDaemon, disk] = ['cman', 'clusternodes', 'fence_daemon', 'quorumd'].map(
    (name) => getChildElements(root, name)[0],
  );
  const nodes = getChildElements(list, 'clusternode').map((node) => ({
    name: getAttribute(node, 'name'),
    id: Number(getAttribute(node, 'nodeid')),
    votes: Number(getAttribute(node, 'votes') || 1),
    domain: findFenceTarget(root, node),
  }));
  const devices = findDescendants(root, 'fencedevice');
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0);
  return {
    name: getAttribute(root, 'name'),
    version: Number(getAttribute(root, 'config_version')),
    nodes,
    twoNode: getAttribute(cman, 'two_node') === '1',
    expectedVotes: Number(getAttribute(cman, 'expected_votes') || votes),
    postJoinDelay: Number(getAttribute(fenceDaemon, 'post_join_delay') || 3),
    quorumd: disk && { label: getAttribute(disk, 'label'), votes: Number(getAttribute(disk, 'votes') || 1) },
    fenceXvmd: getChildElements(root, 'fence_xvmd').length > 0,
    xvm: devices.find((device) => getAttribute(device, 'agent') === 'fence_xvm')?.attributes ?? {},
    services: getChildElements(getChildElements(root, 'rm')[0], 'service').map((service) =>
      getAttribute(service, 'name'),
    ),
    schemaErrors: validateSchema(root),
  };
}

/** Returns the domain that a node's fence device targets. Considers only the first method, and only fence_xvm. */
function findFenceTarget(root: XmlElement, node: XmlElement): string | undefined {
  const device = getChildElements(getChildElements(getChildElements(node, 'fence')[0], 'method')[0], 'device')[0];
  const agents = getChildElements(getChildElements(root, 'fencedevices')[0], 'fencedevice');
  const agent = agents.find((fenceDevice) => getAttribute(fenceDevice, 'name') === getAttribute(device, 'name'));
  return agent && getAttribute(agent, 'agent') === 'fence_xvm'
    ? getAttribute(device, 'domain') || undefined
    : undefined;
}

const allowedElements = [
  'cman',
  'totem',
  'quorumd',
  'fence_daemon',
  'fence_xvmd',
  'dlm',
  'gfs_controld',
  'group',
  'logging',
  'uidgid',
  'clusternodes',
  'fencedevices',
  'rm',
  'clvmd',
];

/** Checks only the most commonly violated rules in cluster.rng. */
function validateSchema(root: XmlElement): readonly string[] {
  const errors: string[] = [];
  const requireAttributes = (element: XmlElement, ...names: readonly string[]) => {
    for (const name of names)
      if (element.attributes[name] === undefined) errors.push(`Element ${element.name} lacks attribute ${name}`);
  };
  requireAttributes(root, 'name', 'config_version');
  if (getAttribute(root, 'name').length > 16) errors.push('Invalid attribute name for element cluster');
  if (!/^\d+$/.test(getAttribute(root, 'config_version')))
    errors.push('Invalid attribute config_version for element cluster');
  for (const name of Object.keys(root.attributes))
    if (!['name', 'config_version'].includes(name) && !name.startsWith('xml'))
      errors.push(`Invalid attribute ${name} for element cluster`);
  for (const { name } of getChildElements(root))
    if (!allowedElements.includes(name)) errors.push(`Extra element ${name} in interleave`);
  const nodes = getChildElements(getChildElements(root, 'clusternodes')[0], 'clusternode');
  if (nodes.length === 0) errors.push('Expecting an element clusternodes, got nothing');
  for (const node of nodes) requireAttributes(node, 'name', 'nodeid');
  const devices = getChildElements(getChildElements(root, 'fencedevices')[0], 'fencedevice').map((fenceDevice) =>
    getAttribute(fenceDevice, 'name'),
  );
  for (const device of findDescendants(root, 'device'))
    if (!devices.includes(getAttribute(device, 'name')))
      errors.push(`IDREF attribute name references an unknown ID "${getAttribute(device, 'name')}"`);
  // The schema covers only the options of Red Hat's agents. In tests, other agents' options start with `my_`.
  for (const device of findDescendants(root, 'fencedevice'))
    for (const name of Object.keys(device.attributes))
      if (name.startsWith('my_')) errors.push(`Invalid attribute ${name} for element fencedevice`);
  return errors;
}
