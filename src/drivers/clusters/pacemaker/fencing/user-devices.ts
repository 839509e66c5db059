import { isDeepStrictEqual } from 'node:util';
import { getChildElements, type Element, XmlElement, listSelfAndDescendants } from '../../../../formats/xml.ts';
import { getHostAddressOrDefault, type Guest, type Lab, scopeLabToHost } from '../../../../config/lab.ts';
import {
  findFenceOptionAddress,
  isAddressInLab,
  isInLabSubnet,
  type FenceOptionEntry,
} from '../../../../config/fence-options.ts';
import { listGuestNics } from '../../../../config/networks.ts';
import type { FenceAgentOptions, FenceAgent } from '../../../fencing/fencing-driver.ts';
import { renderPrimitive } from '../cib.ts';
import { getFenceOperationTimeouts } from './delay.ts';
import { isSameNodeName, listHostEntries } from './host-lists.ts';
import type { Hint } from '../../../../model/hint.ts';

/*
 * Fence devices in the user's resource file. An exported configuration contains the addresses and passwords of real
 * servers' BMCs, so a device is only accepted if it is known to act solely within the lab.
 */

export interface UserFenceDevice {
  readonly id: string;
  readonly agent: string;
  /** The device's own options first, then those that it inherits. */
  readonly options: readonly FenceOptionEntry[];
  /** Its meta attributes, such as target-role. */
  readonly meta?: Readonly<Record<string, string>>;
  /** The offset of the device in the text. */
  readonly start: number;
}

/** Agents that need no address, because they act on the lab's host, a guest disk, the guest itself or nothing. */
const localAgents = [
  'fence_xvm',
  'fence_sbd',
  'fence_watchdog',
  'fence_scsi',
  'fence_mpath',
  'fence_kdump',
  'fence_dummy',
  'fence_heuristics_ping',
  'external/sbd',
  'null',
  'suicide',
];

/** Whether lab.yaml copies the agent into the guests, which means that the user intends to test it. */
const isCustomAgent = ({ guests }: Lab, agent: string) =>
  guests.some(({ setup }) => setup?.files.some(({ to }) => to === `/usr/sbin/${agent}`));

/**
 * Explains why a device could power off a machine outside the lab, or returns undefined if it cannot. The message
 * never includes a password.
 */
export function describeExternalDeviceRisk(lab: Lab, { id, agent, options }: UserFenceDevice): string | undefined {
  const subject = `fence device ${id} (${agent})`;
  const risk = 'could power off a machine outside the lab';
  const addresses = options.flatMap((option) => findFenceOptionAddress(option) ?? []);
  const outside = addresses.find((address) => !isAddressInLab(lab, address));
  if (outside !== undefined) return `${subject} points to ${outside}, so it ${risk}`;
  if (addresses.length > 0 || localAgents.includes(agent) || isCustomAgent(lab, agent)) return undefined;
  return `${subject} ${risk}`;
}

/** Lists the addresses at which something in the lab answers: the guests, the hosts and the emulated devices. */
const listOccupiedAddresses = (lab: Lab, agents: readonly FenceAgent[]): readonly unknown[] => [
  ...lab.guests.flatMap((guest) => listGuestNics(lab, guest).map(({ address }) => address)),
  ...lab.networks.flatMap((network) =>
    lab.hosts.map((host) => getHostAddressOrDefault(scopeLabToHost(lab, host.name), network)),
  ),
  ...agents.flatMap((agent) => lab.guests.flatMap((guest) => Object.values(agent.options(lab, guest)))),
];

/**
 * Whether `fencing.replace` applies to a device: it is either dangerous, or harmless only because nothing in the
 * lab's subnets has its address.
 */
export function isDeviceReplaced(lab: Lab, agents: readonly FenceAgent[], device: UserFenceDevice): boolean {
  if (!lab.fencing.replace) return false;
  if (describeExternalDeviceRisk(lab, device) !== undefined) return true;
  // The user's own agent may talk to a simulator at an address that `setup` adds.
  if (isCustomAgent(lab, device.agent)) return false;
  const occupied = listOccupiedAddresses(lab, agents);
  const addresses = device.options.flatMap((option) => findFenceOptionAddress(option) ?? []);
  return addresses.some((address) => isInLabSubnet(lab, address) && !occupied.includes(address));
}

