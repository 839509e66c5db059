import { fail, getopt, type ProgramHandler, succeed } from './call.ts';
import {
  corosyncConfPath,
  listCorosyncMembers,
  parseCorosyncConf,
  getCorosyncState,
  updateWaitForAll,
} from './corosync.ts';

/** corosync-cmapctl(8). With a PREFIX, prints the node list. With -s, cancels wait_for_all on all members. */
export const corosyncCmapctl: ProgramHandler = ({ world, machine, args }) => {
  const ring = getCorosyncState(machine);
  const options = getopt(args, ['-s']);
  const [prefix = ''] = options.operands;
  if (!ring) return fail(1, 'Failed to initialize the cmap API. Error CS_ERR_LIBRARY');
  if (options.has('-s')) {
    if (options.operands.join(' ') !== 'quorum.cancel_wait_for_all u8 1')
      return fail(1, 'corosync-cmapctl: only quorum.cancel_wait_for_all is simulated');
    for (const member of listCorosyncMembers(world, machine)) {
      const memberRing = getCorosyncState(member);
      if (memberRing) memberRing.seenAll = true;
    }
    return succeed();
  }
  const rows = ring.nodes.flatMap(({ id, name, address }, n) => [
    `nodelist.node.${n}.name (str) = ${name}`,
    `nodelist.node.${n}.nodeid (u32) = ${id}`,
    `nodelist.node.${n}.ring0_addr (str) = ${address}`,
  ]);
  const found = rows.filter((row) => row.startsWith(prefix));
  return found.length > 0 ? succeed(`${found.join('\n')}\n`) : { code: 1 };
};

/**
 * corosync-cfgtool(8) -R: all members reload corosync.conf. This updates the nodes and the quorum settings, but
 * not whether wait_for_all is satisfied (corosync pull requests 521 and 542). The reload is refused if it would
 * drop a running member or change its ID, since that would cut the member off.
 */
export const corosyncCfgtool: ProgramHandler = ({ world, machine, args, midway }) => {
  if (!getopt(args, ['-R']).has('-R')) return fail(1, 'corosync-cfgtool: only -R is simulated');
  if (!getCorosyncState(machine))
    return fail(1, 'Could not initialize corosync configuration API error CS_ERR_LIBRARY');
  const members = listCorosyncMembers(world, machine);
  const configs = members.map(({ tree }) => parseCorosyncConf(tree.readText(corosyncConfPath) ?? ''));
  const refused = configs.some(({ nodes, cluster }, n) =>
    members.some((member) => {
      const ring = getCorosyncState(member);
      return cluster !== getCorosyncState(members[n] ?? machine)?.cluster || !nodes.some(({ id }) => id === ring?.id);
    }),
  );
  if (refused)
    return fail(1, 'Could not reload configuration. Error CS_ERR_INVALID_PARAM', 'Reloading corosync.conf...\n');
  // Update one member at a time, so that killing the command leaves their configurations inconsistent.
  for (const [n, member] of members.entries()) {
    const service = member.state.services.corosync;
    const { nodes = [], twoNode = false, autoTieBreaker = false, waitForAll = false } = configs[n] ?? {};
    if (service?.ring) service.ring = { ...service.ring, nodes, twoNode, autoTieBreaker, waitForAll };
    if (n === 0 && members.length > 1) {
      world.save();
      midway();
    }
  }
  updateWaitForAll(world);
  return succeed('Reloading corosync.conf...\nDone\n');
};
