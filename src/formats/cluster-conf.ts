import { decodeText } from '../model/change.ts';
import { invalidInput } from '../model/errors.ts';
import { decodeUserText } from '../util/user-files.ts';
import { type XmlAttributes, XmlEditor } from './xml-editor.ts';
import { getChildElements, findElement, type Element, parseXml, XmlElement } from './xml.ts';

export interface ClusterConfInput {
  readonly name: string;
  /** config_version, which must increase with every change to cluster.conf. */
  readonly version: number;
  /** Each node's name, as reported by `uname -n`, and its ID, starting at 1. */
  readonly nodes: readonly { readonly name: string; readonly id: number }[];
  /** The token timeout in milliseconds. A node that is silent for longer is declared dead. */
  readonly token?: number;
  /** Sets two_node: each of the two nodes has quorum alone. Cannot be combined with quorumd. */
  readonly twoNode?: boolean;
  /** The quorum disk that breaks ties: qdisk(5). `interval` is in seconds. */
  readonly quorumd?: {
    readonly label: string;
    readonly votes: number;
    readonly interval: number;
    readonly tko: number;
  };
  /** Fence each node with fence_xvm. The node's domain must have the same name as the node. */
  readonly fencing?: 'fence_xvm';
  /** Fence agent options. `undefined` removes an option. */
  readonly agentOptions?: XmlAttributes;
  /** Makes cman's init script start fence_xvmd too. Only for the dom0's single-node cluster. */
  readonly fenceXvmd?: boolean;
  readonly services?: Readonly<Record<string, { readonly autostart: boolean }>>;
  /** This comment is written above <cluster>. */
  readonly comment?: string;
}

const FILE = 'cluster.conf';

/**
 * Renders cluster.conf(5) for cman 2 and 3. Omits the cookbook's `alias`, which only cman 2 supports.
 * @param existing - the file contents to update; anything that lab does not manage is preserved
 * @throws InvalidInputError for values that cannot be represented in XML
 */
export function renderClusterConf(input: ClusterConfInput, existing?: string): string {
  const { name, version, nodes, token, twoNode, quorumd, fencing, agentOptions, services, comment } = input;
  const commentAbove = comment === undefined ? '' : `<!-- ${comment} -->\n`;
  const xml = new XmlEditor(existing ?? `<?xml version="1.0"?>\n${commentAbove}<cluster/>\n`, 'cluster', FILE, '"');
  const { root } = xml;
  /** Sets attributes on the child element with a matching `name` attribute, creating the element if necessary. */
  const putNamed = (parent: Element, child: string, attributes: XmlAttributes) => {
    const found = getChildElements(parent, child).find(
      (candidate) => candidate.attributes.name === String(attributes.name),
    );
    const element = found ?? xml.add(parent, new XmlElement(child));
    xml.set(element, attributes);
    return element;
  };

  xml.set(root, { name, config_version: version });
  const nodeElements = () => getChildElements(findElement(root, 'clusternodes'), 'clusternode');
  renameNodesToGuests(xml, nodes);
  // Preserve extra votes that the user gave a node, except with two_node, where cman allows only one each.
  const getVotes = (node: string) =>
    twoNode ? 1 : Number(nodeElements().find(({ attributes }) => attributes.name === node)?.attributes.votes ?? 1);
  const votes = nodes.reduce((sum, node) => sum + getVotes(node.name), quorumd?.votes ?? 0);
  if (twoNode) xml.put(root, 'cman', { expected_votes: 1, two_node: 1 });
  else if (quorumd) xml.put(root, 'cman', { expected_votes: votes, two_node: 0 });
  // Without expected_votes, cman sums the nodes' votes.
  else
    for (const cman of getChildElements(root, 'cman'))
      xml.set(cman, { expected_votes: undefined, two_node: undefined });
  if (token !== undefined) xml.put(root, 'totem', { token });
  if (quorumd) xml.put(root, 'quorumd', { ...quorumd });
  else for (const stale of getChildElements(root, 'quorumd')) xml.remove(stale);

  const nodeList = xml.put(root, 'clusternodes');
  for (const node of nodeElements())
    if (!nodes.some((candidate) => candidate.name === node.attributes.name)) xml.remove(node);
  for (const node of nodes.toSorted((a, b) => a.id - b.id)) {
    const element = putNamed(nodeList, 'clusternode', { name: node.name, nodeid: node.id, votes: getVotes(node.name) });
    if (fencing && !hasUserFenceDevice(root, element, agentOptions)) addFencing(xml, element, agentOptions);
  }
  if (input.fenceXvmd) xml.put(root, 'fence_xvmd');
  // <rm> configures the resource manager, rgmanager.
  if (services && getChildElements(root, 'rm').length === 0)
    for (const part of ['failoverdomains', 'resources']) xml.put(xml.put(root, 'rm'), part);
  for (const [name, { autostart }] of Object.entries(services ?? {})) {
    const service = putNamed(xml.put(root, 'rm'), 'service', { name });
    // lab writes only empty services, so one with resources is the user's and is left alone.
    if (getChildElements(service).length === 0) xml.set(service, { autostart: autostart ? 1 : 0 });
  }
  return xml.toString();
}

