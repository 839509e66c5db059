import { byName, noneOr, section } from './shapes.ts';
import * as is from './values.ts';

const deviceDescription =
  'A block device of the host, instead of a file. lab writes to it only if it is empty, or if lab filled it.';
const device = is.device.optional().describe(deviceDescription);

const sharedDisk = section({
  size: is.diskSize.optional().describe('The size of the file. Default: 10M for quorum, 10G for shared.'),
  device,
  target: is.target
    .optional()
    .describe(
      'Its name in the guests. Default: the next free one from vdb up (Xen: xvdb). ' +
        'KVM guests name their disks without gaps, in this order.',
    ),
});

const DISKS_EXPECTED = 'up to 25 disks, such as {shared: {size: 10G}}, or {} for none';

// At most 25, because their devices are vdb to vdz.
export const sharedDisksSchema = byName(is.fileName, sharedDisk, DISKS_EXPECTED, { most: 25 });

export const ownDiskSchema = section({
  size: is.diskSize.optional().describe('The size of the file that lab makes.'),
  device,
});

export const storageSchema = noneOr({
  disk: is.fileName.default('shared').describe('The shared disk that holds it.'),
  directory: is.path.default('/shared').describe('Where the guests mount it.'),
}).describe(
  'The GFS2 file system that all guests mount. Default: on the disk shared, if there is one. ' +
    'Containers share a directory.',
);
