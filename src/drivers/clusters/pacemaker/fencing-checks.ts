import {
  broken,
  chaptersAgain,
  type Check,
  check,
  commandCure,
  type Cure,
  firstLine,
  holds,
  readGuests,
  type Result,
  unknown,
} from '../../../checks/check.ts';
import { quote } from '../../../hosts/quote.ts';
import { firstGuest, type Lab, type LabOnHost } from '../../../lab/lab.ts';
import { certain } from '../../../model/certain.ts';
import type { Readers } from '../../../model/step.ts';
import type { FenceAgent } from '../../fencing/fencing-driver.ts';
import { chapterIds } from '../../../../recipes/ids.ts';
import { configurationOf, isFalse, missingFromCib, property, valuesIn } from './cib.ts';
import { type ClusterState, crmMon } from './crm-mon.ts';
import { fencerIsLost, restart } from './fencer.ts';
import { devicesOutside } from './users-devices.ts';
import { fencingResources, wantedFencing } from './wanted-resources.ts';

const configureIt = chaptersAgain('configure fencing as lab does', chapterIds.cluster);

/** The cure that sets a property of the cluster. `lab up` does not change existing values, because people may have set them. */
const set = (lab: Lab, name: string, value: string): Cure =>
  commandCure(`set ${name}`, firstGuest(lab).name, ['crm_attribute', '--name', name, '--update', value]);

/** The cure that removes a fence device of people. `lab doctor --fix` does not run it, because lab did not make the device. */
function removal(lab: Lab, id: string): Cure {
  const xpath = `//configuration//*[@id="${id}" or @rsc="${id}" or contains(concat(",", @devices, ","), ",${id},")]`;
  const command = quote(['cibadmin', '--delete-all', '--force', '--xpath', xpath]);
  return { says: 'remove the device with its constraints and levels', command, where: firstGuest(lab).name };
}

/** Checks the cluster's configuration and state. Both come from the first guest on which pacemaker runs. */
const pacemakerCheck = (
  layer: string,
  lab: LabOnHost,
  judge: (cib: string, state: ClusterState, readers: Readers) => Result | Promise<Result>,
): Check =>
  check(layer, lab, async (readers) => {
    const { answers } = await readGuests(lab, readers, (guest) =>
      Promise.all([guest.read(['cibadmin', '-Q']), crmMon(guest)]),
    );
    for (const { answer } of answers) {
      const [cib, state] = answer;
      if (cib.code === 0 && state) return judge(cib.stdout, state, readers);
    }
    return unknown(firstLine(answers[0]?.answer[0].stderr ?? '') || 'pacemaker runs on no guest');
  });

/**
 * The ids of the fencing resources that should run, but do not. The resource that fences a guest cannot run on that guest or on a guest in
 * standby. If no other guest is left, it need not run.
 */
export function stoppedFencing(lab: Lab, agents: readonly FenceAgent[], state?: ClusterState): readonly string[] {
  const { runs, standby = [] } = state ?? {};
  return fencingResources(lab, agents).flatMap(({ id, guest }) => {
    const canRun = lab.guests.some(({ name }) => name !== guest.name && !standby.includes(name));
    return canRun && !runs?.get(id)?.length ? id : [];
  });
}

