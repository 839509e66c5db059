import { randomUUID } from 'node:crypto';
import { driversFor } from '../drivers/index.ts';
import type { Guest, Lab } from '../lab/lab.ts';
import type { LabOfNodes } from '../lab/nodes.ts';
import { tokenOf } from '../lab/token.ts';
import { command } from '../model/change.ts';
import { brief } from '../model/errors.ts';
import { mustRun } from '../model/must-run.ts';
import type { Evidence, Node, Trial } from '../model/step.ts';
import { until } from '../model/until.ts';
import { type FenceTrial, losses } from './fence-trial.ts';
import { clusterTimeoutMs, Failed, Scene, waitFor } from './scene.ts';

/** In milliseconds. When a fence device says that a guest was fenced, lab must see it within this time. */
const deviceTimeoutMs = 60_000;

/** Before the fault, each guest writes this word to the shared disk. Afterwards, lab reads it to check that the disk has lost nothing. */
const testWord = Buffer.from(randomUUID());
const fileOf = ({ sharedDirectory }: Lab, { name }: Pick<Guest, 'name'>) => `${sharedDirectory}/.real-${name}`;

/** Makes a fault happen, and records what the cluster does and when. */
export function trialRun(lab: LabOfNodes, trial: FenceTrial) {
  const scene = new Scene(lab);
  const { measured, transcript } = scene;
  /** The results of the trials `fencing` and `rejoining`. Empty if the fault has not begun. */
  const results: Evidence[] = [];

  /** A trial that calls `watch`. If `watch` throws Failed, the trial returns a failed result. @param watch returns a sentence about the success */
  const watchedTrial = (id: string, title: string, watch: typeof fence) => ({
    id: `real.${id}`,
    title,
    on: trial.survivor.name,
    // The random value makes lab run the trial each time, even if an earlier trial succeeded.
    basis: async () => randomUUID(),
    async run(host: Scene['host']): Promise<Evidence> {
      scene.host = host;
      const evidence = await watch(scene, trial).then(
        (says): Evidence => ({ passed: true, says, measured, transcript }),
        (error): Evidence => {
          if (!(error instanceof Failed)) throw error;
          const { layer, message: says } = error;
          return { passed: false, layer, says, hint: 'lab up brings all guests back', measured, transcript };
        },
      );
      if (scene.before.size > 0) results.push(evidence);
      return evidence;
    },
  });

  const lost = losses(trial);
  const why = { why: trial.says, destroys: lost && `what runs in ${lost}` };
  const changes = trial.begin.map(([, argv]) => command(argv, why));
  return {
    measured,
    results,
    /** Passes if only victims were fenced, the survivor stayed quorate, and the shared disk works and lost nothing. */
    fencing: (): Trial => ({ ...watchedTrial(trial.name, trial.title, fence), after: [], changes }),
    /** Checks after `lab up` that all guests are in the cluster, and that only the fenced guests have booted again. */
    rejoining: (after: readonly Node[]): Trial => ({
      ...watchedTrial(`rejoined-${trial.name}`, 'Check that all guests are back', rejoin),
      after,
      changes: [],
    }),
    report: (at: Date) => reportOf(scene, trial, results, at),
  };
}

/** The report. If `lab up` did not bring all guests back, the trial has not passed. */
function reportOf(scene: Scene, { name, says, victims }: FenceTrial, results: readonly Evidence[], at: Date) {
  const { fenced, ...measured } = scene.measured;
  const isOver = results.length === 2;
  // After a failed fencing, lab may not check whether the guests are back, so it says nothing about that.
  const isStuck = !isOver && results.every(({ passed }) => passed);
  const verdicts = results.map((result) => (result.layer ? `${result.layer}: ${result.says}` : result.says));
  // `lab fence-test --json` prints this report, so its keys must not be renamed.
  return {
    lab: scene.lab.name,
    at: at.toISOString(),
    ordeal: name,
    says,
    passed: isOver && results.every(({ passed }) => passed),
    // Missing if nobody had to be fenced.
    victim: victims[0]?.name,
    fenced: fenced === undefined ? undefined : String(fenced),
    verdict: [...verdicts, ...(isStuck ? ['not all guests are back in the cluster'] : [])].join('; '),
    measured,
    transcript: scene.transcript,
  };
}

/** Makes the fault happen, and watches what the cluster does. */
async function fence(scene: Scene, trial: FenceTrial): Promise<string> {
  const { lab, host, before } = scene;
  await scene.assertAllOnline(trial.survivor, 'not online before it began');
  for (const guest of lab.sharedDirectory ? lab.guests : []) {
    await host(guest.name).writeFile(fileOf(lab, guest), testWord, 0o600);
    // Without sync, the file could be lost when the guest loses its power.
    await mustRun(host(guest.name), ['sync']);
  }
  await scene.remember();
  scene.tell(`domains before: ${[...before].map(([{ name }, { domain }]) => `${name} ${domain}`).join(', ')}`);
  const watching = new AbortController();
  try {
    await begin(scene, trial);
    return await (trial.victims.length > 0 ? watchFencing(scene, trial, watching.signal) : watchNothing(scene, trial));
  } finally {
    watching.abort();
    for (const [name, argv] of trial.end ?? []) await host(name).run(argv);
  }
}

