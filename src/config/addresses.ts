import ipaddr from 'ipaddr.js';

/** An IPv4 subnet. Addresses are stored as numbers to allow arithmetic. */
export interface Subnet {
  readonly network: number;
  readonly broadcast: number;
  readonly prefix: number;
}

/**
 * Cloud metadata endpoints, which serve an instance's credentials: most clouds, the Azure agent, Alibaba and
 * Oracle, in that order. A sandbox blocks them so that guests cannot obtain the machine's credentials. No IPv6
 * entries are needed, because guests have no IPv6 connectivity beyond their bridge.
 */
export const cloudMetadataAddresses = ['169.254.0.0/16', '168.63.129.16', '100.100.100.200', '192.0.0.192'] as const;

/**
 * The private ranges (RFC 1918) and the shared range used by carriers and VPNs such as Tailscale (RFC 6598). The
 * link-local range is covered by `cloudMetadataAddresses`.
 */
export const privateIpRanges = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'] as const;

/** Checks for a dotted-decimal IPv4 address. Rejects leading zeros, which some programs interpret as octal. */
export function isIpv4Address(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text) && ipaddr.IPv4.parse(text).toString() === text;
}

export function isMulticastAddress(text: string): boolean {
  return isIpv4Address(text) && ipaddr.IPv4.parse(text).range() === 'multicast';
}

/** Converts an address to a number: `192.168.77.1` → 3232255233. The address must be valid. */
export function ipv4ToNumber(address: string): number {
  return ipaddr.IPv4.parse(address)
    .toByteArray()
    .reduce((number, byte) => number * 256 + byte, 0);
}

/** Converts a number to an address: 3232255233 → `192.168.77.1`. */
export function numberToIpv4(number: number): string {
  return [24, 16, 8, 0].map((shift) => (number >>> shift) & 255).join('.');
}

/** The purpose of ipaddr.js's special ranges (RFC 6890). */
const rangePurposes: Readonly<Record<string, string>> = {
  loopback: 'loopback addresses',
  linkLocal: 'link-local addresses',
  multicast: 'multicast',
};

/** Says what an address's range is reserved for. Undefined if guests can use it, or if it is not an address. */
export function describeReservedRange(address: string): string | undefined {
  if (!isIpv4Address(address)) return undefined;
  const range = ipaddr.IPv4.parse(address).range();
  if (['private', 'unicast', 'carrierGradeNat'].includes(range)) return undefined;
  return rangePurposes[range] ?? 'documentation, benchmarks or another special purpose (RFC 6890)';
}

/**
 * Parses CIDR notation. Returns undefined if the prefix length is outside 8 to 30, or if the address cannot be
 * assigned to a NIC (loopback or multicast, for example).
 */
export function parseSubnet(text: string): Subnet | undefined {
  const [address = '', digits = '', ...rest] = text.split('/');
  const prefix = Number(digits);
  if (!isIpv4Address(address) || !/^\d{1,2}$/.test(digits) || rest.length > 0 || prefix < 8 || prefix > 30)
    return undefined;
  if (describeReservedRange(address) !== undefined) return undefined;
  const size = 2 ** (32 - prefix);
  const network = ipv4ToNumber(address) - (ipv4ToNumber(address) % size);
  return { network, broadcast: network + size - 1, prefix };
}

/** The subnet used when lab.yaml does not specify one. */
export const defaultSubnet = parseSubnet('192.168.77.0/24') as Subnet;

export function formatSubnet({ network, prefix }: Subnet): string {
  return `${numberToIpv4(network)}/${prefix}`;
}

/** Checks whether `text` is a usable address in the subnet, which excludes the network and broadcast addresses. */
export function isInSubnet({ network, broadcast }: Subnet, text: string): boolean {
  return isIpv4Address(text) && ipv4ToNumber(text) > network && ipv4ToNumber(text) < broadcast;
}

export function hasSubnetOverlap(first: Subnet, second: Subnet): boolean {
  return first.network <= second.broadcast && second.network <= first.broadcast;
}

/**
 * Picks free guest addresses, from the subnet's eleventh address upwards and then from the second to the tenth.
 * Returns fewer than `count` if the subnet is full.
 */
export function findFreeAddresses({ network, broadcast }: Subnet, taken: readonly string[], count: number): string[] {
  const free: string[] = [];
  const used = new Set(taken);
  const ranges = [
    { from: network + 11, to: broadcast },
    { from: network + 2, to: Math.min(network + 11, broadcast) },
  ];
  for (const { from, to } of ranges) {
    for (let number = from; number < to && free.length < count; number++) {
      const address = numberToIpv4(number);
      if (!used.has(address)) free.push(address);
    }
  }
  return free;
}
