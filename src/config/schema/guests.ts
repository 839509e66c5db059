import * as z from 'zod';
import { guestDiskSchema } from './disks.ts';
import { guestImageSchema } from './image.ts';
import { setupSchema } from './setup.ts';
import { namedEntriesSchema, booleanSchema, strictMappingSchema, sectionSchema } from './shapes.ts';
import * as values from './values.ts';

/** The size of the largest lab that has ever been run (docs/reference/scale.md). */
export const MAX_GUESTS = 32;

/** Returns node1, node2, node3 for `guests: 3`. Names are not zero-padded, so they stay stable as a lab grows. */
export const generateGuestNames = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, n) => `node${n + 1}`);

const guestSchema = sectionSchema({
  memory: values.memorySizeSchema
    .prefault('512M')
    .describe('The amount of memory to allocate to the guest. Must be at least `128M`.'),
  vcpus: values.vcpusSchema.default(1).describe('The number of virtual CPUs.'),
  address: values.ipv4AddressSchema
    .optional()
    .describe(
      'The guest’s IP address. Defaults to the next free address in the subnet that is not a virtual IP in ' +
        '`cluster.resources`. In the default subnet, guest ' +
        'addresses start at `192.168.77.11`.',
    ),
  uuid: values.uuidSchema
    .optional()
    .describe(
      'The UUID that identifies the guest to the hypervisor. By default, it is derived from the lab name and ' +
        'the guest name.',
    ),
  nodeId: values.nodeIdSchema
    .optional()
    .describe('The guest’s node ID in the cluster. Defaults to the lowest unused ID.'),
  cluster: booleanSchema
    .default(true)
    .describe(
      'Whether the guest joins the cluster. Set to `false` for a guest that acts as a client or as a quorum ' +
        'device server.',
    ),
  disk: strictMappingSchema({ device: values.blockDeviceSchema.describe('The path to the block device on the host.') })
    .optional()
    .describe('A block device on the host to use as the guest’s root disk, such as `{device: /dev/vg0/molly}`.'),
  disks: namedEntriesSchema(
    values.diskOrNetworkNameSchema,
    z.union(
      [values.diskSizeSchema.transform((size): z.output<typeof guestDiskSchema> => ({ size })), guestDiskSchema],
      {
        error: 'a size such as 2G, or a mapping with the key "size" or "device"',
      },
    ),
    'a mapping of disks, such as {data: 2G} or {data: {device: /dev/vg0/molly}}',
  )
    .default({})
    .describe('Additional disks to attach to this guest only, such as `{data: 2G}`. They are left unformatted.'),
  host: z
    .string()
    .optional()
    .describe(
      'In a multi-host lab, the name of the host to create the guest on. By default, guests are spread evenly ' +
        'across the hosts.',
    ),
  setup: setupSchema.prefault({}).describe('Additional provisioning that applies to this guest only.'),
  image: guestImageSchema
    .optional()
    .describe('Overrides the base image for this guest, for example `{install: {debian: trixie}}`.'),
});

const GUESTS_EXPECTED =
  `1 to ${MAX_GUESTS} guests, given as a count, a list of names such as [molly, rei], ` +
  'or a mapping such as {molly: {memory: 1G}, rei: {}}';

const guestNamesSchema = z
  .array(values.guestNameSchema)
  .min(1, { error: GUESTS_EXPECTED })
  .max(MAX_GUESTS, { error: GUESTS_EXPECTED })
  .superRefine((names, context) => {
    for (const [n, name] of names.entries())
      if (names.indexOf(name) < n)
        context.addIssue({
          code: 'custom',
          path: [n],
          message: `guest "${name}" is listed more than once`,
          params: { verbatim: true },
        });
  })
  .meta({ uniqueItems: true });

const createDefaultGuests = (names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, guestSchema.parse({})]));

/** Accepts a count, a list of names or a mapping, and normalises each to a mapping. */
export const guestsSchema = z.union(
  [
    z
      .int({ error: GUESTS_EXPECTED })
      .min(1)
      .max(MAX_GUESTS)
      .transform((count) => createDefaultGuests(generateGuestNames(count))),
    guestNamesSchema.transform(createDefaultGuests),
    namedEntriesSchema(values.guestNameSchema, guestSchema, GUESTS_EXPECTED, { min: 1, max: MAX_GUESTS }),
  ],
  { error: GUESTS_EXPECTED },
);