/** Each configuration's elements by name and ID, because every resource may refer to a template. */
const indexes = new WeakMap<Element, ReadonlyMap<string, Element>>();

function findById(root: Element, name: string, id?: string): Element | undefined {
  if (id === undefined) return undefined;
  const toEntry = (item: Element) => [`${item.name} ${item.attributes.id ?? ''}`, item] as const;
  const buildIndex = () => new Map(listSelfAndDescendants(root).toReversed().map(toEntry));
  return indexes.getOrInsertComputed(root, buildIndex).get(`${name} ${id}`);
}

/** Returns the element that `id-ref` points to, falling back to the element itself. */
const resolveReference = (root: Element, item: Element) => findById(root, item.name, item.attributes['id-ref']) ?? item;

/** Lists a resource's option sets: its own, then its template's, group's and clone's (Pacemaker Explained). */
function listOptionSets(root: Element, resource: Element | undefined): readonly Element[] {
  if (resource === undefined) return [];
  const own = getChildElements(resource, 'instance_attributes').map((set) => resolveReference(root, set));
  const template = getChildElements(findById(root, 'template', resource.attributes.template), 'instance_attributes');
  const parent = resource.parent instanceof XmlElement ? resource.parent : undefined;
  return [...own, ...template.map((set) => resolveReference(root, set)), ...listOptionSets(root, parent)];
}

/** Converts a configuration element to a fence device. Returns undefined for any other kind of element. */
export function parseFenceDevice(root: Element, item: Element): UserFenceDevice | undefined {
  if (item.name !== 'primitive') return undefined;
  const { class: kind, type = '' } = {
    ...findById(root, 'template', item.attributes.template)?.attributes,
    ...item.attributes,
  };
  if (kind?.toLowerCase() !== 'stonith') return undefined;
  const listPairs = (set: Element) =>
    getChildElements(resolveReference(root, set), 'nvpair').map((pair): FenceOptionEntry => {
      const { name = '', value = '' } = resolveReference(root, pair).attributes;
      return [name, value];
    });
  const options = listOptionSets(root, item).flatMap(listPairs);
  const meta = Object.fromEntries(getChildElements(item, 'meta_attributes').flatMap(listPairs));
  return { id: item.attributes.id ?? '', agent: type, options, meta, start: item.start };
}

/** Lists the fence devices in a `<configuration>` that could power off a machine outside the lab, with reasons. */
export const listExternalFenceDevices = (
  lab: Lab,
  root: Element,
): readonly { readonly id: string; readonly why: string }[] =>
  listSelfAndDescendants(root).flatMap((item) => {
    const device = parseFenceDevice(root, item);
    const why = device && describeExternalDeviceRisk(lab, device);
    return device && why ? { id: device.id, why } : [];
  });

/**
 * Lists the option sets that no resource needs once external devices are replaced. This includes sets on templates
 * and groups, which may also contain passwords.
 */
export function listObsoleteOptionSets(lab: Lab, agents: readonly FenceAgent[], root: Element): readonly Element[] {
  const all = listSelfAndDescendants(root);
  const isReplaced = (item: Element) => {
    const device = parseFenceDevice(root, item);
    if (device) return isDeviceReplaced(lab, agents, device);
    return item.name === 'template' && item.attributes.class === 'stonith';
  };
  const kept = all.filter((item) => item.name === 'primitive' && !isReplaced(item));
  const needed = new Set(kept.flatMap((item) => listOptionSets(root, item)));
  const sets = all.filter(isReplaced).flatMap((item) => listOptionSets(root, item));
  return sets.filter((set) => !needed.has(set));
}

/** Matches the `pcs` and `crm` commands that define a fence device, capturing its ID and agent. */
const deviceCommandPatterns = [
  /\bstonith\s+create\s+(?:-\S*\s+)*(?<id>\S+)\s+(?:-\S*\s+)*(?:stonith:)?(?<agent>[^\s;]+)/g,
  /\b(?:primitive|rsc_template)\s+(?<id>\S+)\s+stonith::?(?<agent>[^\s;]+)/g,
];

/** Matches a fence device in XML whose quotes have been removed. */
const xmlDevicePattern = /<(primitive|template)\s(?=[^<>]*class= *stonith)[^<>]*?(\/>|>(?:(?!<\1\s)[^])*?<\/\1>)/g;