async function begin(scene: Scene, { says, begin, requested }: FenceTrial): Promise<void> {
  scene.tell(says);
  for (const [name, argv] of begin) {
    const { code, stderr, stdout } = requested?.direct
      ? await driversFor(scene.lab).fencing.run(scene.host(name), argv)
      : await scene.host(name).run(argv, { timeoutMs: clusterTimeoutMs });
    const answer = [`ended with ${code}`, (stderr || stdout).trim()].filter(Boolean).join(': ');
    if (requested) scene.mark('answeredMs', `${argv[0]} ${answer}`);
    if (code !== 0) throw new Failed(requested ? 'fencing' : 'beginning', `${brief(argv.join(' '))} ${answer}`);
  }
}

/** Records events until a victim is fenced and the survivor works again. */
async function watchFencing(scene: Scene, trial: FenceTrial, watching: AbortSignal): Promise<string> {
  const { victims, anyVictim, survivor, requested } = trial;
  // Do not wait for these reads, because a guest that loses its power during a read never answers.
  // After an error, the report only lacks the time of the detection. The verdict does not depend on it.
  for (const guest of scene.lab.guests)
    if (anyVictim || !victims.includes(guest)) recordLoss(scene, guest, watching).catch(() => {});
  const loser = await fencedGuest(scene, trial);
  // With `anyVictim`, the survivor itself may be the fenced guest.
  const winner = loser === survivor ? (victims[0] ?? survivor) : survivor;
  for (const guest of trial.moves ? victims : []) {
    const late = `${guest.name} did not start on another host`;
    const domain = await waitFor('cluster of the hosts', late, () => scene.domainOf(guest));
    scene.mark('startedMs', `the domain of ${guest.name} is ${domain} now`);
  }
  await waitFor('fencing', `${winner.name} does not know that ${loser.name} was fenced`, async () => {
    const view = await scene.viewOf(winner);
    return view && !view.online.includes(loser.name) && !view.unclean?.includes(loser.name);
  });
  scene.measured.detectedMs ??= scene.time;
  const domain = (await scene.domainOf(loser)) || 'off';
  scene.mark('fencedMs', `${winner.name} knows that ${loser.name} was fenced; its domain is ${domain}`);
  await assertWorks(scene, winner);
  if (requested?.operation === 'off') await powerOn(scene, loser, requested.direct ? winner : undefined);
  return `${loser.name} was fenced, ${winner.name} stayed quorate${scene.lab.sharedDirectory ? ' and wrote on' : ''}`;
}

/** Records when this guest first notices that another guest is lost. */
async function recordLoss(scene: Scene, guest: Guest, watching: AbortSignal): Promise<void> {
  const lostGuest = async () => {
    const view = await scene.viewOf(guest);
    return scene.lab.guests.find(({ name }) => view && !view.online.includes(name));
  };
  const lost = await until(lostGuest, clusterTimeoutMs, watching);
  if (lost) scene.mark('detectedMs', `${guest.name} sees ${lost.name} lost`);
}

/** Waits until a guest is fenced. @throws Failed if it is no victim */
async function fencedGuest(scene: Scene, { victims, anyVictim, requested }: FenceTrial): Promise<Guest> {
  const [victim] = victims;
  // Some fence devices keep the domain. lab then sees the fencing only when the guest answers again, which can take longer than this check waits.
  if (requested && victim && !driversFor(scene.lab).fencing.keepsDomain) await assertRestarted(scene, victim);
  const late = `nobody was fenced within ${clusterTimeoutMs / 1000} s`;
  // A restarted domain does not prove a fencing, because a guest also restarts after a panic. So watchFencing asks the cluster next.
  const loser = await waitFor('fencing', late, () => scene.restarted());
  scene.mark('domainGoneMs', `the domain of ${loser.name} has restarted or is off`);
  if (!anyVictim && !victims.includes(loser))
    throw new Failed('fencing', `${loser.name} was fenced, and not ${victim?.name}`);
  scene.measured.fenced = loser.name;
  return loser;
}

/**
 * Waits until the fence device has restarted the victim.
 * @throws Failed if it does not. lab first powers the victim off, because the victim could still write to the shared disk
 */
async function assertRestarted(scene: Scene, victim: Guest): Promise<void> {
  if (await until(() => scene.restarted(), deviceTimeoutMs)) return;
  await mustRun(scene.host(victim.host), driversFor(scene.lab).hypervisor.argv('destroy', victim));
  scene.tell(`lab cut the power of ${victim.name}`);
  throw new Failed('fencing', `the fence device says that it fenced ${victim.name}, but the guest ran on`);
}

