import { type Guest, getGuestByName } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import {
  type FaultRequest,
  type Fault,
  renderNftMacSet,
  buildPacketDropCommands,
  addDroppedPacketsCheck,
} from './fault.ts';
import { assertDefined } from '../../util/assert-defined.ts';

/** Builds nft(8) rules that match every packet from one group of guests to another. */
function buildMatchRules(
  { lab, options, ports }: FaultRequest,
  from: readonly Guest[],
  to: readonly Guest[],
): readonly string[] {
  const senders = `ether saddr ${renderNftMacSet(lab, from, options.network)}`;
  const isCut = (_: string, n: number) => options.network === undefined || lab.networks[n]?.name === options.network;
  const egressPorts = to.flatMap(({ name }) => ports?.get(name)?.filter(isCut) ?? []).map((port) => `"${port}"`);
  return [
    `${senders} ether daddr ${renderNftMacSet(lab, to, options.network)}`,
    // Multicast packets, such as keepalived's, are not addressed to a guest's MAC address. Only the egress port
    // identifies the recipient.
    ...(egressPorts.length > 0 ? [`${senders} oifname { ${egressPorts.join(', ')} }`] : []),
  ];
}

export const networkCutFault: Fault = {
  usage: '<guests> [guests]',
  options: {
    '--one-way': 'block traffic in one direction only, from the first group to the second',
    '--network <network>': 'affect only this network',
  },
  description:
    'isolate a group of guests from a second group (by default, all other guests), e.g. `cut molly,rei frederick`',
  expectedEffect: 'one side of the partition is fenced, unless the cluster has a redundant link',
  requires: 'nftables on the host',
  reaction: 'one-side-wins',
  needsPorts: true,
  takesPeers: true,
  randomArgs: [],
  buildCommands(request) {
    const { lab, args, options } = request;
    const [from = [], to] = args.map((names) => names.split(',').map((name) => getGuestByName(lab, name)));
    // If there is no second group, isolate the first from all other guests.
    const others = lab.guests.filter((guest) => !from.includes(guest));
    if (!to && others.length === 0) {
      const found = `there are no other guests in ${lab.name} to isolate this group from`;
      throw invalidInput(
        'lab fault cut',
        found,
        'specify two groups of guests, as in: lab fault cut GUEST,GUEST GUEST',
      );
    }
    const forwardRules = buildMatchRules(request, from, to ?? others);
    // Let ARP through a one-way cut. Without replies, the second group would soon be unable to send either
    // (arp(7)).
    const rules = options.oneWay
      ? forwardRules.map((rule) => `ether type != arp ${rule}`)
      : [...forwardRules, ...buildMatchRules(request, to ?? others, from)];
    const commands = buildPacketDropCommands(request, 'bridge forward', rules);
    return addDroppedPacketsCheck(request, assertDefined(from[0], 'a guest'), commands);
  },
};
