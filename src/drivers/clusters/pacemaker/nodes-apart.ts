import { type Cause, type Check, namesOf, readGuests } from '../../../checks/check.ts';
import type { Guest, LabOnHost } from '../../../lab/lab.ts';
import type { Reader } from '../../../model/host.ts';
import { clusterRuns } from '../checks.ts';
import { crmMon } from './crm-mon.ts';

/** How many other nodes the corosync of a guest reaches over any link. Undefined if corosync does not run, or does not use knet. */
async function peersOf(guest: Reader): Promise<number | undefined> {
  const { stdout } = await guest.read(['corosync-cfgtool', '-s']);
  if (!stdout.includes('transport knet')) return undefined;
  return new Set([...stdout.matchAll(/nodeid:\s+(\d+):\s+connected$/gm)].map(([, id]) => id)).size;
}

const apart = (running: readonly Guest[], lonely: Guest): Cause => ({
  name: 'nodes-apart',
  says: `corosync runs on ${namesOf(running)}, but that of ${lonely.name} does not reach all others`,
  cure: {
    says: 'let UDP 5405 pass between the guests, if a firewall or a route of yours stops it; then restart them',
    command: 'lab down && lab up',
  },
});

/** Checks that the cluster runs on all nodes. Also finds nodes that cannot reach each other, because it does not help to start those. */
export function pacemakerRuns(lab: LabOnHost): Check {
  const { layer, run } = clusterRuns(lab, crmMon);
  return {
    layer,
    async run(readers) {
      const finding = await run(readers);
      if (finding.state !== 'broken') return finding;
      const { answers } = await readGuests(lab, readers, peersOf);
      const running = answers.flatMap(({ guest, answer }) => (answer === undefined ? [] : { guest, peers: answer }));
      const [lonely] = running.filter(({ peers }) => peers < running.length - 1).sort((a, b) => a.peers - b.peers);
      const guests = running.map(({ guest }) => guest);
      return lonely ? { ...finding, cause: apart(guests, lonely.guest) } : finding;
    },
  };
}
