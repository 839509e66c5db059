import type { Disk, Guest, Image, Lab } from '../config/lab.ts';
import { usualSystemBytes } from './debian-image.ts';
import { isHandedOver } from './installed-image.ts';
import type { WantedFile } from './made-file.ts';

/** A sparse file without data, which all guests of the lab may use. */
export const emptyDisk = (lab: Lab, { path, bytes }: Pick<Disk, 'path' | 'bytes'>): WantedFile => ({
  path,
  bytes,
  owner: lab,
  users: lab.guests,
  // Containers never write to their disks.
  room: async () => (lab.firstHost.sharesKernel ? undefined : { atFirst: 0, later: bytes }),
});

/** The file of an image, before a system is installed in it. A sandbox may have brought the finished image. */
export const emptyImage = (lab: Lab, image: Image): WantedFile => ({
  ...emptyDisk(lab, image),
  isUsable: (readers) => isHandedOver(readers, image),
});

/** The disk with the system of a guest: a copy of its image. */
export const systemDisk = (lab: Lab, guest: Guest): WantedFile => ({
  path: guest.disk,
  owner: lab,
  users: [guest],
  async room({ host }) {
    if (lab.firstHost.sharesKernel) return undefined;
    const atFirst = (await host.stat(guest.image.path))?.allocated || usualSystemBytes;
    return { atFirst, later: guest.image.bytes - atFirst };
  },
});