/** Returns the first of `getName(1)`, `getName(2)` … that none of the elements uses. */
function findUnusedName(elements: readonly Element[], getName: (n: number) => string): string {
  let n = 1;
  while (elements.some(({ attributes }) => attributes.name === getName(n))) n++;
  return getName(n);
}

/** Returns the name for lab's fence device: xvm, unless a device with a different agent already uses it. */
function getFenceDeviceName(root: Element): string {
  const devices = getChildElements(findElement(root, 'fencedevices'), 'fencedevice');
  const others = devices.filter(({ attributes }) => attributes.agent !== 'fence_xvm');
  return findUnusedName(others, (n) => (n === 1 ? 'xvm' : `xvm${n}`));
}

/**
 * Adds lab's fence device to a node, in a separate method. It is never added to a user-defined method, because all
 * devices in a method must succeed (cluster.conf(5)).
 */
function addFencing(xml: XmlEditor, node: Element, options: XmlAttributes = {}): void {
  const name = getFenceDeviceName(xml.root);
  const fence = xml.put(node, 'fence');
  const methods = getChildElements(fence, 'method');
  const findByName = (elements: readonly Element[]) => elements.find(({ attributes }) => attributes.name === name);
  const newMethod = () => xml.add(fence, new XmlElement('method', { name: findUnusedName(methods, String) }));
  const device =
    findByName(methods.flatMap((method) => getChildElements(method, 'device'))) ??
    xml.add(newMethod(), new XmlElement('device'));
  xml.set(device, { domain: node.attributes.name, name });
  const devices = xml.put(xml.root, 'fencedevices');
  const agent = findByName(getChildElements(devices, 'fencedevice')) ?? xml.add(devices, new XmlElement('fencedevice'));
  xml.set(agent, { agent: 'fence_xvm', name, ...options });
}

const toShortHostname = (name = '') => name.replace(/\..*/, '');

/**
 * Renames a node such as molly.example.com to molly, including in failover domains, so that it keeps its fence
 * methods and services. The FQDN cannot be kept, because it is not in the /etc/hosts that lab writes.
 */
function renameNodesToGuests(xml: XmlEditor, guests: ClusterConfInput['nodes']): void {
  const nodes = getChildElements(findElement(xml.root, 'clusternodes'), 'clusternode');
  const members = getChildElements(findElement(xml.root, 'rm', 'failoverdomains'), 'failoverdomain').flatMap((domain) =>
    getChildElements(domain, 'failoverdomainnode'),
  );
  const isGuest = (node: Element) => guests.some(({ name }) => name === node.attributes.name);
  for (const { name } of guests) {
    if (nodes.some((node) => node.attributes.name === name)) continue;
    const match = nodes.find(
      (node) => !isGuest(node) && toShortHostname(node.attributes.name) === toShortHostname(name),
    );
    if (!match) continue;
    const oldName = match.attributes.name;
    for (const element of [match, ...members]) if (element.attributes.name === oldName) xml.set(element, { name });
  }
}

