import * as z from 'zod';
import { flag, section } from './shapes.ts';
import * as is from './values.ts';

/** @param devices the names of the fence devices, each with a description. The first one is the default */
export function fencingSchema(devices: Readonly<Record<string, string>>) {
  const names = Object.keys(devices);
  const expected = `one of ${names.join(', ')}; or a list, such as [${names.slice(1, 3).join(', ')}]`;
  const fenceDevice = z.enum(names, { error: expected });
  const deviceList = z
    .array(fenceDevice, { error: expected })
    .min(1, { error: expected })
    .transform((all) => [...new Set(all)]);
  return section({
    device: z
      .union([fenceDevice.transform((one) => [one]), deviceList], { error: expected })
      .prefault(names[0] ?? '')
      .describe(
        `What powers a guest off. ${Object.entries(devices)
          .map((one) => one.join(': '))
          .join('. ')}. Of a list, the cluster uses the next one if the first fails.`,
      ),
    agent: is.usersAgent
      .optional()
      .describe('Your own fence agent, in place of the usual one: ./fence_mine. lab copies it into the guests.'),
    options: z
      .record(z.string(), z.union([z.string(), z.number(), z.literal(true)], { error: 'a text, a number or true' }), {
        error: 'options, such as {power_wait: 5}',
      })
      .default({})
      .describe('Further options of the agent: {power_wait: 5}.'),
    replace: flag
      .optional()
      .describe('true: lab’s own device replaces each fence device of cluster.resources that reaches outside the lab.'),
    key: is.path.default('/etc/cluster/fence_xvm.key').describe('Its path, on the host and in the guests.'),
    address: is.multicast.default('225.0.0.12').describe('The multicast address for the requests of the guests.'),
    port: is.port.default(1229).describe('UDP from the guest to the host, TCP back to the guest.'),
  });
}
