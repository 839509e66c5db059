import waitForDroppedPacketScript from './wait-for-dropped-packet.sh';
import { type Guest, getGuestByName, type Lab } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import {
  type FaultRequest,
  type Fault,
  getTargetGuest,
  parseFaultArgument,
  buildGuestFaultCommands,
  type FaultCommands,
} from './fault.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { listGuestNics } from '../../config/networks.ts';
import { sh } from '../../model/sh.ts';
import { advise, labCommand } from '../../model/hint.ts';

/**
 * Renders the guests' MAC addresses as an nft(8) set.
 * @param network - restricts the set to NICs on this network
 * @throws InvalidInputError
 */
export function renderNftMacSet(lab: Lab, guests: readonly Guest[], network?: string | true): string {
  const names = lab.networks.map(({ name }) => name);
  if (network !== undefined && !names.includes(String(network)))
    throw invalidInput('lab fault', `unknown network "${String(network)}"; available networks: ${names.join(', ')}`);
  const nics = guests.flatMap((guest) => listGuestNics(lab, guest));
  const chosen = nics.filter((nic) => network === undefined || nic.network.name === network);
  return `{ ${chosen.map(({ mac }) => mac).join(', ')} }`;
}

/**
 * Builds fault commands that drop every packet matching one of the nft(8) rules.
 * @param hook - `bridge forward` for traffic between guests, `inet input` for traffic to the host
 */
export function buildPacketDropCommands(
  { lab, id }: FaultRequest,
  hook: 'bridge forward' | 'inet input',
  rules: readonly string[],
): FaultCommands {
  const [family = '', chain = ''] = hook.split(' ');
  const table = `${family} lab-${lab.name}-${id}`;
  const drops = rules.map((rule) => `${rule} counter drop;`).join(' ');
  return {
    on: lab.hosts.map(({ name }) => name),
    // Priority -10 puts these rules ahead of the host's firewall, which usually has priority 0.
    inject: ['nft', `table ${table} { chain ${chain} { type filter hook ${chain} priority -10; ${drops} }; }`],
    clear: ['nft', `delete table ${table}`],
  };
}

/**
 * Extends the result of `buildPacketDropCommands` with a check that packets are really being dropped.
 * @param guest - any guest whose traffic is affected
 */
function addDroppedPacketsCheck({ lab, id }: FaultRequest, guest: Guest, commands: FaultCommands): FaultCommands {
  const argv = sh(waitForDroppedPacketScript, 'bridge', `lab-${lab.name}-${id}`);
  return {
    ...commands,
    effectCheck: { on: guest.host, argv, otherwise: 'no packets have been dropped yet' },
  };
}

const directions = { from: ['ether saddr', 'iifname'], to: ['ether daddr', 'oifname'] } as const;

/**
 * Returns nft(8) conditions, exactly one of which matches each packet from or to a group of guests.
 *
 * A MAC address identifies a guest on any host, and after a reboot. Only the bridge port identifies it if the packet
 * is a multicast or uses a virtual MAC address, as with VRRP and CARP.
 */
function listGuestConditions(
  { lab, options, ports }: FaultRequest,
  direction: keyof typeof directions,
  guests: readonly Guest[],
): readonly string[] {
  const [macField, portField] = directions[direction];
  const macs = renderNftMacSet(lab, guests, options.network);
  const isAffected = (_: string, n: number) =>
    options.network === undefined || lab.networks[n]?.name === options.network;
  const names = guests.flatMap(({ name }) => ports?.get(name)?.filter(isAffected) ?? []).map((port) => `"${port}"`);
  const byPort = `${portField} { ${names.join(', ')} } ${macField} != ${macs}`;
  return [`${macField} ${macs}`, ...(names.length > 0 ? [byPort] : [])];
}

/**
 * Builds fault commands that drop packets between the target guest and its peers if they match an nft(8) condition.
 * @throws InvalidInputError
 */
function buildGuestPacketDropCommands(request: FaultRequest, condition: string): FaultCommands {
  const guests = [getTargetGuest(request)];
  const matches = [...listGuestConditions(request, 'from', guests), ...listGuestConditions(request, 'to', guests)];
  return buildPacketDropCommands(
    request,
    'bridge forward',
    matches.map((match) => `${match} ${condition}`),
  );
}

/** Builds nft(8) rules that match every packet from one group of guests to another. */
const buildMatchRules = (request: FaultRequest, from: readonly Guest[], to: readonly Guest[]): readonly string[] =>
  listGuestConditions(request, 'from', from).flatMap((sender) =>
    listGuestConditions(request, 'to', to).map((recipient) => `${sender} ${recipient}`),
  );

