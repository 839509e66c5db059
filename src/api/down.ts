import { downRun, hostDownRun, sandboxIsOff } from '../../recipes/runs/down-run.ts';
import { hostNamed } from '../config/named.ts';
import { filterAsync } from '../model/at-once.ts';
import { badInput, LabError } from '../model/errors.ts';
import type { HostName } from '../model/host.ts';
import type { Chapter } from '../model/step.ts';
import { boxesOf } from '../sandbox/box/paths.ts';
import { runningPid } from '../sandbox/running-pid.ts';
import { type Context, withContext } from '../context/context.ts';
import { tellIfAbsent, tellIfUnknown } from '../context/no-lab.ts';
import { type RunChoices, runChapters } from '../context/run.ts';
import { tellIfElsewhere } from './sandbox.ts';
import type { Session } from '../context/session.ts';
import { guestsWithoutLogin } from './without-login.ts';

/**
 * Stops the cluster, then the guests.
 * @param hostName if given, only this host stops, after its guests have moved to the other hosts
 * @throws what `runChapters` throws
 */
export async function bringDown(session: Session, choices: RunChoices = {}, hostName?: string): Promise<void> {
  await withContext(session, async (context) => {
    if (await tellIfAbsent(context)) return;
    await tellIfUnknown(context);
    const off = await boxesThatAreOff(context);
    const chapters = hostName === undefined ? await allGuests(context, off) : oneHost(context, hostName, off);
    const command = hostName === undefined ? 'lab down' : `lab down --host ${hostName}`;
    await runChapters(context, chapters, { ...choices, command });
  });
}

/** The names of the hosts that lab makes, and that do not run. A host that does not answer may still run, so lab looks for its process. */
async function boxesThatAreOff({ lab, hosts, sandbox }: Context): Promise<readonly HostName[]> {
  if (!sandbox) return [];
  const machine = hosts.host(sandbox.machine.name);
  const off = await filterAsync(boxesOf(lab), async (box) => (await runningPid(machine, box)) === undefined);
  return off.map(({ name }) => name);
}

/** Stops the guests that may run. @param off the hosts that do not run @throws LabError if only some hosts are off */
async function allGuests(context: Context, off: readonly HostName[]): Promise<readonly Chapter[]> {
  const { lab, sandbox } = context;
  if (!sandbox || off.length === 0) return downRun(lab, await guestsWithoutLogin(context));
  if (off.length < lab.hosts.length) {
    // A cluster of hosts starts the guests of a host that is off on another one.
    if (lab.hostCluster !== 'none') return downRun(lab, await guestsWithoutLogin(context));
    // Pacemaker does not stop before it has fenced the lost guests, and only their host can confirm that.
    throw new LabError(`lab cannot stop the cluster while a host is off: ${off.join(', ')}`, 'first start it: lab up');
  }
  await tellIfElsewhere(context, sandbox);
  return sandboxIsOff(sandbox);
}

/** @throws BadInput */
function oneHost({ lab }: Context, name: string, off: readonly HostName[]): readonly Chapter[] {
  const host = hostNamed(lab, name);
  if (lab.hostCluster !== 'none') return hostDownRun(lab, host, off.includes(name));
  const says = `found ${name}, and the hosts are no cluster that could move its guests`;
  throw badInput('--host', says, 'move each of them: lab move GUEST HOST');
}
