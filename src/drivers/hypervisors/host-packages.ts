import { imagesOf, type Lab } from '../../config/lab.ts';
import type { Install } from '../../config/schema/image.ts';

/** The packages that the host needs for each value of `install` in lab.yaml. */
const installPackages: Readonly<Partial<Record<Install['by'], readonly string[]>>> = {
  debian: ['mmdebstrap'],
  // The same, so that all labs of containers share one system for their box.
  oci: ['mmdebstrap'],
  copy: ['curl'],
};

/** What every host of today needs besides the hypervisor, by the names of Debian's packages. */
export const hostPackages = (lab: Lab): readonly string[] => [
  'attr',
  'e2fsprogs',
  'iproute2',
  'iputils-ping',
  'openssh-client',
  ...new Set(imagesOf(lab).flatMap(({ install }) => installPackages[install.by] ?? [])),
];
