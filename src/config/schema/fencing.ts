import * as z from 'zod';
import { booleanSchema, sectionSchema } from './shapes.ts';
import * as values from './values.ts';

/**
 * Builds the schema for the `fencing` section.
 * @param devices - fence device descriptions, keyed by name; the first device is the default
 */
export function buildFencingSchema(devices: Readonly<Record<string, string>>) {
  const names = Object.keys(devices);
  const expected = `one of ${names.join(', ')}; or a list, such as [${names.slice(1, 3).join(', ')}]`;
  const fenceDevice = z.enum(names, { error: expected });
  const deviceList = z
    .array(fenceDevice, { error: expected })
    .min(1, { error: expected })
    .transform((all) => [...new Set(all)]);
  return sectionSchema({
    device: z
      .union([fenceDevice.transform((device) => [device]), deviceList], { error: expected })
      .prefault(names[0] ?? '')
      .describe(
        `The type of fence device. ${Object.entries(devices)
          .map(([name, description]) => `\`${name}\` uses ${description}`)
          .join('. ')}. If you list several devices, the cluster tries them in order.`,
      ),
    agent: values.fenceAgentPathSchema
      .optional()
      .describe(
        'The path to a custom fence agent, such as `./fence_mine`. ' +
          'It is copied to the guests and used instead of the default agent.',
      ),
    options: z
      .record(
        z.string(),
        z.union([z.string(), z.number(), z.literal(true), z.literal(false).transform(String)], {
          error: 'a string, a number, true or false',
        }),
        {
          error: 'a mapping of options, such as {power_wait: 5}',
        },
      )
      .default({})
      .describe(
        'Additional options to pass to the fence agent, such as `{power_wait: 5}`. Values are passed as typed.',
      ),
    replace: booleanSchema
      .optional()
      .describe(
        'By default, `lab` rejects any fence device in `cluster.resources` that could fence machines outside the ' +
          'lab. Set to `true` to replace such devices with the lab’s own fence device instead.',
      ),
    key: values.persistentPathSchema
      .default('/etc/cluster/fence_xvm.key')
      .describe(
        'The path to the shared key that authenticates fencing requests. The same path is used on the host and in ' +
          'the guests.',
      ),
    address: values.multicastAddressSchema
      .default('225.0.0.12')
      .describe('The multicast address for fencing requests.'),
    port: values.portSchema
      .default(1229)
      .describe(
        'The port number for fencing traffic. A guest sends its request to this UDP port, and the host connects ' +
          'back to the guest on the TCP port with the same number.',
      ),
  });
}
