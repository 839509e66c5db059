import type { Lab } from '../../../../config/lab.ts';
import { largeClusterThreshold } from '../../../../config/nodes.ts';
import { command } from '../../../../model/change.ts';
import type { HostName } from '../../../../model/host.ts';
import type { Task } from '../../../../model/step.ts';
import { task } from '../../../../steps/task.ts';
import { initialCibFile, getClusterProperty, readCib, readCibFile, parseCibValues } from '../cib.ts';

export const isLargeCluster = ({ guests }: Lab): boolean => guests.length > largeClusterThreshold;

/** The dc-deadtime in `initialCibFile`: how long a node waits for the controller before starting an election. */
export const initialDcDeadtime = '250ms';

/**
 * Returns the dc-deadtime for a lab whose controller cannot respond within `initialDcDeadtime`, which would cause
 * endless elections. Any VM may be slow or emulated, so VMs use their host's default token timeout, which reflects
 * how long they may stall.
 * @returns undefined if the initial value is sufficient
 */
export function getExtendedDcDeadtime(lab: Lab): string | undefined {
  const stallSeconds = lab.guestCapabilities.mayStall ? Math.ceil(lab.firstHost.token / 1000) : 0;
  const seconds = Math.max(isLargeCluster(lab) ? lab.guests.length : 0, stallSeconds);
  return seconds > 0 ? `${seconds}s` : undefined;
}

/** Gives the nodes of a running cluster more time to find the controller. */
export function ensureDcDeadtimeInCluster(on: HostName, lab: Lab): Task {
  const update = command([
    'crm_attribute',
    '--name',
    'dc-deadtime',
    '--update',
    getExtendedDcDeadtime(lab) ?? initialDcDeadtime,
  ]);
  return task({ title: `Set dc-deadtime on ${on}`, expectedChanges: [update] }, async ({ host }) =>
    getClusterProperty(parseCibValues(await readCib(host)), 'dc-deadtime') === initialDcDeadtime ? [update] : [],
  );
}

/** Sets dc-deadtime in the CIB file that a new node uses until it joins. Pacemaker rewrites the file at startup. */
export function ensureDcDeadtimeInCibFile(on: HostName, lab: Lab): Task {
  const update = command([
    'sed',
    '-i',
    `s/"${initialDcDeadtime}"/"${getExtendedDcDeadtime(lab) ?? initialDcDeadtime}"/`,
    initialCibFile.path,
  ]);
  return task({ title: `Set dc-deadtime on ${on}`, expectedChanges: [update] }, async ({ host }) =>
    (await readCibFile(host))?.trim() === initialCibFile.text ? [update] : [],
  );
}
