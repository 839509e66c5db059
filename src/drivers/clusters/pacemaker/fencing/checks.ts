import {
  brokenResult,
  type Problem,
  createRerunChaptersFix,
  type DoctorCheck,
  createDoctorCheck,
  createCommandFix,
  type Fix,
  getFirstLine,
  okResult,
  readFromAllGuests,
  type DoctorCheckResult,
  unknownResult,
} from '../../../checks/check.ts';
import { quoteArgv } from '../../../../model/quote.ts';
import { getPrimaryGuest, getGuestByName, type Lab, type LabOnHost } from '../../../../config/lab.ts';
import { assertDefined } from '../../../../util/assert-defined.ts';
import type { HostReaders } from '../../../../model/step.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { chapterIds } from '../../../../model/ids.ts';
import { parseCibConfiguration, findMissingCibLines, getClusterProperty, parseCibValues } from '../cib.ts';
import { parseCibDurationMs } from '../cib-attributes.ts';
import { getEffectiveProperties } from '../cluster/properties.ts';
import { createPropertyFix } from '../cluster/property-fix.ts';
import { listFailuresOf, type PacemakerState, readPacemakerState } from '../crm-mon.ts';
import { stripDelayNodeNames } from './delay.ts';
import { isFencerUnconfigured, restartPacemakerCommand } from './fencer.ts';
import { listExternalFenceDevices } from './user-devices.ts';
import { listFencingResources, renderFencingCibConfig } from '../resource-file/desired-resources.ts';
import { detectFencingGap, type FencingContext, type FencingGap, describeFencingGap } from './gaps.ts';
import { createRemoveDeviceFix } from './levels.ts';
import { fencingChecksumProperty } from './checksum.ts';
import { findGuestsWithLabFencing, createFencingContext } from './steps.ts';
import { usesManagedFencing } from '../resource-file/scan.ts';
import { labUp } from '../../../../model/hint.ts';

const restoreFencingFix = createRerunChaptersFix("restore lab's fencing configuration", chapterIds.cluster);

/** Returns the name under which a CIB sets a property. Pacemaker may not know another one, or rank it lower. */
const getNameInEffect = (cib: string, name: string): string =>
  getEffectiveProperties(parseCibConfiguration(cib)).get(name)?.name ?? name;

/**
 * Creates a check that evaluates the CIB and cluster state from the first guest that is running Pacemaker.
 * @param agents - the agents used by lab's fence devices
 */
const pacemakerCheck = (
  layer: string,
  lab: LabOnHost,
  agents: readonly FenceAgent[],
  evaluate: (
    cib: string,
    cluster: FencingContext,
    readers: HostReaders,
  ) => DoctorCheckResult | Promise<DoctorCheckResult>,
): DoctorCheck =>
  createDoctorCheck(layer, lab, async (readers) => {
    const { answers } = await readFromAllGuests(lab, readers, (guest) =>
      Promise.all([guest.read(['cibadmin', '-Q']), readPacemakerState(guest, { withAllFailCounts: true })]),
    );
    const reachable = answers.map(({ guest }) => guest.name);
    for (const { answer } of answers) {
      const [cib, state] = answer;
      if (cib.code === 0 && state)
        return evaluate(cib.stdout, createFencingContext(readers, lab, agents, state, reachable), readers);
    }
    return unknownResult(getFirstLine(answers[0]?.answer[0].stderr ?? '') || 'Pacemaker is not running on any guest');
  });

/** Returns the fix for a node that no device can fence. */
function addDeviceFix({ lab, agents: [agent] }: FencingContext, node: string): Fix {
  if (lab.cluster.stack !== 'none') {
    const message = `apply your resource file (cluster.resources) once it has a fence device for ${node}`;
    return usesManagedFencing(lab) ? restoreFencingFix : { message, command: labUp };
  }
  const { name, options } = assertDefined(agent, 'a fence agent');
  const values = { pcmk_host_map: `${node}:${node}`, ...options(lab, getGuestByName(lab, node)) };
  const args = Object.entries(values).map(([key, value]) => `${key}=${value}`);
  const command = quoteArgv(['pcs', 'stonith', 'create', `fence-${node}`, name, ...args]);
  return { message: 'add a fence device, for example with pcs', command, where: getPrimaryGuest(lab).name };
}

