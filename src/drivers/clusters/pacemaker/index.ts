import { firstGuest, type Guest, type Lab } from '../../../lab/lab.ts';
import { hostPaths } from '../../../lab/paths.ts';
import { MiB } from '../../../lab/sizes.ts';
import { type Change, command, textOf, wait } from '../../../model/change.ts';
import type { Reader } from '../../../model/host.ts';
import { asArgument } from '../../../model/sh.ts';
import type { Node, Readers } from '../../../model/step.ts';
import { markLine } from '../../../formats/seal.ts';
import { randomKey } from '../../../steps/keys.ts';
import { service } from '../../../steps/service.ts';
import { awaited, step } from '../../../steps/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import { clusterRuns, sameConfiguration } from '../checks.ts';
import { type ClusterDriver, quorumKept, stoppedOn } from '../cluster-driver.ts';
import { gfs2Rules, journalsFor } from '../gfs2.ts';
import { administration } from './administration.ts';
import { apply, cibFile, readCib } from './cib.ts';
import { corosyncConf, isReloadable, nodesOf, withOwnSettings } from './corosync-conf.ts';
import { allOnline, crmMon, startedAgain } from './crm-mon.ts';
import { eventIn } from './events.ts';
import { fencersKnow } from './fencer.ts';
import { delaysAndTimeOuts, fencingRuns, stoppedFencing } from './fencing-checks.ts';
import { joinAtBoot } from './join-at-boot.ts';
import { controllerFirst, isLarge } from './large-cluster.ts';
import { formerForgotten, nodesTold } from './nodes.ts';
import { usersResources } from './users-resources.ts';
import { quorumDisk, sbdFiles, sbdWatches } from './quorum-disk.ts';
import { startedOnAll } from './started-on-all.ts';
import { allMounted, pacemakerStorage } from './storage.ts';
import { wantedFencing } from './wanted-resources.ts';
import waitUntilIdle from './wait-until-idle.sh';

/**
 * After a fencing, dlm_controld asks Pacemaker whether the lost node is off. In Debian 13, dlm_controld (4.3.0-3) looks for the library of
 * Pacemaker 2, but Pacemaker is version 3. The new library has the same functions, so a link with the old name is enough. In Debian 12, the
 * old library exists, so ln(1) fails and changes nothing. `$1` is the root directory of the image.
 */
const fencerForDlm = 'ln -s libstonithd.so.56 "$1"/usr/lib/x86_64-linux-gnu/libstonithd.so.26 || true';

const confPath = '/etc/corosync/corosync.conf';
const keyPath = '/etc/corosync/authkey';

