import type { HostName, HostReader } from '../../model/host.ts';
import { getHostAddressOrDefault, getPrimaryGuest, type Lab, type LabOnHost } from '../../config/lab.ts';
import { decodeText } from '../../model/change.ts';
import { toInlineScript } from '../../model/sh.ts';
import { readOrThrow } from '../../util/run-or-throw.ts';
import probeFirewallScript from './probe-firewall.pl';
import {
  readFromAllGuests,
  brokenResult,
  type Problem,
  type Fix,
  okResultIfAllResponded,
  joinNames,
  type DoctorCheck,
  createDoctorCheck,
} from './check.ts';

/**
 * Detects a firewall that isolates the guests from each other. Docker sets the host's FORWARD policy to DROP. With
 * br_netfilter, which Docker and Kubernetes load, this also affects traffic between ports on the same bridge.
 */
export async function diagnoseGuestIsolation(host: HostReader, bridge: string): Promise<Problem | undefined> {
  const [bridgeFilter, { stdout: rules }] = await Promise.all([
    host.readFile('/proc/sys/net/bridge/bridge-nf-call-iptables'),
    host.read(['iptables-save']),
  ]);
  const accept = `-i ${bridge} -o ${bridge} -j ACCEPT`;
  if (decodeText(bridgeFilter) !== '1\n' || !/^:FORWARD DROP/m.test(rules) || rules.includes(accept)) return undefined;
  const message = `the firewall on ${host.name} drops traffic between guests on ${bridge}: the FORWARD policy is DROP`;
  const fix = {
    message: 'allow traffic between the guests',
    command: `iptables -I FORWARD ${accept}`,
    where: host.name,
  };
  return { name: 'guests-isolated', message, fix };
}

/**
 * What happened on the host to a request that the fence daemon did not log.
 * - `waits`: it is queued, but the daemon has not read it.
 * - `firewall`: the host's firewall may have dropped it.
 * - `lost`: there is no trace of it.
 */
export type FenceRequestFate = 'waits' | 'firewall' | 'lost';

/**
 * Matches lines that cannot explain a lost request: rules whose counters are 0, and policies for forwarded packets.
 * libvirt adds such rules for each network.
 */
const irrelevantRulePattern = /^\[0:0\]|packets 0 |hook forward|^:FORWARD/;

/** Inspects the host's sockets and firewall counters to find out what happened to a fence request. */
export async function traceFenceRequestOnHost(host: HostReader, { fencing: { port } }: Lab): Promise<FenceRequestFate> {
  const [sockets, ...rules] = await Promise.all([
    // On RHEL 5, -l would omit UDP sockets.
    host.read(['ss', '-aun']),
    host.read(['nft', 'list', 'ruleset']),
    host.read(['iptables-save', '-c']),
  ]);
  // The second column (Recv-Q) counts the bytes that the daemon has not read.
  if (new RegExp(`^UNCONN +[1-9].*?:${port} `, 'm').test(sockets.stdout)) return 'waits';
  const lines = rules.flatMap(({ stdout }) => stdout.split('\n'));
  return lines.some((line) => /\b(drop|reject)\b/i.test(line) && !irrelevantRulePattern.test(line))
    ? 'firewall'
    : 'lost';
}

/**
 * Suggests a rule that accepts a packet. `--fix` never changes a firewall, because its rules may be intentional.
 * @param packet - the chain and the iptables(8) options that match the packet
 */
const allowTrafficFix = (where: HostName, packet: string): Fix => ({
  message: 'to allow the traffic, add this rule (or its firewalld, ufw or nft equivalent)',
  command: `iptables -I ${packet} -j ACCEPT`,
  where,
});

export function hostFirewallCause({ host, fencing: { port }, network: { bridge, subnet } }: LabOnHost): Problem {
  // If the host's address is on a NIC attached to the bridge, packets arrive through that NIC.
  const source = host.addressOnBridge ? `-i ${bridge}` : `-s ${subnet}`;
  return {
    name: 'host-firewall',
    message: `the firewall on ${host.name} is blocking fence requests from the guests (UDP port ${port} on ${bridge})`,
    fix: allowTrafficFix(host.name, `INPUT ${source} -p udp --dport ${port}`),
  };
}