/** Returns the fix for a stopped device. */
const retryDeviceFix = (lab: Lab, id: string): Fix =>
  !usesManagedFencing(lab)
    ? createCommandFix('retry starting the fence device', getPrimaryGuest(lab).name, [
        'crm_resource',
        '--cleanup',
        '--resource',
        id,
      ])
    : createRerunChaptersFix('retry starting the fence device', chapterIds.cluster);

async function detectConfigDrift(lab: Lab, agents: readonly FenceAgent[], cib: string, cluster: FencingContext) {
  const fenced = await findGuestsWithLabFencing(lab, cluster);
  if (fenced.length === 0) return undefined;
  // These are lines of XML. Ignore delays and timeouts, which `fenceTimingCheck` covers.
  const lines = findMissingCibLines(cib, renderFencingCibConfig(lab, agents, cib, fenced)).filter(
    (line) => !/^<op |delay|timeout/.test(line) && !line.includes(fencingChecksumProperty),
  );
  const missing = lines.find((line) => line.startsWith('<primitive')) ?? lines[0];
  if (missing === undefined) return undefined;
  const message = `the cluster's fencing configuration is missing ${missing}`;
  const toCause = (name: string): Problem => ({ name, message, fix: restoreFencingFix });
  if (missing.startsWith('<primitive')) return toCause('fencing-resource-missing');
  return missing.startsWith('<rsc_location') ? toCause('fencing-on-itself') : toCause('fencing-parameters-differ');
}

/** Checks that some device, lab's or the user's, can fence every node, and that lab's devices match lab.yaml. */
export const fencingResourcesCheck = (lab: LabOnHost, agents: readonly FenceAgent[]): DoctorCheck =>
  pacemakerCheck('fencing resources', lab, agents, async (cib, cluster, readers) => {
    const { fenceDevices, fencing } = cluster.state;
    const locations = fenceDevices.map((id) => (fencing[id] ? `${id} on ${fencing[id]}` : `${id} stopped`));
    const observed = locations.join(', ') || 'the cluster has no fence devices';
    const disabled = findDisabledFencingCause(lab, cib, cluster.state);
    const cause =
      disabled ??
      (await detectConfigDrift(lab, agents, cib, cluster)) ??
      findExternalDeviceCause(lab, cib) ??
      (await detectGapCause(cluster)) ??
      (await detectUnconfiguredFencer(lab, readers));
    if (!cause) return okResult(observed, 'a fence device is configured for each guest');
    return brokenResult(disabled ? `${observed}; ${cause.message}` : observed, cause);
  });

function findDisabledFencingCause(lab: Lab, cib: string, { switchedOff }: PacemakerState): Problem | undefined {
  const isOff = (property: string) => switchedOff.some(({ name }) => name === property);
  if (isOff('stonith-enabled')) {
    const property = getNameInEffect(cib, 'stonith-enabled');
    const message = `fencing is disabled in the cluster (${property}=false)`;
    return { name: 'stonith-disabled', message, fix: createPropertyFix(lab, property, 'true') };
  }
  if (!isOff('maintenance-mode')) return undefined;
  const message = 'the cluster is in maintenance mode and will not fence failed nodes';
  return { name: 'maintenance-mode', message, fix: createPropertyFix(lab, 'maintenance-mode', 'false') };
}

function findExternalDeviceCause(lab: Lab, cib: string): Problem | undefined {
  const [external] = listExternalFenceDevices(lab, parseCibConfiguration(cib));
  return (
    external && {
      name: 'device-outside',
      message: external.why,
      fix: createRemoveDeviceFix(external.id, getPrimaryGuest(lab).name),
    }
  );
}

async function detectGapCause(cluster: FencingContext): Promise<Problem | undefined> {
  const gap = await detectFencingGap(cluster);
  return gap && toFencingGapCause(cluster, gap);
}

/** Adds a name and a fix to the reason why a node cannot be fenced. */
export function toFencingGapCause(cluster: FencingContext, gap: FencingGap): Problem {
  if ('cause' in gap) return gap.cause;
  if (gap.is === 'missing')
    return { name: 'fencing-resource-missing', message: describeFencingGap(gap), fix: addDeviceFix(cluster, gap.node) };
  const failures = gap.ids.flatMap((id) => listFailuresOf(cluster.state, id));
  const message = [describeFencingGap(gap), ...failures].join('; ');
  return {
    name: 'fencing-resource-stopped',
    message,
    fix: retryDeviceFix(cluster.lab, assertDefined(gap.ids[0], 'a stopped device')),
  };
}