/** Today's stack: corosync 3, and pacemaker 2.1 or 3. */
export const pacemaker: ClusterDriver = {
  // CPG_MEMBERS_MAX in corosync 3.1.7. Pacemaker and dlm_controld read the members into arrays of this size.
  mostNodes: 128,
  ownKeys: [
    ...['consensus', 'wait_for_all', 'last_man_standing', 'auto_tie_breaker', 'resources'].map(
      (key) => `cluster.${key}`,
    ),
    'fencing.replace',
  ],
  // mkfs.gfs2 3.5 makes 2 journals in 40 MiB, and 16 in 320 MiB (measured). It allows names of 30 characters (mkfs.gfs2(8)).
  rules: (spec) => gfs2Rules(spec, { perJournal: 20 * MiB, longestName: 30 }),

  packages: ({ cluster: { tieBreaker } }) => [
    // The resource agents for dlm and file systems call killall and fuser (psmisc).
    ...'corosync pacemaker pacemaker-cli-utils resource-agents dlm-controld gfs2-utils psmisc'.split(' '),
    // Install sbd only with a tie breaker, because pacemaker does not start if sbd is installed without a configuration.
    ...(tieBreaker ? ['sbd'] : []),
  ],
  offAtBoot: ['corosync.service', 'pacemaker.service', 'dlm.service'],
  // Pacemaker reads its configuration only if the file belongs to its own user, hacluster.
  image: { files: [cibFile], hooks: [`chroot "$1" chown hacluster:haclient ${cibFile.path}`, fencerForDlm] },

  async clusterOf(host) {
    const text = textOf(await host.readFile(confPath));
    return /^\s*cluster_name:\s*(\S+)/m.exec(text ?? '')?.[1];
  },

  view: crmMon,
  eventIn,
  administration,
  settled: asArgument(waitUntilIdle),
  lostLinks: async (guest) => /\sdisconnected$/m.test((await guest.read(['corosync-cfgtool', '-s'])).stdout),

  // `stonith_admin --fence` powers a node off. The default timeout of two minutes is too short for a slow host, so `-t` sets 600 s.
  fence: (node, operation) => ['stonith_admin', operation === 'off' ? '--fence' : '--reboot', node, '-t', '600'],

  secrets: (lab, after) => [
    randomKey(
      { id: '5.authkey', title: 'Make the key of corosync', on: lab.firstHost.name, after },
      { path: hostPaths(lab).authkey, bytes: 256, mode: 0o400, owner: lab },
    ),
  ],

  guestFiles(lab, agents) {
    const text = `${markLine(lab.name)}\n${corosyncConf({ ...lab, guests: nodesOf(lab) })}`;
    const keep = (found: string) => withOwnSettings(found, text);
    // Whether corosync can load the change while it runs.
    const live = (found: string) => isReloadable(found, keep(found));
    const key = { path: keyPath, mode: 0o400, from: hostPaths(lab).authkey };
    const join = lab.firstHost.sharesKernel ? joinAtBoot(lab, agents) : [];
    return [...sbdFiles(lab), ...join, { path: confPath, mode: 0o644, text, keep, live }, key];
  },

  changeable: quorumKept,

  checks: (lab, agents) => [
    sameConfiguration(lab, [confPath, keyPath], {
      says: 'write them into the disks while the guests are off',
      command: 'lab down && lab up',
    }),
    clusterRuns(lab, crmMon),
    fencingRuns(lab, agents),
    delaysAndTimeOuts(lab, agents),
  ],

  start(lab, agents, after) {
    const on = firstGuest(lab).name;
    const told = nodesTold(lab, after);
    // Add the journals before a new node joins, because its mount would fail without a journal.
    const journals = lab.storage ? [journalsFor(lab, lab.storage, '9.journals', told)] : [];
    const disk = quorumDisk(lab, after);
    const corosync = startedOnAll(lab.guests, 'corosync', [...told, ...journals, ...disk, ...after]);
    const quorate = awaited(
      { id: '9.quorate', title: 'Wait for quorum', on, after: corosync },
      { timeoutMs: 90_000, hint: `look at: lab ssh ${on} -- corosync-quorumtool -s` },
      (readers) => missingQuorum(readers, lab),
    );
    const watched = sbdWatches(lab, corosync);
    const pacemakers = isLarge(lab)
      ? controllerFirst(lab, [quorate, ...watched])
      : startedOnAll(lab.guests, 'pacemaker', [quorate, ...watched]);
    const online = allOnline('9.online', lab.guests, on, pacemakers);
    const fencers = fencersKnow(lab, [online]);
    const former = formerForgotten(lab, fencers);
    const foreseen = apply('fencing', wantedFencing(lab, agents));
    const fencing = step(
      { id: '9.fencing', title: 'Configure a fencing resource per guest', on, after: [former], foreseen },
      async ({ host }) => {
        const cib = await readCib(host);
        return apply('fencing', wantedFencing(lab, agents, cib), cib);
      },
    );
    // On a busy machine, fence agents written in Python may start too slowly for Pacemaker, which then gives up. So lab starts their resources again.
    const settle = { timeoutMs: 180_000, repeats: 3, hint: `look at: lab ssh ${on} -- crm_mon -1` };
    const started = step(
      { id: '9.fencing-started', title: 'Wait for the fencing resources to start', on, after: [fencing], settle },
      ({ host }) => missingFencing(host, lab, agents),
    );
    const joining = [...told, ...journals, ...disk, ...corosync, quorate, ...watched, ...pacemakers, online];
    return [...joining, ...fencers, former, fencing, started];
  },

  startWithout(lab, present, after) {
    const first = present.find(({ name }) => name === firstGuest(lab).name) ?? (present[0] as Guest);
    const corosync = startedOnAll(present, 'corosync', after);
    const title = 'Configure corosync not to wait for the other guests';
    const hint = 'without wait_for_all too, more than half of the guests are needed, or one of two';
    const quorate = step(
      { id: 'without.quorum', title, on: first.name, after: corosync, settle: { timeoutMs: 30_000, hint } },
      async ({ host }) => {
        const { stdout } = await host.read(['corosync-quorumtool', '-s']);
        if (/^Quorate:\s*Yes/m.test(stdout)) return [];
        // two_node implies wait_for_all: a cluster that starts has no quorum until it has seen all nodes (votequorum(5)). This command ends
        // that wait.
        return [command(['corosync-cmapctl', '-s', 'quorum.cancel_wait_for_all', 'u8', '1'])];
      },
    );
    const pacemakers = startedOnAll(present, 'pacemaker', [quorate]);
    const online = allOnline('without.online', present, first.name, pacemakers);
    // A guest that `lab up` starts before this fencing would be fenced just after it has joined.
    const fenced = awaited(
      { id: 'without.fenced', title: 'Wait until the cluster knows who is off', on: first.name, after: [online] },
      { timeoutMs: 180_000, hint: 'to see whether fencing works: lab doctor' },
      async ({ host }) => {
        const view = await crmMon(host);
        if (!view) return 'pacemaker does not answer';
        const isAbsent = (name: string) => !present.some((guest) => guest.name === name);
        const open = [...view.online, ...(view.unclean ?? [])].filter(isAbsent);
        return open.length > 0 ? `not fenced yet: ${open.join(', ')}` : undefined;
      },
    );
    const mounted = lab.storage ? [allMounted('without.mounted', present, first, [fenced])] : [];
    return [...corosync, quorate, ...pacemakers, online, fenced, ...mounted];
  },

  storage: pacemakerStorage,
  resources: usersResources,

  stop(lab, running, earlier = []) {
    const stopped = (unit: string, after: readonly Node[]) =>
      stoppedOn(lab.guests, running, unit, after, (placed) => service(placed, { unit, running: false }));
    const pacemakers = stopped('pacemaker', earlier);
    return [...pacemakers, ...stopped('corosync', pacemakers)];
  },
};