/** The cluster has the fencing configuration of the lab, and all fencing resources run. */
export const fencingRuns = (lab: LabOnHost, agents: readonly FenceAgent[]): Check =>
  pacemakerCheck('fencing resources', lab, async (cib, state, readers) => {
    const whereOf = (id: string) => state.runs.get(id)?.[0];
    const saw = fencingResources(lab, agents)
      .map(({ id }) => {
        const where = whereOf(id);
        return where ? `${id} on ${where}` : `${id} stopped`;
      })
      .join(', ');
    if (isFalse(property(valuesIn(cib), 'stonith-enabled'))) {
      const says = 'fencing is switched off in the cluster (stonith-enabled)';
      return broken(saw, { name: 'stonith-disabled', says, cure: set(lab, 'stonith-enabled', 'true') });
    }
    // `missingFromCib` returns lines of XML. Ignore delays and timeouts here, because delaysAndTimeOuts (below) reports them.
    const missing = missingFromCib(cib, wantedFencing(lab, agents, cib)).find(
      (line) => !/^<op |delay|timeout/.test(line),
    );
    if (missing) {
      const says = `the cluster’s fencing is not configured as lab does it: it lacks ${missing}`;
      const because = (name: string) => broken(saw, { name, says, cure: configureIt });
      if (missing.startsWith('<primitive')) return because('fencing-resource-missing');
      return missing.startsWith('<rsc_location') ? because('fencing-on-itself') : because('fencing-parameters-differ');
    }
    const [outside] = devicesOutside(lab, configurationOf(cib));
    if (outside) return broken(saw, { name: 'device-outside', says: outside.why, cure: removal(lab, outside.id) });
    const [stopped] = stoppedFencing(lab, agents, state);
    if (stopped !== undefined) {
      const guest = certain(lab.guests[0], 'the first guest').name;
      const cleanup = `lab ssh ${guest} -- crm_resource --cleanup --resource ${stopped}`;
      return broken(saw, {
        name: 'fencing-resource-stopped',
        says: [`${stopped} does not run`, ...state.failed].join('; '),
        cure: { says: 'let the cluster try again', command: cleanup },
      });
    }
    const { answers } = await readGuests(lab, readers, fencerIsLost);
    const lost = answers.find(({ answer }) => answer)?.guest.name;
    if (lost === undefined) return holds(saw, 'each guest is fenced by another');
    return broken(saw, {
      name: 'fencer-without-configuration',
      says: `the fencer of ${lost} started without the cluster’s configuration, so the shared disk would hang after a fencing`,
      cure: { says: 'restart pacemaker', command: restart.argv.join(' '), where: lost, change: restart },
    });
  });

const units: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3600 };

/** Converts `120s`, `2min` or `30` to seconds. */
export function seconds(text = ''): number {
  const [, number = '0', unit = 's'] = /^\s*(\d+)\s*(ms|s|m|h)?/.exec(text) ?? [];
  return Number(number) * (units[unit] ?? 1);
}

/**
 * Checks that one of two nodes waits before it fences the other. Otherwise both would fence each other when they lose contact. Also checks
 * that the cluster waits longer for a fencing than the fence agents can take.
 */
export const delaysAndTimeOuts = (lab: LabOnHost, agents: readonly FenceAgent[]): Check =>
  pacemakerCheck('delays and time-outs', lab, (cib) => {
    const values = valuesIn(cib);
    const delays = fencingResources(lab, agents).map(({ id, level }) => {
      const delay = seconds(values.get(`${id}-instance_attributes-pcmk_delay_base`));
      return { id, level, delay };
    });
    const saw = `delays ${delays.map(({ id, delay }) => `${id} ${delay} s`).join(', ')}`;
    const areEqual = delays.some(({ id, level, delay }) =>
      delays.some((other) => other.id !== id && other.level === level && other.delay === delay),
    );
    if (lab.guests.length === 2 && areEqual) {
      const says =
        'two nodes that lose each other would fence each other at the same moment, because neither waits longer';
      return broken(saw, { name: 'no-delay', says, cure: configureIt });
    }
    // Without the property, Pacemaker waits 60 s.
    const clusterTimeout = seconds(property(values, 'stonith-timeout') ?? '60s');
    const longest = agents.reduce((sum, { timeout }) => sum + timeout, Math.max(...delays.map(({ delay }) => delay)));
    const times = `${saw}; the agent takes ${longest} s at most, the cluster waits ${clusterTimeout} s`;
    if (longest < clusterTimeout) return holds(times, 'one node survives a split');
    const says = `the cluster waits ${clusterTimeout} s for a fencing (stonith-timeout), but ${agents.map(({ name }) => name).join(' and ')} with the delay may take ${longest} s`;
    const cure = set(lab, 'stonith-timeout', `${longest * 3}s`);
    return broken(times, { name: 'time-out-too-short', says, cure });
  });