async function detectUnconfiguredFencer(lab: Lab, readers: HostReaders): Promise<Problem | undefined> {
  const { answers } = await readFromAllGuests(lab, readers, isFencerUnconfigured);
  const affectedGuest = answers.find(({ answer }) => answer)?.guest.name;
  if (affectedGuest === undefined) return undefined;
  return {
    name: 'fencer-without-configuration',
    message:
      `the fencer on ${affectedGuest} started without the cluster configuration, ` +
      'so the shared disk would hang after a node is fenced',
    fix: {
      message: 'restart Pacemaker',
      command: restartPacemakerCommand.argv.join(' '),
      where: affectedGuest,
      change: restartPacemakerCommand,
    },
  };
}

/** Converts a CIB duration to seconds. For a list such as `5s;0s`, uses the first entry. */
export const parseCibSeconds = (text = ''): number => (parseCibDurationMs(text.split(';')[0]) ?? 0) / 1000;

/** Only checks that some delay is set, because the speed and order of user-defined devices are unknown. */
function checkUserDelays({ guests }: Lab, cib: string): DoctorCheckResult {
  const hasDelay = /name="(pcmk_delay_(base|max)|delay|priority-fencing-delay)" value="(?!([^"]*:)?0s?")/.test(cib);
  const risk =
    '; no device has a delay (pcmk_delay_base), so the nodes may fence each other during a network partition';
  return unknownResult(
    `timeouts are not checked for user-defined fence devices${guests.length === 2 && !hasDelay ? risk : ''}`,
  );
}

/**
 * Checks that a two-node cluster has unequal fencing delays, so that the nodes do not fence each other during a
 * partition. Also checks that stonith-timeout exceeds the time that the fence agents may take.
 */
export const fenceTimingCheck = (lab: LabOnHost, agents: readonly FenceAgent[]): DoctorCheck =>
  pacemakerCheck('delays and timeouts', lab, agents, (cib, { state }) => {
    const managedDevices = listFencingResources(lab, agents).filter(({ id }) => state.fenceDevices.includes(id));
    if (managedDevices.length === 0 || !usesManagedFencing(lab)) return checkUserDelays(lab, cib);
    const values = parseCibValues(cib);
    const delays = managedDevices.map(({ id, level }) => {
      const delay = parseCibSeconds(stripDelayNodeNames(values.get(`${id}-instance_attributes-pcmk_delay_base`)));
      return { id, level, delay };
    });
    const observed = `delays: ${delays.map(({ id, delay }) => `${id} ${delay} s`).join(', ')}`;
    const areEqual = delays.some(({ id, level, delay }) =>
      delays.some((other) => other.id !== id && other.level === level && other.delay === delay),
    );
    if (lab.guests.length === 2 && areEqual) {
      const message =
        'both nodes have the same fencing delay, so they would fence each other during a network partition';
      return brokenResult(observed, { name: 'no-delay', message, fix: restoreFencingFix });
    }
    // Pacemaker's default is 60 s.
    const clusterTimeout = parseCibSeconds(getClusterProperty(values, 'stonith-timeout') ?? '60s');
    const maxFenceSeconds = agents.reduce(
      (sum, { timeout }) => sum + timeout,
      Math.max(...delays.map(({ delay }) => delay)),
    );
    const property = getNameInEffect(cib, 'stonith-timeout');
    const timings = `${observed}; fencing takes up to ${maxFenceSeconds} s, ${property} is ${clusterTimeout} s`;
    if (maxFenceSeconds < clusterTimeout) return okResult(timings, 'one node will survive a network partition');
    const message =
      `${property} is ${clusterTimeout} s, ` +
      `but ${agents.map(({ name }) => name).join(' and ')} ` +
      `may take up to ${maxFenceSeconds} s, including the fencing delay`;
    const fix = createPropertyFix(lab, property, `${maxFenceSeconds * 3}s`);
    return brokenResult(timings, { name: 'timeout-too-short', message, fix });
  });