/**
 * Tests whether the host's firewall will drop fence requests, before any guest exists.
 * @returns `untested` if the probe cannot run, for example because the kernel has no network namespaces
 */
export async function probeHostFirewall(host: HostReader, lab: LabOnHost): Promise<'open' | 'blocked' | 'untested'> {
  const { network, fencing } = lab;
  const addresses = [
    `${getHostAddressOrDefault(lab)}/${network.prefix}`,
    getPrimaryGuest(lab).address,
    fencing.address,
  ];
  const probeArgv = [
    'perl',
    '-e',
    toInlineScript(probeFirewallScript),
    network.bridge,
    ...addresses,
    String(fencing.port),
  ];
  const { code } = await host.read(['unshare', '--net', ...probeArgv]);
  if (code === 0) return 'open';
  return code === 3 ? 'blocked' : 'untested';
}

export const guestInboundFirewallCause = ({ host, fencing: { port } }: LabOnHost, name: string): Problem => ({
  name: 'guest-firewall',
  message: `${name} is blocking the fence daemon's connection from ${host.name} (TCP port ${port})`,
  fix: allowTrafficFix(name, `INPUT -p tcp --dport ${port}`),
});

export const guestOutboundFirewallCause = ({ fencing: { port } }: Lab, name: string): Problem => ({
  name: 'guest-firewall-out',
  message: `${name} is blocking outgoing fence requests (UDP port ${port})`,
  fix: allowTrafficFix(name, `OUTPUT -p udp --dport ${port}`),
});

/** Reads the name and PID of the process listening on a guest's TCP port, if any. */
export async function readTcpListener(guest: HostReader, port: number) {
  // On RHEL 5, -l would omit the State column, and the PID has no `pid=`.
  const { stdout } = await readOrThrow(guest, ['ss', '-atnp']);
  const line = stdout.split('\n').find((text) => new RegExp(`^LISTEN\\s.*?[:\\]]${port}\\s`).test(text));
  const [, program, pid] = /users:\(\("([^"]+)",(?:pid=)?(\d+)/.exec(line ?? '') ?? [];
  return program === undefined ? undefined : { program, pid };
}

/** Checks that nothing else in a guest is using the port on which fence_xvm listens for the host's reply. */
export const fencePortFreeCheck = (lab: LabOnHost): DoctorCheck =>
  createDoctorCheck('guest ports', lab, async (readers) => {
    const { port } = lab.fencing;
    const { answers, silent } = await readFromAllGuests(lab, readers, (guest) => readTcpListener(guest, port));
    for (const { guest, answer } of answers) {
      const { program, pid } = answer ?? {};
      // fence_xvm itself may hold the port: the cluster runs it for a few seconds every minute.
      if (program === undefined || program === 'fence_xvm') continue;
      return brokenResult(
        `${guest.name}: TCP port ${port} is in use by ${program}`,
        fencePortInUseCause(lab, guest.name, program, pid),
      );
    }
    return okResultIfAllResponded(
      silent,
      `TCP port ${port} is free on ${joinNames(lab.guests)}`,
      'the fence daemon can connect back to fence_xvm',
    );
  });

export const fencePortInUseCause = (
  { host, fencing: { port } }: LabOnHost,
  guest: string,
  program?: string,
  pid?: string,
): Problem => ({
  name: 'guest-port-taken',
  message:
    `TCP port ${port} on ${guest} is in use by ${program ?? 'another program'}, ` +
    `so fence_xvm cannot receive the reply from ${host.name}`,
  fix: {
    message: 'stop that program (with Pacemaker, you can change fencing.port in lab.yaml instead)',
    command: pid === undefined ? `ss -ltnp` : `kill ${pid}`,
    where: guest,
  },
});
