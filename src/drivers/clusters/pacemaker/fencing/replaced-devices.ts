import type { Lab } from '../../../../config/lab.ts';
import { type Element, listSelfAndDescendants } from '../../../../formats/xml.ts';
import { joinWithAnd } from '../../../../util/text.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import type { UnfenceableNode } from '../../cluster-driver.ts';
import { type UserFenceDevice, parseFenceDevice, listFenceTargets, isDeviceReplaced } from './user-devices.ts';

/** What is reported about the fence devices that lab replaced. Contains no addresses or passwords. */
export interface ReplacedDevicesSummary {
  readonly ids: readonly string[];
  /** Misconfigurations in the original devices that the replacements would mask. Older versions cached strings. */
  readonly hiddenMistakes: readonly (UnfenceableNode | string)[];
}

export function summarizeReplacedDevices(
  lab: Lab,
  agents: readonly FenceAgent[],
  root: Element,
): ReplacedDevicesSummary {
  const all = listSelfAndDescendants(root).flatMap((item) => parseFenceDevice(root, item) ?? []);
  const devices = all.filter((device) => isDeviceReplaced(lab, agents, device));
  return { ids: devices.map(({ id }) => id), hiddenMistakes: describeSharedBmcs(lab, devices) };
}

/**
 * Reports BMCs that are used for several nodes. A real BMC controls one machine, but its replacement would work.
 */
function describeSharedBmcs(lab: Lab, devices: readonly UserFenceDevice[]): readonly UnfenceableNode[] {
  const bmcs = devices.filter(({ agent }) => /^fence_(ipmilan|ilo\d?(_ssh)?|idrac|imm|redfish)$/.test(agent));
  const getEndpoint = ({ options }: UserFenceDevice) =>
    options
      .flatMap(([name, value]) => (/^(ip|ipaddr|ipport|port|plug|systems.uri|target)$/.test(name) ? value : []))
      .join(' ');
  return [...new Set(bmcs.map(getEndpoint))].flatMap((endpoint) => {
    const sharing = bmcs.filter((device) => getEndpoint(device) === endpoint);
    const nodes = [...new Set(sharing.flatMap((device) => listFenceTargets(lab, device).map(({ name }) => name)))];
    if (endpoint === '' || nodes.length < 2) return [];
    const ids = joinWithAnd(sharing.map(({ id }) => id));
    const problem = `${ids} would fence ${joinWithAnd(nodes)} through the same address`;
    const message = `${problem}, but a BMC controls only one machine`;
    return nodes.map((node) => ({ node, message, fix: "give each node a fence device with its own BMC's address" }));
  });
}