/**
 * Finds the fence devices defined in a `pcs`, `crm` or `cibadmin` script. Variables are treated as unknown values.
 * Devices that the script generates or loads from another file are not detected.
 */
export function parseScriptFenceDevices(script: string): readonly UserFenceDevice[] {
  const blank = (found: string) => ' '.repeat(found.length);
  // Put each command on one line and remove quotes, preserving all offsets.
  const text = script.replace(/^[ \t]*#.*|\\\r?\n|\\?["']/gm, blank);
  const inCommands = deviceCommandPatterns.flatMap((pattern) =>
    [...text.matchAll(pattern)].map(({ index: start, groups: { id = '', agent = '' } = {} }, n, all) => {
      const [command = ''] = text.slice(start, all[n + 1]?.index).split(/\n|;\s|&&|\|\|/, 1);
      const options = [...command.matchAll(/(?<![\w-])([\w-]+)= ?([^\s;]*)/g)].map(
        ([, name = '', value = '']): FenceOptionEntry => [name, value],
      );
      return { id, agent, options, start };
    }),
  );
  const attribute = (tag: string, name: string) => new RegExp(`\\s${name}= *([^\\s>]*)`).exec(tag)?.[1] ?? '';
  const inXml = [...text.matchAll(xmlDevicePattern)].map(({ 0: xml, index: start }) => {
    const options = (xml.match(/<nvpair[^<>]*>/g) ?? []).map((tag): FenceOptionEntry => [
      attribute(tag, 'name'),
      attribute(tag, 'value'),
    ]);
    return { id: attribute(xml, 'id'), agent: attribute(xml, 'type'), options, start };
  });
  return [...inCommands, ...inXml];
}

/** Lists the nodes that a device fences. A device with no host list fences all nodes. */
export function listFenceTargets({ guests }: Lab, { options }: UserFenceDevice): readonly Guest[] {
  const entries = listHostEntries(options);
  return guests.filter(({ name }) => entries.length === 0 || entries.some(({ host }) => isSameNodeName(host, name)));
}

/**
 * Builds the options that let a single resource fence all the given guests. Returns undefined if each guest needs a
 * separate device, such as a BMC.
 */
function buildSharedOptions(lab: Lab, agent: FenceAgent, guests: readonly Guest[]): FenceAgentOptions | undefined {
  const perGuest = guests.map((guest) => {
    const { pcmk_host_map: entry = `${guest.name}:${guest.name}`, ...others } = agent.options(lab, guest);
    return { entry, others };
  });
  if (!perGuest.every(({ others }) => isDeepStrictEqual(others, perGuest[0]?.others))) return undefined;
  return { pcmk_host_map: perGuest.map(({ entry }) => entry).join(';'), ...perGuest[0]?.others };
}

/**
 * Renders the `<primitive>` that replaces an external device with one of lab's. It keeps the ID, so that fencing
 * levels and constraints remain valid. It also keeps the targets, delays, meta attributes and Pacemaker options, so
 * that any misconfiguration in them is reproduced.
 * @returns the XML, or the reason why lab has no suitable device
 */
export function renderReplacementDevice(
  lab: Lab,
  agents: readonly FenceAgent[],
  device: UserFenceDevice,
): string | { readonly message: string; readonly hint: Hint } {
  const { id, meta } = device;
  const guests = listFenceTargets(lab, device);
  if (guests.length === 0) {
    const message = `fence device ${id} does not target any guest defined in lab.yaml`;
    return { message, hint: "rename the guests to match the device's targets, or remove the device" };
  }
  const kept = device.options.filter(([name]) => /^(delay|pcmk_(?!host_(list|map|argument)$)\w+)$/.test(name));
  for (const agent of agents) {
    const options = buildSharedOptions(lab, agent, guests);
    if (options === undefined) continue;
    const resource = { id, class: 'stonith', type: agent.name };
    return renderPrimitive(
      resource,
      { ...options, ...Object.fromEntries(kept.toReversed()) },
      getFenceOperationTimeouts(agent),
      { meta },
    );
  }
  const problem = `fence device ${id} targets multiple nodes`;
  const message = `${problem}, so it cannot be replaced with an emulated BMC, which controls only one guest`;
  return { message, hint: 'set fencing.device to "xvm" and fencing.replace to true in lab.yaml' };
}
