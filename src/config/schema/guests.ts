import * as z from 'zod';
import { ownDiskSchema } from './disks.ts';
import { guestImageSchema } from './image.ts';
import { setupSchema } from './setup.ts';
import { byName, flag, mapping, section } from './shapes.ts';
import * as is from './values.ts';

/** The most guests of a lab. No larger one has ever run (docs/reference/scale.md). */
export const MOST_GUESTS = 32;

/** The names for `guests: 3`: node1, node2 and node3. They have no leading zeros, so that a larger count keeps them. */
export const numberedGuests = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, n) => `node${n + 1}`);

const guest = section({
  memory: is.memorySize.prefault('512M').describe('Memory of the guest, at least 128M.'),
  vcpus: is.vcpus.default(1).describe('Virtual processors.'),
  address: is.address.optional().describe('Its address in the subnet. Default: the next free one, from .11 up.'),
  uuid: is.uuid.optional().describe('The uuid of its domain. Default: calculated from the names of lab and guest.'),
  nodeId: is.nodeId.optional().describe('The node id in the cluster. Default: the lowest free one.'),
  cluster: flag
    .default(true)
    .describe('Whether it is a node of the cluster. false: a client, or a server for a quorum device.'),
  disk: mapping({ device: is.device.describe('Its path: /dev/vg0/molly.') })
    .optional()
    .describe('A block device of the host for the system of the guest: {device: /dev/vg0/molly}.'),
  disks: byName(
    is.fileName,
    z.union([is.diskSize.transform((size): z.output<typeof ownDiskSchema> => ({ size })), ownDiskSchema], {
      error: 'a size such as 2G, or a mapping',
    }),
    'disks, such as {data: 2G} or {data: {device: /dev/vg0/molly}}',
  )
    .default({})
    .describe('Disks that only this guest has: {data: 2G}. lab leaves them empty.'),
  host: z.string().optional().describe('The host of a new guest, if the lab has several. Default: spread evenly.'),
  setup: setupSchema.prefault({}).describe('Packages, files and commands for this guest only.'),
  image: guestImageSchema
    .optional()
    .describe('Its image, if that is not the default image: {install: {debian: trixie}}, or {oci: NAME}.'),
});

const GUESTS_EXPECTED = `1 to ${MOST_GUESTS} guests, such as 3, [molly, rei] or {molly: {memory: 1G}, rei: {}}`;

const guestNames = z
  .array(is.guestName)
  .min(1, { error: GUESTS_EXPECTED })
  .max(MOST_GUESTS, { error: GUESTS_EXPECTED })
  .superRefine((names, context) => {
    for (const [n, name] of names.entries())
      if (names.indexOf(name) < n)
        context.addIssue({
          code: 'custom',
          path: [n],
          message: 'it once',
          params: { found: `"${name}" a second time` },
        });
  })
  .meta({ uniqueItems: true });

const withDefaults = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, guest.parse({})]));

/** A count, a list of names, or a mapping. All three give a mapping. */
export const guestsSchema = z.union(
  [
    z
      .int({ error: GUESTS_EXPECTED })
      .min(1)
      .max(MOST_GUESTS)
      .transform((count) => withDefaults(numberedGuests(count))),
    guestNames.transform(withDefaults),
    byName(is.guestName, guest, GUESTS_EXPECTED, { least: 1, most: MOST_GUESTS }),
  ],
  { error: GUESTS_EXPECTED },
);
