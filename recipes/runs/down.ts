import type { Guest, Lab, RemovedGuest } from '../../src/config/lab.ts';
import { ensureOffNodesConfirmed } from '../../src/drivers/clusters/pacemaker/cluster/stop.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { filterAsync } from '../../src/util/async-arrays.ts';
import { command } from '../../src/model/change.ts';
import { readIfReachable } from '../../src/model/errors.ts';
import type { Chapter, HostReaders, Task } from '../../src/model/step.ts';
import { ensureFaultsCleared } from '../../src/steps/active-faults.ts';
import { chapter, singleStepChapter } from '../../src/steps/chapter.ts';
import { task } from '../../src/steps/task.ts';
import { createNodeStepAdder } from '../guests/node-steps.ts';
import { addReplicaStopSteps } from '../pacemaker/stop-cluster.ts';
import { getStackRecipes } from '../stack.ts';
import type { HostName } from '../../src/model/host.ts';

/**
 * Implements `lab down`. The cluster software is stopped on all guests before they shut down, so that none is
 * fenced for leaving.
 * @param unreachableNames - running guests that do not accept SSH logins
 * @param hasFaults - whether `lab fault` has injected any faults that are still active
 */
export const stopGuestsChapter = (lab: Lab, unreachableNames: readonly string[] = [], hasFaults = false): Chapter =>
  chapter('down', 'Stop the guests', (lines) => {
    const { on, forEach, inParallel } = lines;
    const { hypervisor } = getDrivers(lab);
    const all = [...lab.guests, ...lab.leaving];
    const unreachable = all.filter(({ name }) => unreachableNames.includes(name));
    const reachable = all.filter((guest) => !unreachable.includes(guest));
    const addNodeStep = createNodeStepAdder(lines, lab, reachable, { mayPowerOff: true });

    // Run `xm shutdown` or `virsh shutdown`.
    const stop = (guest: (typeof all)[number]) =>
      hypervisor.stop(lab, guest, { mayPowerOff: unreachable.includes(guest) });
    const readStoppedGuests = async (readers: HostReaders) =>
      (await filterAsync(all, async (guest) => !(await hypervisor.isRunning(readers, guest)))).map(({ name }) => name);

    function stopUnreachableGuests() {
      const member = reachable.find((other) => other.cluster)?.name;
      forEach(unreachable, (guest) => {
        const title = `Stop ${guest.name} (SSH login unavailable)`;
        on(guest.host).step('without-login', { ...withPowerOffIfUnclean(lab, guest.name, member, stop(guest)), title });
      });
      if (lab.cluster.stack !== 'cman')
        addNodeStep('off-confirmed', (name) => ensureOffNodesConfirmed(name, readStoppedGuests));
    }

    function stopResources() {
      if (lab.cluster.resources !== undefined) addReplicaStopSteps(addNodeStep);
      getStackRecipes(lab).addResourceStopSteps(addNodeStep);
    }

    // Shut down unreachable guests, which takes them out of the cluster, while the others stop their resources.
    // Any earlier or later, and the remaining nodes might not have the quorum needed to unmount the shared disk.
    inParallel([stopUnreachableGuests, stopResources], (addSteps) => addSteps());
    getStackRecipes(lab).addMembershipStopSteps(addNodeStep);

    // Include the unreachable guests again, because fencing may have restarted them.
    forEach(all, (guest) => on(guest.host).step('stop', stop(guest)));

    // A fault must not outlive the run, because clearing a power loss boots the guest.
    if (!hasFaults) return;
    forEach(lab.hosts, ({ name }) => on(name).step('faults', ensureFaultsCleared(lab)));
    forEach(all, (guest) => on(guest.host).step('off', ensureNotRestarted(lab, guest)));
  })([]);

/** Powers off a guest that has only just been started, and so would ignore a shutdown request. */
function ensureNotRestarted(lab: Lab, guest: Guest | RemovedGuest): Task {
  const { isRunning, argv } = getDrivers(lab).hypervisor;
  return task({ title: `Keep ${guest.name} powered off` }, async (readers) =>
    (await isRunning(readers, guest)) ? [command(argv('destroy', guest), { stops: guest.name })] : [],
  );
}

/**
 * Wraps a stop task to power off the guest immediately if the cluster has lost it, just as the cluster would.
 * @param member - a reachable node
 */
function withPowerOffIfUnclean(lab: Lab, name: string, member: string | undefined, stop: Task): Task {
  const { view } = getDrivers(lab).cluster;
  const powerOff = stop.waitPolicy?.lastResort;
  if (!powerOff || member === undefined) return stop;
  return task(stop, async (readers) => {
    const changes = await stop.plan(readers);
    const clusterView = changes.length === 0 ? undefined : await readIfReachable(() => view(readers.on(member)));
    if (!clusterView?.unclean?.includes(name)) return changes;
    return [{ ...powerOff, notice: `${name} was powered off because the cluster had lost contact with it` }];
  });
}

/** Implements `lab down` when no host is running. */
export const hostsAlreadyStoppedChapter = (machine: HostName): Chapter =>
  singleStepChapter(
    'down',
    'Stop the guests',
    machine,
    'off',
    task({ title: 'The sandbox is already stopped' }, async () => []),
  );
