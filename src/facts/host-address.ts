import { isIn, parseSubnet } from '../config/addresses.ts';
import type { LabOnHost, Network } from '../config/lab.ts';
import type { Reader } from '../model/host.ts';

/** The IPv4 addresses of a machine with their prefix lengths, such as 192.168.1.37/24, and the network card of each. */
export async function cardsWithAddress(host: Reader) {
  const { stdout } = await host.read(['ip', '-o', '-4', 'address', 'show']);
  return [...stdout.matchAll(/^\d+: (\S+) +inet (\S+)/gm)].map(([, card = '', address = '']) => ({ card, address }));
}

/** Whether a machine has this IPv4 address. */
export const hasAddress = async (host: Reader, address: string): Promise<boolean> =>
  (await cardsWithAddress(host)).some((own) => own.address.startsWith(`${address}/`));

/**
 * The addresses of the host in the subnet of a network, without prefix lengths.
 * With `addressOnBridge`, only the addresses of the network's bridge count.
 */
export async function addressesIn(host: Reader, { host: { addressOnBridge } }: LabOnHost, { bridge, subnet }: Network) {
  const wantedSubnet = parseSubnet(subnet);
  const cards = (await cardsWithAddress(host)).filter(({ card }) => !addressOnBridge || card === bridge);
  return cards
    .map(({ address }) => address.split('/')[0] ?? '')
    .filter((address) => wantedSubnet && isIn(wantedSubnet, address));
}
