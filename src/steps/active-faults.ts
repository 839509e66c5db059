import type { Lab } from '../config/lab.ts';
import { command } from '../model/change.ts';
import { readIfReachable } from '../model/errors.ts';
import type { HostPool, HostReader } from '../model/host.ts';
import type { Task } from '../model/step.ts';

/**
 * Returns a fault's systemd unit name. Lab names cannot contain dots, so `lab-fault-NAME.*` matches only this lab's
 * faults.
 */
export const getFaultUnitName = ({ name }: Lab, id: string) => `lab-fault-${name}.${id}`;

/** Reads the systemd unit and description of each active fault on a host. */
async function readHostFaults(host: HostReader, lab: Lab): Promise<readonly { unit: string; message: string }[]> {
  if (lab.firstHost.lacksSystemd) return [];
  const { stdout } = await host.read(['systemctl', 'show', '-p', 'Id,Description', getFaultUnitName(lab, '*')]);
  const units = stdout.matchAll(/^Id=(.+)\nDescription=(.+)$/gm);
  return [...units].map(([, unit = '', message = '']) => ({ unit, message }));
}

/** Reads the active faults on all reachable hosts. */
export async function readActiveFaults({ lab, hosts }: { readonly lab: Lab; readonly hosts: HostPool }) {
  const reads = lab.hosts.map(async ({ name }) => {
    const host = hosts.host(name);
    return ((await readIfReachable(() => readHostFaults(host, lab))) ?? []).map((fault) => ({ host, ...fault }));
  });
  return (await Promise.all(reads)).flat();
}

/** Reads the descriptions of the active faults that clear automatically. A multi-host fault is listed once. */
export const readFaultDescriptions = async (
  context: Parameters<typeof readActiveFaults>[0],
): Promise<readonly string[]> => [...new Set((await readActiveFaults(context)).map(({ message }) => message))];

/** Clears a lab's faults on one host. */
export const ensureFaultsCleared = (lab: Lab): Task => ({
  title: 'Clear injected faults',
  purpose: 'faults',
  invalidatesPlan: true,
  plan: async ({ host }) =>
    (await readHostFaults(host, lab)).map(({ unit, message }) =>
      command(['systemctl', 'stop', unit], { why: `clear the injected fault (${message})` }),
    ),
});
