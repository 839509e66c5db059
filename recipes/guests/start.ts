import { type Guest, type Lab, libvirtUri } from '../../src/config/lab.ts';
import { filterLabToNodes } from '../../src/config/nodes.ts';
import { isClusterManaged } from '../../src/drivers/manual-cluster.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import type { CommandChange } from '../../src/model/change.ts';
import { UnmanagedObjectError } from '../../src/model/errors.ts';
import type { HostReaders, Step, Task } from '../../src/model/step.ts';
import { canGainQuorum, isClusterConfigured } from './cluster-configured.ts';
import { advise, labCommand, verbatim } from '../../src/model/hint.ts';

/** Returns a predicate that matches the step that boots this guest. */
export const isBootStepFor = (guest: Guest) => (step: Step) => 'provides' in step && step.provides === guest.name;

/**
 * Boots a guest and waits for it to respond.
 * @param start - the command that starts the guest if it is stopped
 * @param present - all the guests booted by this run
 */
export function ensureGuestBooted(lab: Lab, guest: Guest, start: CommandChange, present = lab.guests): Task {
  const { hypervisor, system } = getDrivers(lab);
  const boot = withSavedMemoryGuard(lab, guest, hypervisor.boot(lab, guest, system, start));
  return present.length === lab.guests.length ? withExcludeGuestHint(lab, guest, boot) : boot;
}

/**
 * Wraps a boot task so that it refuses to resume a cluster node from saved memory. The node has been fenced in the
 * meantime and would come back with stale locks, which has been seen to hang its GFS2 mount.
 */
function withSavedMemoryGuard(lab: Lab, guest: Guest, boot: Task): Task {
  const { hypervisor } = getDrivers(lab);
  if (!guest.cluster || !isClusterManaged(lab)) return boot;
  return {
    ...boot,
    async plan(readers) {
      if ((await hypervisor.readState(readers.host, guest)) !== 'saved') return boot.plan(readers);
      throw new UnmanagedObjectError(
        `${guest.name} has a saved memory image; if resumed, it would rejoin the cluster with stale state`,
        advise(
          'to discard the saved state and cold-boot the guest, run: ',
          verbatim(`virsh -c ${libvirtUri} start --force-boot ${guest.name}`),
        ),
      );
    },
  };
}

/** Wraps a boot task so that its failure hint also suggests `lab up --without`, if that would work. */
function withExcludeGuestHint(lab: Lab, { name }: Guest, boot: Task): Task {
  const { waitPolicy } = boot;
  const others = filterLabToNodes(lab).guests.filter((other) => other.name !== name);
  // `--without` requires at least one other node, and a stack that can start with a node missing.
  if (waitPolicy?.hint === undefined || others.length === 0 || lab.cluster.stack !== 'pacemaker') return boot;
  const workaround = advise(
    `to start the cluster without ${name} for now, run: `,
    labCommand('up', '--without', name),
    ` (this powers off ${name} and overrides corosync's wait_for_all)`,
  );
  const findWorkaround = async (readers: HostReaders) => {
    const isConfigured = await isClusterConfigured(readers, lab, filterLabToNodes(lab).guests);
    return isConfigured && (await canGainQuorum(readers, lab, others)) ? workaround : undefined;
  };
  return { ...boot, waitPolicy: { ...waitPolicy, findWorkaround } };
}
