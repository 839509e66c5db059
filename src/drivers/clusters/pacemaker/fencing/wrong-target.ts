import type { Lab } from '../../../../config/lab.ts';
import type { Problem } from '../../../checks/check.ts';
import { quoteArgv } from '../../../../model/quote.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { findHostMapEntry, isSameNodeName, parseHostMap, renderHostMap } from './host-lists.ts';
import { type UserFenceDevice, parseFenceDevice } from './user-devices.ts';
import { type Element, listSelfAndDescendants } from '../../../../formats/xml.ts';

/*
 * The fencer lists every device that claims to cover a node, without knowing which machine it would actually power
 * off. lab does know this for the devices that it provides.
 */

/** Creates a cause whose fix sets a device option, or deletes it if no value is given. */
function createWrongOptionCause(message: string, where: string, id: string, option: string, value?: string): Problem {
  const change =
    value === undefined ? ['--delete-parameter', option] : ['--set-parameter', option, '--parameter-value', value];
  const command = quoteArgv(['crm_resource', '--resource', id, ...change]);
  const advice = value === undefined ? `remove ${option} from ${id}` : `correct ${option} in ${id}`;
  return { name: 'fencing-wrong-target', message, fix: { message: advice, command, where } };
}

/** Checks the domain that a device sends to fence_virtd: an explicit option, or the node's pcmk_host_map entry. */
function findWrongDomain(lab: Lab, { id, options }: UserFenceDevice, node: string): Problem | undefined {
  const values = new Map(options.toReversed());
  const targetOption = ['port', 'plug', 'domain'].find((name) => values.has(name));
  const entries = parseHostMap(values.get('pcmk_host_map'));
  // Unlike a node's name, a domain's is case-sensitive.
  const target = values.get(targetOption ?? '') ?? findHostMapEntry(entries, node)?.port ?? node;
  const guest = lab.guests.find(({ name, uuid }) => target === name || target === uuid);
  if (guest?.name === node) return undefined;
  const names = lab.guests.map(({ name }) => name);
  const consequence = guest
    ? `so it would fence ${guest.name} instead`
    : `but the only guests are ${joinWithAnd(names)}`;
  const map = renderHostMap(
    entries.map(({ host }) => ({ host, port: names.find((name) => isSameNodeName(host, name)) ?? host })),
  );
  const message = `${id} maps ${node} to ${target}, ${consequence}`;
  if (targetOption) return createWrongOptionCause(message, node, id, targetOption);
  // One command corrects the map for all nodes, so they share their fix.
  const where = lab.guests.find(({ cluster }) => cluster)?.name ?? node;
  return createWrongOptionCause(message, where, id, 'pcmk_host_map', map);
}

/** Checks the options that distinguish the target guest's BMC from the other BMCs. */
function findWrongBmc(
  lab: Lab,
  agent: FenceAgent,
  { id, options }: UserFenceDevice,
  node: string,
): Problem | undefined {
  const optionsByGuest = new Map(lab.guests.map((guest) => [guest.name, agent.options(lab, guest)]));
  // A PDU's host map assigns an outlet to each node.
  const map = parseHostMap(options.find(([name]) => name === 'pcmk_host_map')?.[1]);
  const entry = findHostMapEntry(map, node);
  const [expectedEntry] = parseHostMap(optionsByGuest.get(node)?.pcmk_host_map?.toString());
  if (entry && expectedEntry && entry.port !== expectedEntry.port) {
    const corrected = renderHostMap(map.map((mapping) => (mapping === entry ? expectedEntry : mapping)));
    const message =
      `${id} has ${renderHostMap([entry])} in pcmk_host_map, ` +
      `but the correct entry is ${renderHostMap([expectedEntry])}`;
    return createWrongOptionCause(message, node, id, 'pcmk_host_map', corrected);
  }
  for (const [name, value] of options) {
    const expected = optionsByGuest.get(node)?.[name];
    const [other] =
      [...optionsByGuest].find(([, guestOptions]) => name in guestOptions && String(guestOptions[name]) === value) ??
      [];
    if (expected === undefined || other === undefined || String(expected) === value || name.startsWith('pcmk_'))
      continue;
    const message = `${id} targets ${node}, but its ${name} parameter points to ${other}'s fence device`;
    return createWrongOptionCause(message, node, id, name, String(expected));
  }
  return undefined;
}

/**
 * Explains why the devices that claim to cover a node would not fence it. Returns undefined if they look correct.
 * @param agents - the agents used by lab's fence devices
 */
export function findWrongFenceTarget(
  lab: Lab,
  agents: readonly FenceAgent[],
  configuration: Element,
  node: string,
  ids: readonly string[],
): Problem | undefined {
  const devices = listSelfAndDescendants(configuration).flatMap((item) =>
    ids.includes(item.attributes.id ?? '') ? (parseFenceDevice(configuration, item) ?? []) : [],
  );
  const causes = devices.map((device) => {
    if (device.agent === 'fence_xvm') return findWrongDomain(lab, device, node);
    const agent = agents.find(({ name }) => name === device.agent);
    return agent && findWrongBmc(lab, agent, device, node);
  });
  return causes.find((cause) => cause !== undefined);
}