/** Tells that the cluster has no quorum, or that votes of guests are missing. Undefined if all guests vote. */
async function missingQuorum({ host }: Readers, lab: Lab): Promise<string | undefined> {
  const { stdout, stderr } = await host.read(['corosync-quorumtool', '-s']);
  const votes = Number(/^Total votes:\s*(\d+)/m.exec(stdout)?.[1] ?? 0);
  if (!/^Quorate:\s*Yes/m.test(stdout)) return `not quorate${stderr ? ` (${stderr.trim()})` : ''}`;
  return votes < lab.guests.length ? `${votes} of ${lab.guests.length} votes` : undefined;
}

/** Checks that each fencing resource runs. @returns the changes that start the missing ones */
async function missingFencing(host: Reader, lab: Lab, agents: readonly FenceAgent[]): Promise<readonly Change[]> {
  if (lab.guests.length === 1) return [];
  const [state, registered] = await Promise.all([crmMon(host), host.read(['stonith_admin', '-L'])]);
  const stopped = stoppedFencing(lab, agents, state);
  if (stopped.length > 0) return startedAgain(state, stopped, `not started: ${stopped.join(', ')}`);
  // `stonith_admin -L` lists the devices that the fencer of this node may use.
  return registered.stdout.includes('fence-') ? [] : [wait('stonith_admin -L lists no device')];
}
