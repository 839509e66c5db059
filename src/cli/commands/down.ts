import { hostNamed } from '../../lab/named.ts';
import { down, hostDown } from '../../../recipes/more/down.ts';
import { filterAsync } from '../../model/at-once.ts';
import { badInput, LabError } from '../../model/errors.ts';
import type { HostName } from '../../model/host.ts';
import { boxesOf } from '../../sandbox/box/paths.ts';
import { powerCut } from '../../sandbox/box/stop.ts';
import { boxElsewhere } from '../../sandbox/elsewhere.ts';
import { runningPid } from '../../sandbox/running-pid.ts';
import { step } from '../../steps/step.ts';
import type { Chapter } from '../../model/step.ts';
import { typed } from '../called.ts';
import { type Context, openContext } from '../context.ts';
import { json, labCommand, splitHost } from '../options.ts';
import { type RunChoices, runChapters } from '../run.ts';

export const command = labCommand(`
If --host names a host of the lab, only this host stops, after its guests have moved to the other hosts.

Examples:
  lab down
  lab down --host host2`)
  .option('--dry-run', 'print what would be done, change nothing')
  .addOption(json())
  .action(async (given: RunChoices) => {
    const { which: options, hostName } = splitHost(given);
    const context = await openContext(options);
    const off = await boxesThatAreOff(context);
    const chapters = hostName === undefined ? await allGuests(context, off) : oneHost(context, hostName, off);
    process.exitCode = await runChapters(context, chapters, given, 'lab down');
  });

/** The names of the hosts that lab makes, and that do not run. A host that does not answer may still run, so lab looks for its process. */
async function boxesThatAreOff({ lab, hosts, sandbox }: Context): Promise<readonly HostName[]> {
  if (!sandbox) return [];
  const machine = hosts.host(sandbox.machine.name);
  const off = await filterAsync(boxesOf(lab), async (box) => (await runningPid(machine, box)) === undefined);
  return off.map(({ name }) => name);
}

/** Stops the guests that may run. @param off the hosts that do not run @throws LabError if only some hosts are off */
async function allGuests({ lab, hosts, sandbox }: Context, off: readonly HostName[]): Promise<readonly Chapter[]> {
  if (!sandbox || off.length === 0) return [down(lab)];
  if (off.length < lab.hosts.length) {
    // A cluster of hosts starts the guests of a host that is off on another one.
    if (lab.hostCluster !== 'none') return [down(lab)];
    // Pacemaker does not stop before it has fenced the lost guests, and only their host can confirm that.
    throw new LabError(`lab cannot stop the cluster while a host is off: ${off.join(', ')}`, 'first start it: lab up');
  }
  const elsewhere = await boxElsewhere(hosts.host(sandbox.machine.name), sandbox);
  if (elsewhere !== undefined) process.stderr.write(`lab: ${typed(elsewhere)}\n`);
  const isOff = step(
    { id: 'down.off', title: 'The sandbox is off', on: sandbox.machine.name, after: [] },
    async () => [],
  );
  return [{ id: 'down', title: 'Stop the guests', nodes: [isOff] }];
}

/** Moves the guests of one host to the others, and stops its cluster software. Also switches off a host that lab made. @throws BadInput */
function oneHost({ lab, sandbox }: Context, name: string, off: readonly HostName[]): readonly Chapter[] {
  const host = hostNamed(lab, name);
  if (lab.hostCluster === 'none') {
    const says = `found ${name}, and the hosts are no cluster that could move its guests`;
    throw badInput('--host', says, 'move each of them: lab move GUEST HOST');
  }
  const free = hostDown(host);
  const box = boxesOf(lab)[lab.hosts.indexOf(host)];
  // lab switches off only a host that it made (a box).
  if (!sandbox || !box) return [free];
  const work = { id: 'sandbox.stop', title: `Switch ${name} off`, on: box.machine.name, after: free.nodes };
  const switched = step(work, async ({ host: machine }) => ((await machine.stat(box.pid)) ? [powerCut(box)] : []));
  return [...(off.includes(name) ? [] : [free]), { id: 'sandbox', title: 'The sandbox', nodes: [switched] }];
}
