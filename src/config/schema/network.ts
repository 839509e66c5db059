import * as z from 'zod';
import { byName, flag, section } from './shapes.ts';
import * as is from './values.ts';

export const networkSchema = section({
  bridge: is.bridge.optional().describe('A bridge of the host. Default: lab makes one; with xm, xenbr0.'),
  internet: flag
    .optional()
    .describe('Whether guests reach other networks (NAT). Default: true for the first network; false with Xen.'),
  lan: flag
    .optional()
    .describe('Whether guests of a sandbox reach private addresses, such as your LAN. Default: false.'),
  subnet: is.subnet.optional().describe('Default: 192.168.77.0/24.'),
  address: is.address.optional().describe('The host’s own address. Default: the one it has; in a sandbox the first.'),
  gateway: is.address.optional().describe('The default gateway of the guests. Default: the host, if it does NAT.'),
  dns: z
    .array(is.address, { error: 'a list of addresses' })
    .optional()
    .describe('The DNS servers of the guests. Default: the host, if it is the gateway.'),
  mac: is.mac.optional().describe('The MAC of the default image. The guests get the next ones. First network only.'),
  cluster: flag.optional().describe('Whether it is a link of corosync. Default: the first network, if no other is.'),
});

const NETWORKS_EXPECTED = '1 to 8 networks, such as {lan: {cluster: true}, ring: {cluster: true}}';

export const networksSchema = byName(is.fileName, networkSchema, NETWORKS_EXPECTED, { least: 1, most: 8 });
