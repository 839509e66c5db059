import type { Image } from '../../config/lab.ts';

/** The kernel and initrd of an image, and the copies on the host that the guests boot. */
export const bootFiles = ({ path }: Image) =>
  [
    ['/boot/vmlinux', `${path}.kernel`],
    ['/boot/initrd.img', `${path}.initrd`],
  ] as const;
