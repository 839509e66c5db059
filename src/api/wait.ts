import type { ClusterView } from '../drivers/clusters/cluster-driver.ts';
import { idsIn, placesOf, sayBarred } from '../drivers/clusters/places.ts';
import { driversFor } from '../drivers/index.ts';
import { guestNamed } from '../config/named.ts';
import { type LabOfNodes, nodesOnly } from '../config/nodes.ts';
import { badInput } from '../model/errors.ts';
import { type Context, withContext } from '../context/context.ts';
import { asOptions } from '../context/resume.ts';
import type { Session } from '../context/session.ts';
import { assertResource, waitForView } from './wait-for-view.ts';
import { labMakesCluster } from '../drivers/by-hand.ts';
import { assertExists } from '../context/no-lab.ts';

/** What to wait for. */
export interface Wanted {
  /** A resource, group or clone that must run. A group runs when all its resources run. */
  readonly resource?: string;
  /** With `resource`: it must be promoted. */
  readonly promoted?: boolean;
  /** With `resource`: it must run on another guest than this. */
  readonly notOn?: string;
  /** Without `resource`: the cluster must know that this guest is off. */
  readonly fenced?: string;
  /** The timeout in milliseconds. Default: 10 minutes. */
  readonly withinMs?: number;
}

/** The same as words of `lab wait`, without the timeout. */
export const wantedAsWords = ({ resource, promoted, notOn, fenced }: Wanted): readonly string[] => [
  ...(resource === undefined ? [] : [resource]),
  ...(promoted ? ['--promoted'] : []),
  ...asOptions({ 'not-on': notOn, fenced }),
];

/**
 * Waits for a resource or a fencing. Without either, waits until the cluster is whole.
 * @returns the guests on which the resource runs, or is promoted
 * @throws BadInput, Interrupted; LabError after the timeout
 */
export async function waitFor(session: Session, wanted: Wanted): Promise<readonly string[]> {
  const { resource, promoted, notOn, fenced, withinMs = 600_000 } = wanted;
  const needsResource = promoted === true || notOn !== undefined;
  if (resource === undefined ? needsResource : fenced !== undefined)
    throw badInput('lab wait', 'expected RESOURCE [--promoted] [--not-on GUEST], --fenced GUEST, or nothing');
  return withContext(session, async (context) => {
    for (const name of [notOn, fenced]) if (name !== undefined) guestNamed(context.lab, name);
    const { service } = driversFor(context.lab).cluster;
    if (service && fenced !== undefined) {
      const hint = `to wait for another leader: lab wait ${service.name} --promoted --not-on ${fenced}`;
      throw badInput('--fenced', `found ${service.name}, which fences nobody, expected Pacemaker`, hint);
    }
    await assertExists(context);
    if (resource !== undefined) {
      const { view } = await waitForView(context, (seen) => notRunning(seen, resource, wanted), withinMs);
      assertResource(view, resource);
      return placesOf(view, resource, promoted);
    }
    if (fenced === undefined) await waitUntilWhole(context, withinMs);
    // Only the other guests can tell that a guest is off.
    else await waitForView(context, (view) => notOff(view, fenced), withinMs, { except: fenced });
    return [];
  });
}

function notRunning(view: ClusterView, id: string, { promoted, notOn }: Wanted): string | undefined {
  // Do not wait for a resource that does not exist. A guest without quorum may not know the newest configuration.
  if (view.quorate && !idsIn(view).includes(id)) return undefined;
  // A service without quorum has no leader, or several.
  if (promoted && !view.quorate && view.troubles) return view.troubles.join('; ');
  const places = placesOf(view, id, promoted);
  const state = promoted ? 'is promoted' : 'runs';
  if (places.length === 0) return `${id} ${state} on no guest`;
  return notOn !== undefined && places.includes(notOn) ? `${id} still ${state} on ${notOn}` : undefined;
}

function notOff({ online, off }: ClusterView, guest: string): string | undefined {
  if (off?.includes(guest)) return undefined;
  return online.includes(guest) ? `${guest} is still in the cluster` : `the cluster has not fenced ${guest}`;
}

function notWhole(view: ClusterView, lab: LabOfNodes): string | undefined {
  const { online, quorate, broken = [], barred = [], nodes = [], troubles = [] } = view;
  if (troubles.length > 0) return troubles.join('; ');
  // If people make the cluster, it decides which guests are nodes.
  const wanted = labMakesCluster(lab) ? lab.guests.map(({ name }) => name) : nodes;
  const absent = wanted.filter((name) => !online.includes(name));
  if (absent.length > 0) return `the cluster lacks ${absent.join(' and ')}`;
  if (!quorate) return 'the cluster has no quorum';
  if (broken.length > 0) return `these resources failed: ${broken.join(', ')}`;
  return barred.length > 0 ? barred.map(sayBarred).join('; ') : undefined;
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
  const end = () => {
    isBusy = false;
  };
  // lab ignores an error of the script, because `notWhole` notices a lost guest. The script has a timeout, because lab cannot exit while it runs.
  if (settled)
    context.hosts
      .host(guest.name)
      .run(['sh', '-c', settled], { timeoutMs: Math.max(1, timeoutMs - spentMs) })
      .then(end, end);
  const busy = 'the cluster is still starting or stopping resources';
  await waitForView(context, (view) => (isBusy ? busy : notWhole(view, lab)), timeoutMs, { spentMs });
}
