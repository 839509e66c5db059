import ipaddr from 'ipaddr.js';

/** An IPv4 subnet. Its addresses are numbers, so that lab can calculate with them. */
export interface Subnet {
  readonly network: number;
  readonly broadcast: number;
  readonly prefix: number;
}

/**
 * Addresses at which a cloud gives each of its machines the secrets of that machine.
 * In this order: nearly all clouds, Azure's agent, Alibaba, Oracle.
 * A sandbox blocks them, because its guests would get the secrets of its machine.
 * IPv6 addresses are not needed, because guests have no IPv6 outside of their bridge.
 */
export const metadataServers = ['169.254.0.0/16', '168.63.129.16', '100.100.100.200', '192.0.0.192'] as const;

/**
 * The private ranges (RFC 1918), and the range of carriers and of VPNs such as Tailscale (RFC 6598).
 * `metadataServers` has the link-local range.
 */
export const privateRanges = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'] as const;

/** Whether a text is an IPv4 address. Refuses leading zeros, because some programs read such numbers as octal. */
export function isAddress(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text) && ipaddr.IPv4.parse(text).toString() === text;
}

export function isMulticast(text: string): boolean {
  return isAddress(text) && ipaddr.IPv4.parse(text).range() === 'multicast';
}

/** Converts an address to a number: `192.168.77.1` → 3232255233. The address must be valid. */
export function toNumber(address: string): number {
  return ipaddr.IPv4.parse(address)
    .toByteArray()
    .reduce((number, byte) => number * 256 + byte, 0);
}

/** Converts a number to an address: 3232255233 → `192.168.77.1`. */
export function toAddress(number: number): string {
  return [24, 16, 8, 0].map((shift) => (number >>> shift) & 255).join('.');
}

/**
 * Reads ADDRESS/PREFIX. Returns undefined for a prefix below 8 or above 30, and for addresses that no network card can
 * have, such as loopback and multicast.
 */
export function parseSubnet(text: string): Subnet | undefined {
  const [address = '', digits = '', ...rest] = text.split('/');
  const prefix = Number(digits);
  if (!isAddress(address) || !/^\d{1,2}$/.test(digits) || rest.length > 0 || prefix < 8 || prefix > 30)
    return undefined;
  if (!['private', 'unicast', 'carrierGradeNat'].includes(ipaddr.IPv4.parse(address).range())) return undefined;
  const size = 2 ** (32 - prefix);
  const network = toNumber(address) - (toNumber(address) % size);
  return { network, broadcast: network + size - 1, prefix };
}

/** The subnet of a lab whose lab.yaml names none. */
export const usualSubnet = parseSubnet('192.168.77.0/24') as Subnet;

export function showSubnet({ network, prefix }: Subnet): string {
  return `${toAddress(network)}/${prefix}`;
}

/** Whether a text is the address of a host in a subnet. */
export function isIn({ network, broadcast }: Subnet, text: string): boolean {
  return isAddress(text) && toNumber(text) > network && toNumber(text) < broadcast;
}

export function overlap(one: Subnet, other: Subnet): boolean {
  return one.network <= other.broadcast && other.network <= one.broadcast;
}

/**
 * Free addresses for guests: from the eleventh of the subnet upwards, then the second to tenth.
 * Fewer than `count` if it is full.
 */
export function freeAddresses({ network, broadcast }: Subnet, taken: readonly string[], count: number): string[] {
  const [free, used]: [string[], Set<string>] = [[], new Set(taken)];
  for (const [from, to] of [
    [network + 11, broadcast],
    [network + 2, Math.min(network + 11, broadcast)],
  ] as const)
    for (let number = from; number < to && free.length < count; number++)
      if (!used.has(toAddress(number))) free.push(toAddress(number));
  return free;
}
