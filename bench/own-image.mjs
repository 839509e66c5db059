import { join } from 'node:path';
import { $ } from 'zx';
import { inBox } from './box.mjs';
import { inTurn, row } from './measure.mjs';

/** In seconds, on two quiet cores. */
const goal = 10;

/** Two containers from an OCI image in the cache, against two from lab's own image. `image` is its name. */
export async function ownImage({ directory, runs, image }) {
  const cache = join(directory, 'cache');
  const oci = image ?? (await debian14(directory));
  const timed = (more) => () =>
    inBox(directory, cache, async (up) => (await up()).seconds, { hypervisor: 'container', more });
  const [own, usual] = ['from an OCI image to a cluster', 'from lab’s own image to a cluster'];
  // The first turn fills the cache, and does not count.
  const results = await inTurn({ [own]: timed(`image: { oci: "${oci}" }`), [usual]: timed('') }, runs);
  const measured = row('own-image', own, results, { against: usual });
  return [{ ...measured, goal, met: measured.seconds <= goal }, row('own-image', usual, results)];
}

/** Builds an image of Debian 14 with the cluster's packages. @returns its name */
async function debian14(directory) {
  const [layer, name] = [join(directory, 'layer.tar'), `docker-archive:${join(directory, 'node.tar')}`];
  const packages = 'systemd,openssh-server,iproute2,corosync,pacemaker,pacemaker-cli-utils,fence-virt';
  const anyAge = 'Acquire::Check-Valid-Until "false"';
  await $({ quiet: true })`mmdebstrap --variant=minbase --aptopt=${anyAge} --include=${packages} forky ${layer}`;
  await $({ quiet: true })`skopeo copy tarball:${layer} ${name}`;
  return name;
}
