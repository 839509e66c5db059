import type { ClusterView } from '../../drivers/clusters/cluster-driver.ts';
import { idsIn, placesOf } from '../../drivers/clusters/places.ts';
import { driversFor } from '../../drivers/index.ts';
import { guestNamed } from '../../lab/named.ts';
import { type LabOfNodes, nodesOnly } from '../../lab/nodes.ts';
import { badInput } from '../../model/errors.ts';
import { type Context, openContext } from '../context.ts';
import { labCommand, timeOption, type WhichLab } from '../options.ts';
import { assertResource, waitForView } from '../wait-for-view.ts';

interface Wanted {
  readonly promoted?: true;
  readonly notOn?: string;
  readonly fenced?: string;
  /** In milliseconds. */
  readonly within: number;
}

export const command = labCommand(`
Without a resource, lab waits until the cluster is whole: all guests are in it, and no resource has failed.
A group runs when all its resources run. If it does not happen in time, the exit code is 1.
While lab waits, it prints each new failure of a resource.

Examples:
  lab wait
  lab wait web --not-on molly --within 60s
  lab wait db --promoted --not-on molly
  lab wait --fenced frederick --within 90s`)
  .argument('[resource]', 'wait until this resource, group or clone runs, and print the guest')
  .option('--promoted', 'wait until the resource is promoted, and print that guest')
  .option('--not-on <guest>', 'wait until the resource runs on another guest than this')
  .option('--fenced <guest>', 'wait until the cluster knows that this guest is off')
  .addOption(timeOption('--within <time>', 'how long to wait', '10m'))
  .action(async (resource: string | undefined, options: WhichLab & Wanted) => {
    const { promoted, notOn, fenced, within } = options;
    const aboutResource = promoted ?? notOn;
    // --promoted and --not-on need a resource. --fenced allows neither these options nor a resource.
    if (fenced === undefined ? aboutResource && resource === undefined : (resource ?? aboutResource) !== undefined)
      throw badInput('lab wait', 'expected RESOURCE [--promoted] [--not-on GUEST], --fenced GUEST, or nothing');
    const context = await openContext(options);
    for (const name of [notOn, fenced]) if (name !== undefined) guestNamed(context.lab, name);
    // Only the other guests can tell that a guest is off.
    if (fenced !== undefined) await waitForView(context, (view) => notOff(view, fenced), within, { except: fenced });
    else if (resource === undefined) await waitUntilWhole(context, within);
    else {
      const { view } = await waitForView(context, (seen) => notRunning(seen, resource, options), within);
      assertResource(view, resource);
      process.stdout.write(`${placesOf(view, resource, promoted).join('\n')}\n`);
    }
  });

function notRunning(view: ClusterView, id: string, { promoted, notOn }: Wanted): string | undefined {
  // Do not wait for a resource that does not exist. A guest without quorum may not know the newest configuration.
  if (view.quorate && !idsIn(view).includes(id)) return undefined;
  const places = placesOf(view, id, promoted);
  const state = promoted ? 'is promoted' : 'runs';
  if (places.length === 0) return `${id} ${state} on no guest`;
  return notOn !== undefined && places.includes(notOn) ? `${id} still ${state} on ${notOn}` : undefined;
}

function notOff({ online, off }: ClusterView, guest: string): string | undefined {
  if (off?.includes(guest)) return undefined;
  return online.includes(guest) ? `${guest} is still in the cluster` : `the cluster has not fenced ${guest}`;
}

function notWhole({ online, quorate, broken = [] }: ClusterView, { guests }: LabOfNodes): string | undefined {
  const absent = guests.map(({ name }) => name).filter((name) => !online.includes(name));
  if (absent.length > 0) return `the cluster lacks ${absent.join(' and ')}`;
  if (!quorate) return 'the cluster has no quorum';
  return broken.length > 0 ? `these resources failed: ${broken.join(', ')}` : undefined;
}

/** Waits until all nodes have joined. Then waits until the cluster is idle and still whole, because it starts resources on a guest only after the guest has joined. */
async function waitUntilWhole(context: Context, timeoutMs: number): Promise<void> {
  const lab = nodesOnly(context.lab);
  const { settled } = driversFor(lab).cluster;
  const began = performance.now();
  const { guest } = await waitForView(context, (view) => notWhole(view, lab), timeoutMs);
  const spentMs = Math.floor(performance.now() - began);
  // The script `settled` ends when the cluster is idle. It runs in the background, while the second wait watches the cluster.
  let isBusy = settled !== undefined;
  const end = () => void (isBusy = false);
  // lab ignores an error of the script, because `notWhole` notices a lost guest. The script has a timeout, because lab cannot exit while it runs.
  if (settled)
    context.hosts
      .host(guest.name)
      .run(['sh', '-c', settled], { timeoutMs: Math.max(1, timeoutMs - spentMs) })
      .then(end, end);
  const busy = 'the cluster is still starting or stopping resources';
  await waitForView(context, (view) => (isBusy ? busy : notWhole(view, lab)), timeoutMs, { spentMs });
}
