import { faults } from '../../faults/all.ts';
import type { Command } from '../../faults/begun.ts';
import { type Guest, type Lab, type LabHost, linkPrefix } from '../../config/lab.ts';
import type { Stage } from '../experiment.ts';
import { badTrial, type Disturbance } from '../fence-trials/disturbance.ts';
import { goesDown, goesOn, knowsOfFencing, noticingLoss } from '../fence-trials/reactions.ts';
import { mustHappen, type Witness } from '../fence-trials/witness.ts';

const mustMove = 'its guests must start on another host, and the cluster must fence them';

/** `--host HOST`: a host that lab made loses its power. @throws BadInput */
export function hostPower(lab: Lab, host: LabHost): Disturbance {
  const { victims, ...roles } = rolesOn(lab, host);
  const harm = faults.power.harm({ lab, id: '', words: [host.name], options: {} });
  const begin = harm.on.map((machine): Command => [machine, harm.begin]);
  return {
    ...roles,
    name: `power-${host.name}`,
    title: `Cut the power of ${host.name}`,
    says: `${host.name} loses its power; ${mustMove}`,
    begin,
    async play(witness, stage) {
      await witness.run(begin);
      await startElsewhere(witness, stage, victims);
    },
  };
}

/** `--split-hosts`: two hosts do not reach each other. The first one has the second fenced. @throws BadInput */
export function splitHosts(lab: Lab): Disturbance {
  const [, host] = lab.hosts;
  if (!host || lab.hosts.length !== 2)
    throw badTrial(`found ${lab.hosts.length} hosts, expected two for --split-hosts`, 'with more: --host HOST');
  const { victims, ...roles } = rolesOn(lab, host);
  // Switches the network card that leads to the second host.
  const link = (state: 'up' | 'down'): Command => [
    roles.survivor.host,
    ['ip', 'link', 'set', 'dev', `${linkPrefix}${host.name}`, state],
  ];
  const cut = { begin: [link('down')], end: [link('up')] };
  return {
    ...roles,
    name: 'split-hosts',
    title: 'Cut the network between the hosts',
    says: `the hosts cannot reach each other; one must have ${host.name} fenced, and ${mustMove}`,
    begin: cut.begin,
    play: (witness, stage) => witness.during(cut, () => startElsewhere(witness, stage, victims)),
  };
}

/** The victims and the survivor of a trial that stops a whole host. @throws BadInput */
function rolesOn(lab: Lab, { name }: LabHost) {
  if (lab.hostCluster === 'none')
    throw badTrial(
      'found hosts that are no cluster, so the guests of a lost host stay off',
      'make the hosts a cluster: hostCluster: pacemaker',
    );
  if (!lab.machine) throw badTrial(`found ${name}, which lab did not make`, 'switch it off yourself, then: lab up');
  const victims = lab.guests.filter((guest) => guest.host === name);
  const survivor = lab.guests.find((guest) => guest.host !== name);
  if (victims.length === 0 || !survivor)
    throw badTrial(`found ${name}, which has ${survivor ? 'no' : 'all'} guests`, 'move one: lab move GUEST HOST');
  return { victims, victim: victims[0], survivor, loses: victims.map((guest) => guest.name).join(' and ') };
}

/** The guests of the lost host go down, start on another host, and are fenced. @throws Anomaly */
function startElsewhere(witness: Witness, stage: Pick<Stage, 'judge'>, victims: readonly Guest[]): Promise<void> {
  const others = witness.lab.guests.filter((guest) => !victims.includes(guest));
  return noticingLoss(witness, others, async () => {
    const loser = await goesDown(witness, victims);
    witness.losers = victims.map(({ name }) => name);
    for (const guest of victims) {
      const late = `${guest.name} did not start on another host`;
      const domain = await mustHappen('cluster of the hosts', late, () => witness.domainOf(guest));
      witness.mark('startedMs', `the domain of ${guest.name} is ${domain} now`);
    }
    await knowsOfFencing(witness, loser);
    await goesOn(witness, stage);
  });
}
