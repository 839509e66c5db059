import * as z from 'zod';
import { namedEntriesSchema, strictMappingSchema } from './shapes.ts';
import * as values from './values.ts';

const userHostSchema = z
  .union(
    [
      values.hostUriSchema,
      strictMappingSchema({
        at: values.hostUriSchema.describe('The host’s connection URI. `NAME: URI` is shorthand for `NAME: {at: URI}`.'),
      }),
    ],
    {
      error: 'a URI such as qemu+ssh://root@ayanami/system, or {at: URI}',
    },
  )
  .transform((input) => (typeof input === 'string' ? { at: input } : input));

/** The lab.yaml keys that determine where guests run. */
export const hostFieldSchemas = {
  host: values.hostLocationSchema
    .optional()
    .describe(
      'The host that runs the guests. Set to `sandbox` for an isolated, rootless environment on this machine, ' +
        '`local` for this machine itself, or `ssh://[user@]host[:port]` for a remote sandbox or dom0. ' +
        'For an existing libvirt host, specify `qemu:///system` or `qemu+ssh://[user@]host[:port]/system`. ' +
        'A simulated host can be selected only on the command line, with `--host simulated:DIR`.',
    ),
  hosts: namedEntriesSchema(
    values.guestNameSchema,
    userHostSchema,
    'a mapping of names to URIs, such as {ayanami: qemu+ssh://root@ayanami/system}',
    {
      min: 1,
    },
  )
    .optional()
    .describe(
      'To spread the guests across several hosts, use `hosts` instead of `host`. It maps each host’s name to ' +
        'its connection URI, for example `{ayanami: qemu:///system, rei: qemu+ssh://root@rei/system}`.',
    ),
  directory: values.persistentPathSchema
    .optional()
    .describe(
      'The directory for the sandbox’s state and images, on the machine that runs the sandbox. By default, ' +
        'these files are stored under your home directory. The first use of a directory requires approval.',
    ),
};
