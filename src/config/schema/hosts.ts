import * as z from 'zod';
import { byName, mapping } from './shapes.ts';
import * as is from './values.ts';

const fenceAgent = z
  .object({ agent: is.fenceAgent.describe('Its name, such as fence_ipmilan.') }, { error: 'agent' })
  .catchall(z.union([z.string(), z.number(), z.boolean()], { error: 'a text, a number, true or false' }))
  .superRefine((options, context) => {
    for (const key of Object.keys(options).filter((key) => /passw(or)?d$/.test(key)))
      context.addIssue({
        code: 'custom',
        path: [key],
        message: `${key}_script, because lab.yaml is not secret`,
        params: { found: 'a password', hint: 'the script on the hosts prints the password' },
      });
  });

const usersHost = z
  .union(
    [
      is.usersHost,
      mapping({
        at: is.usersHost.describe('The address of the host.'),
        fence: fenceAgent.optional().describe('What cuts the power of the host: a fence agent, and its options.'),
      }),
    ],
    {
      error: 'an address such as qemu+ssh://root@ayanami/system, or a mapping with at and fence',
    },
  )
  .transform((written) => (typeof written === 'string' ? { at: written } : written));

/** The keys of lab.yaml that say where the guests run. */
export const keysOfHosts = {
  host: is.where.optional().describe(`The host: ${is.HOST_EXPECTED}.`),
  hosts: byName(is.guestName, usersHost, 'your hosts, such as {ayanami: qemu+ssh://root@ayanami/system}', {
    least: 1,
  })
    .optional()
    .describe(
      'Your own hosts, instead of `host`: {ayanami: qemu:///system, ' +
        'rei: {at: qemu+ssh://root@rei/system, fence: {agent: fence_ipmilan, ip: 10.0.0.2}}}.',
    ),
  directory: is.path
    .optional()
    .describe('Where a sandbox and its images are, on the server or on this machine. Default: in your home directory.'),
  hostCluster: z
    .enum(['none', 'pacemaker'])
    .default('none')
    .describe('pacemaker: several hosts are a cluster too. It starts the guests of a lost host on another host.'),
};