/**
 * Checks whether the user gave a node a fence device equivalent to lab's. Adding another would fence it twice.
 * @param options - the options of lab's device
 */
function hasUserFenceDevice(root: Element, node: Element, options: XmlAttributes = {}): boolean {
  const isEquivalent = ({ attributes }: Element) =>
    attributes.agent === 'fence_xvm' &&
    attributes.name !== getFenceDeviceName(root) &&
    Object.entries(options).every(([name, value]) => attributes[name] === value);
  const agents = getChildElements(findElement(root, 'fencedevices'), 'fencedevice').filter(isEquivalent);
  return getChildElements(findElement(node, 'fence'), 'method')
    .flatMap((method) => getChildElements(method, 'device'))
    .filter(({ attributes }) => attributes.domain === node.attributes.name)
    .some((device) => agents.some(({ attributes }) => attributes.name === device.attributes.name));
}

/**
 * Checks whether cluster.conf has a node or quorum disk not created by lab, which `renderClusterConf` would drop.
 * @param guests - the names of the current and removed guests
 * @throws InvalidInputError if the text is not a cluster.conf
 */
export function hasUnmanagedMembers(text: string, guests: readonly string[]): boolean {
  const root = parseXml(text, 'cluster', FILE);
  const nodes = getChildElements(findElement(root, 'clusternodes'), 'clusternode');
  return (
    nodes.some(({ attributes: { name = '' } }) => !guests.includes(name)) ||
    getChildElements(root, 'quorumd').some(({ attributes: { label } }) => label !== root.attributes.name)
  );
}

/** Detects a file that is empty or zero-filled, as can happen after a power loss. */
export const isBlankClusterConf = (text: string): boolean => /^[\s\0]*$/.test(text);

/**
 * Decodes a node's cluster.conf for editing, which must not replace any of the user's characters.
 * @returns undefined if the node has no such file, or an empty string if it is blank
 * @throws InvalidInputError if the file is too large or not text
 */
export function decodeClusterConf(bytes: Uint8Array | undefined, file: string): string | undefined {
  if (bytes === undefined) return undefined;
  return isBlankClusterConf(decodeText(bytes)) ? '' : decodeUserText(bytes, file, 'cluster.conf');
}

/**
 * Parses the cluster name and config_version.
 * @throws InvalidInputError if the text is not a cluster.conf, or if either value is missing
 */
export function parseClusterConf(text: string, file: string): { readonly name: string; readonly version: number } {
  const { name, config_version: version = '' } = parseXml(text, 'cluster', file).attributes;
  if (name && /^\s*\d{1,9}\s*$/.test(version)) return { name, version: Number(version) };
  throw invalidInput(file, '<cluster> requires a name and a numeric config_version');
}

/**
 * Returns the cluster.conf that all nodes should have: the newest existing file, updated from lab.yaml.
 * config_version increases exactly when the content changes, so different files never share a version.
 * @param existingFiles - the nodes' current files
 * @param firstVersion - the config_version for a new file
 * @throws InvalidInputError if a file cannot be parsed, or if files with the newest config_version differ
 */
export function renderNextClusterConf(
  desired: Omit<ClusterConfInput, 'version'>,
  existingFiles: readonly (string | undefined)[],
  firstVersion: number,
): string {
  const texts = existingFiles.filter((text) => text !== undefined).filter((text) => !isBlankClusterConf(text));
  const versions = texts.map((text) => parseClusterConf(text, FILE).version);
  const version = Math.max(...versions);
  const [newest, ...others] = texts.filter((_, n) => versions[n] === version);
  if (newest === undefined) return renderClusterConf({ ...desired, version: firstVersion });
  if (others.some((text) => text !== newest)) {
    const message = `the file differs between nodes but has the same config_version (${version})`;
    throw invalidInput(
      FILE,
      message,
      'increase config_version in the file that you want to keep, then copy that file to all nodes',
    );
  }
  const isUpToDate = renderClusterConf({ ...desired, version }, newest) === newest;
  return isUpToDate ? newest : renderClusterConf({ ...desired, version: Math.max(version + 1, firstVersion) }, newest);
}