/** Checks that the cluster goes on without a link: nobody is fenced, and all guests write the shared disk. */
async function watchNothing(scene: Scene, { survivor }: FenceTrial): Promise<string> {
  const { lab, host } = scene;
  const { name } = survivor;
  const { lostLinks } = driversFor(lab).cluster;
  await waitFor('cluster', `${name} did not notice the cut`, async () => lostLinks?.(host(name)));
  scene.mark('linkLostMs', `${name} sees that the link is lost`);
  // A node counts as lost after token and consensus, together 2.2 × token.
  const fenced = await until(() => scene.restarted(), 3 * tokenOf(lab));
  if (fenced) {
    scene.measured.fenced = fenced.name;
    throw new Failed('fencing', `${fenced.name} was fenced, although only one link was cut`);
  }
  await scene.assertAllOnline(survivor, 'not online');
  scene.mark('quietMs', 'all guests are still in the cluster, and no domain has restarted');
  await assertWorks(scene, survivor);
  return `nobody was fenced, and the cluster stayed quorate${lab.sharedDirectory ? ' and wrote on' : ''}`;
}

/** Checks that a guest has quorum, that the shared disk has lost nothing, and that the guest can write to it. */
async function assertWorks(scene: Scene, guest: Guest): Promise<void> {
  const { lab } = scene;
  const { name } = guest;
  await waitFor('quorum', `${name} lost its quorum`, async () => (await scene.viewOf(guest))?.quorate);
  scene.mark('quorateMs', `${name} is quorate`);
  if (!lab.sharedDirectory) return;
  const host = scene.host(name);
  for (const writer of lab.guests) {
    const path = fileOf(lab, writer);
    // The first read takes long, because GFS2 first replays the journal of the fenced node. `read` returns an object, because waitFor
    // would wait on if a missing file gave undefined.
    const read = async () => ({ bytes: await host.readFile(path) });
    const { bytes } = await waitFor('shared disk', `${name} could not read ${path}`, read);
    if (!bytes || !testWord.equals(bytes))
      throw new Failed('shared disk', `${path} is lost, although ${writer.name} wrote and synced it before`);
  }
  const after = fileOf(lab, { name: 'after' });
  await host.writeFile(after, testWord, 0o600);
  scene.mark('wroteOnMs', `${name} reads what all guests wrote before, and can write`);
  await mustRun(host, ['rm', '-f', after, ...lab.guests.map((writer) => fileOf(lab, writer))]);
}

/** Checks that a guest is off, and that the fencing host can power it on. @param asker the guest that asks for it. Undefined if none does */
async function powerOn(scene: Scene, loser: Guest, asker: Guest | undefined): Promise<void> {
  const { fencing } = driversFor(scene.lab);
  if ((await scene.domainOf(loser)) !== '') throw new Failed('fencing', `${loser.name} is not off`);
  // A guest that the cluster powered off stays off until `lab up` starts it.
  if (!asker || !fencing.powersOn) return;
  const argv = fencing.request(scene.lab, loser, 'on');
  const { code, stderr, stdout } = await fencing.run(scene.host(asker.name), argv);
  const domain = await scene.domainOf(loser);
  const request = `${argv[0]} -o on`;
  if (code !== 0 || domain === '')
    throw new Failed('fencing', `${request} ended with ${code}: ${(stderr || stdout).trim()}`);
  scene.mark('onMs', `${request}: the domain of ${loser.name} is ${domain} now`);
}

/** Checks that all guests are in the cluster, and that exactly the fenced ones have booted again. */
async function rejoin(scene: Scene, { anyVictim, victims, survivor }: FenceTrial): Promise<string> {
  const losers = anyVictim ? [String(scene.measured.fenced)] : victims.map(({ name }) => name);
  await scene.assertAllOnline(survivor, 'not online');
  scene.mark('rejoinedMs', `all of ${scene.lab.guests.map(({ name }) => name).join(', ')} are in the cluster`);
  for (const [guest, { boot }] of scene.before) {
    const { name } = guest;
    const isSameBoot = (await scene.bootIdOf(guest)) === boot;
    scene.tell(`${name} ${isSameBoot ? 'has not rebooted' : 'has rebooted'} (boot id)`);
    if (isSameBoot === losers.includes(name))
      throw new Failed('fencing', `${name} ${isSameBoot ? 'never went down' : 'went down as well'}, by its boot id`);
  }
  if (losers.length === 0) return 'no guest has rebooted';
  const are = losers.length > 1 ? 'are' : 'is';
  return `${losers.join(' and ')} booted again and ${are} back in the cluster, ${Math.round(scene.time / 1000)} s after it began`;
}