/**
 * Returns a script that runs a tc(8) command on every NIC. NICs are matched by name because a container's NICs have
 * no `device` entry in /sys.
 */
const qdiscScript = (verb: string, discipline = '') =>
  'cd /sys/class/net; for nic in *; do ' +
  `case $nic in eth* | en*) tc qdisc ${verb} dev $nic root ${discipline} || exit ;; esac; done`;

/** The faults that affect the traffic between guests. */
export const networkFaults = {
  cut: {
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
          advise('specify two groups of guests, as in: ', labCommand('fault', 'cut', 'GUEST,GUEST', 'GUEST')),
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
  },
  unplug: {
    usage: '<guest> <network>',
    description: 'unplug a guest from one network, e.g. `unplug molly lan`',
    expectedEffect:
      'if cluster traffic uses a different network, the cluster reacts only if a resource ' +
      'such as `ocf:pacemaker:ping` monitors the unplugged network',
    requires: 'a single-host lab',
    idArgCount: 2,
    reaction: 'moves',
    needsPorts: true,
    sparesCluster: true,
    buildCommands(request) {
      const { lab, args, ports } = request;
      const [, network = ''] = args;
      const guest = getTargetGuest(request);
      const names = lab.networks.map(({ name }) => name);
      if (!names.includes(network))
        throw invalidInput('lab fault', `unknown network "${network}"; available networks: ${names.join(', ')}`);
      const port = ports?.get(guest.name)?.[names.indexOf(network)];
      if (port === undefined)
        throw invalidInput(
          'lab fault unplug',
          `cannot find the bridge port for ${guest.name}; this fault requires a running guest in a single-host lab`,
        );
      return {
        on: [guest.host],
        inject: ['ip', 'link', 'set', port, 'down'],
        clear: ['ip', 'link', 'set', port, 'up'],
      };
    },
  },
  loss: {
    usage: '<guest> <percent>',
    options: { '--network <network>': 'affect only this network' },
    description: 'drop a percentage of the packets between a guest and the others, e.g. `loss molly 30%`',
    expectedEffect:
      'corosync retransmits messages (see `corosync-cmapctl -m stats`); ' +
      'if packet loss is heavy, the cluster fences the guest',
    requires: 'nftables on the host',
    needsPorts: true,
    randomArgs: ['40%'],
    buildCommands(request) {
      const percent = parseFaultArgument(request.args[1], /^\d\d?%?$/, 'a percentage such as 30%').replace('%', '');
      return addDroppedPacketsCheck(
        request,
        getTargetGuest(request),
        buildGuestPacketDropCommands(request, `numgen random mod 100 < ${percent}`),
      );
    },
  },
  delay: {
    usage: '<guest> <time>',
    options: { '--jitter <time>': 'random variation in the delay' },
    description: "delay a guest's outgoing packets, e.g. `delay molly 200ms`",
    expectedEffect:
      '`ping` times increase; if the delay approaches the corosync token timeout, the cluster fences the guest',
    requires: 'the sch_netem kernel module in the guest (or on the host, for containers)',
    randomArgs: ['500ms'],
    buildCommands(request) {
      const { args, options } = request;
      const times = [args[1], options.jitter ?? '0ms'].map((time) =>
        parseFaultArgument(time, /^\d+m?s$/, 'a duration such as 200ms'),
      );
      return buildGuestFaultCommands(
        request,
        qdiscScript('replace', `netem delay ${times.join(' ')}`),
        qdiscScript('del'),
      );
    },
  },
  bandwidth: {
    usage: '<guest> <rate>',
    options: { '--network <network>': 'affect only this network' },
    description:
      'limit the bandwidth between a guest and its peers by dropping excess packets, e.g. `bandwidth molly 500kbit`',
    expectedEffect: 'transfers between guests slow down',
    requires: 'nftables on the host',
    needsPorts: true,
    buildCommands(request) {
      const rate = parseFaultArgument(request.args[1], /^\d+[km]bit$/, 'a rate such as 500kbit or 10mbit');
      // 1 kbit is 125 bytes.
      const bytes = Number.parseInt(rate, 10) * (rate.endsWith('kbit') ? 125 : 125_000);
      return buildGuestPacketDropCommands(request, `limit rate over ${bytes} bytes/second`);
    },
  },
} satisfies Readonly<Record<string, Fault>>;
