import { type Problem, createCommandFix, type Fix } from '../../../checks/check.ts';
import { type Element, getChildElements, renderXmlElement } from '../../../../formats/xml.ts';
import { quoteArgv } from '../../../../model/quote.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import { findElementsByTag, getElementId, parseCibScore } from '../cib-attributes.ts';
import type { PacemakerState } from '../crm-mon.ts';
import { isSameNodeName, listHostEntries } from './host-lists.ts';
import { listIntendedTargets, resolveHostEntry } from './intended-targets.ts';
import { listSelfAndParents } from '../resource-file/links.ts';
import { parseFenceDevice, type UserFenceDevice } from './user-devices.ts';

/* Explains why no fencer offers a device for the node that it is meant for. Each fix changes only that device. */

export interface PlacedFenceDevice extends UserFenceDevice {
  /** The nodes that it is meant to fence. */
  readonly targets: readonly string[];
  readonly bannedFrom: readonly string[];
  /** The location constraints on the device or on its group or clone. */
  readonly locations: readonly Element[];
}

export function listPlacedFenceDevices(configuration: Element, state: PacemakerState): readonly PlacedFenceDevice[] {
  const allLocations = findElementsByTag(configuration, 'rsc_location');
  return findElementsByTag(configuration, 'primitive').flatMap((primitive) => {
    const device = parseFenceDevice(configuration, primitive);
    if (!device) return [];
    const ids = listSelfAndParents(primitive).map(getElementId);
    const bannedFrom = state.bans.filter(({ resource }) => ids.includes(resource)).map(({ node }) => node);
    const locations = allLocations.filter(({ attributes: { rsc = '' } }) => ids.includes(rsc));
    const targets = listIntendedTargets(device, [...state.nodeIds.keys()], bannedFrom);
    return { ...device, targets, bannedFrom, locations };
  });
}

/** A node that cannot be fenced. */
interface FenceTarget {
  readonly node: string;
  /** The nodes that could fence it. */
  readonly peers: readonly string[];
  readonly state: PacemakerState;
}

/** Finds the host list entry that should name the node. */
export function findWrongHostEntry(device: PlacedFenceDevice, { node, state }: FenceTarget): Problem | undefined {
  const entries = listHostEntries(device.options);
  if (entries.some(({ host }) => isSameNodeName(host, node))) return undefined;
  const entry = entries.find(
    (candidate) => entries.length === 1 || resolveHostEntry(candidate, [...state.nodeIds.keys()]) === node,
  );
  if (!entry) return undefined;
  const { id, options } = device;
  const [, value = ''] = options.find(([name]) => name === entry.option) ?? [];
  const corrected = value.replace(/[^\s,;:=]+/g, (word) => (word === entry.host ? node : word));
  const change = ['--set-parameter', entry.option, '--parameter-value', corrected];
  // The messages omit the option's name, because `fencing.replace` turns pcmk_host_list into pcmk_host_map.
  return {
    name: 'fencing-wrong-target',
    message: `${id} lists ${entry.host} instead of ${node}, so the cluster cannot fence ${node}`,
    fix: {
      message: `replace ${entry.host} with ${node} in the host list of ${id}`,
      command: quoteArgv(['crm_resource', '--resource', id, ...change]),
      where: node,
    },
  };
}

/** Finds the setting or constraint that prevents all of a node's peers from using a device. */
export function findBlockingConfig(
  device: PlacedFenceDevice,
  { node, peers, state }: FenceTarget,
): Problem | undefined {
  const { id, bannedFrom, locations } = device;
  const [peer = node] = peers;
  const toCause = (name: string, problem: string, fix: Fix) => ({
    name,
    message: `${problem}, so the cluster cannot fence ${node}`,
    fix,
  });
  if (state.disabled.includes(id))
    return toCause('fencing-resource-disabled', `${id} is disabled`, createEnableFix(device, peer));
  const allowedPeer = peers.find((name) => !bannedFrom.includes(name));
  if (allowedPeer === undefined) {
    const problem = `location constraints ban ${id} from all other nodes`;
    return toCause('fencing-resource-banned', problem, createUnbanFix(device, node, peer));
  }
  const isOptedIn = locations.some(
    (item) => peers.some((name) => isSameNodeName(item.attributes.node, name)) && !isBan(item),
  );
  if (!state.isOptIn || isOptedIn) return undefined;
  const xml = renderXmlElement('rsc_location', { id: `${id}-on-${allowedPeer}`, rsc: id, node: allowedPeer, score: 0 });
  const allow = ['cibadmin', '--create', '--scope', 'constraints', '--xml-text', xml] as const;
  return toCause(
    'fencing-resource-banned',
    `symmetric-cluster is false and no constraint allows ${id} to run on another node`,
    createCommandFix(`allow ${id} to run on ${allowedPeer}`, allowedPeer, allow),
  );
}

function createEnableFix({ id, meta }: PlacedFenceDevice, where: string): Fix {
  const argv = ['crm_resource', '--resource', id, '--meta'] as const;
  if (meta?.['target-role'] !== undefined)
    return createCommandFix(`remove target-role=Stopped from ${id}`, where, [
      ...argv,
      '--delete-parameter',
      'target-role',
    ]);
  // Other resources may inherit the same role, so override it. Without --force, crm_resource would edit the parent.
  const override = ['--force', '--set-parameter', 'target-role', '--parameter-value', 'Started'];
  return createCommandFix(`set target-role=Started in ${id}`, where, [...argv, ...override]);
}

/** Any negative score keeps a device off a node. */
const isBan = ({ attributes }: Element) => parseCibScore(attributes.score) < 0;

/** Returns the node that a rule selects, if the rule is simply `#uname eq NODE`. */
function getRuleNode(rule: Element): string | undefined {
  const [expression, other] = getChildElements(rule);
  const { attribute, operation, value } = expression?.attributes ?? {};
  return !other && attribute === '#uname' && operation === 'eq' ? value : undefined;
}

/** Lets a device run on one peer. `lab doctor --fix` skips this, because it edits the user's constraints. */
function createUnbanFix({ id, targets, bannedFrom, locations }: PlacedFenceDevice, node: string, peer: string): Fix {
  const isOnWrongNode = targets.length === 1 && !bannedFrom.includes(node);
  const cibadmin = (action: string, item: Element, values = {}) =>
    quoteArgv(['cibadmin', action, '--xml-text', renderXmlElement(item.name, { id: getElementId(item), ...values })]);
  const set = (item: Element, name: string, value: string) => ({
    message: `set ${name}=${value} in ${getElementId(item)}`,
    command: cibadmin('--modify', item, { [name]: value }),
  });
  const edits = locations.flatMap((location) => {
    const bans = [location, ...getChildElements(location, 'rule')].filter(
      (item) => isBan(item) && isSameNodeName(item.attributes.node ?? getRuleNode(item) ?? peer, peer),
    );
    if (bans.length > 0 && getElementId(location).startsWith('cli-ban-'))
      return { message: `remove the constraint ${getElementId(location)}`, command: cibadmin('--delete', location) };
    return bans.map((ban) => (ban === location && isOnWrongNode ? set(ban, 'node', node) : set(ban, 'score', '0')));
  });
  if (edits.length > 0) {
    const command = edits.map((edit) => edit.command).join(' && ');
    return { message: joinWithAnd(edits.map(({ message }) => message)), command, where: peer };
  }
  // The ban uses a resource set, tag or pattern, so changing its score would affect other resources.
  const command = quoteArgv(['crm_resource', '--resource', id, '--constraints']);
  return { message: `exclude ${id} from the constraint that bans it from ${peer}`, command, where: peer };
}
