/**
 * In milliseconds. corosync adds this to the token for each node after the second (corosync.conf(5),
 * token_coefficient). corosync's default of 650 is too short for emulated guests that share two cores. Containers need
 * less (LabHost.perFurtherNode).
 */
export const perFurtherNode = 2500;

/**
 * The token timeout of a cluster with this many nodes, in milliseconds.
 * A node that sends no message for longer counts as dead.
 */
export const realToken = (token: number, nodes: number, perNode = perFurtherNode): number =>
  token + perNode * Math.max(0, nodes - 2);

/** The token timeout of the cluster of the guests, in milliseconds. */
export const tokenOf = (lab: {
  readonly cluster: { readonly token: number; readonly perFurtherNode?: number };
  readonly guests: readonly { readonly cluster: boolean }[];
}): number => {
  const nodes = lab.guests.filter(({ cluster }) => cluster);
  return realToken(lab.cluster.token, nodes.length, lab.cluster.perFurtherNode);
};
