import type { Lab } from '../../../../config/lab.ts';
import type { HostReaders } from '../../../../model/step.ts';
import { quoteShellWord } from '../../../../model/quote.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import {
  type ClusterProblem,
  createHealthCheckProblem,
  createMissingNodeProblem,
  createPartialBuildProblem,
} from '../../problems.ts';
import { getClusterProperty, parseCibConfiguration, parseCibValues, readCib } from '../cib.ts';
import { createRevertFix } from '../cluster/property-fix.ts';
import { type PacemakerState, readPacemakerState } from '../crm-mon.ts';
import { detectFencingGaps, type FencingContext, mergeFencingGaps } from '../fencing/gaps.ts';
import { toFencingGapCause } from '../fencing/checks.ts';
import { createFencingContext } from '../fencing/steps.ts';
import { readFailedHealthChecks } from './health.ts';
import { isMentionedInResourceFile } from '../resource-file/scan.ts';
import { readBlockedResources } from './held-back.ts';
import { isUnreadyReplicaAccepted, listReplicaProblems } from './replicas.ts';
import { addUnscoredSuccessors } from './successors.ts';
import { isLeftoverBan, listResourceProblems } from './resource-problems.ts';

/** The doctor's names for the settings that disable fencing. */
const fencingSwitches: Readonly<Record<string, string>> = {
  'stonith-enabled': 'stonith-disabled',
  'maintenance-mode': 'maintenance-mode',
};

/** Lists what the user has switched off. These are only warnings, since a lab is for experimenting. */
function listSettingWarnings(lab: Lab, state: PacemakerState, where: string): readonly ClusterProblem[] {
  const { switchedOff, standby, fenceDevices, disabled } = state;
  const common = { severity: 'warning', area: 'resources' } as const;
  return [
    ...switchedOff.map((setting): ClusterProblem => {
      const { name, message } = setting;
      const subject = fencingSwitches[name] ? ({ name: fencingSwitches[name], area: 'fencing' } as const) : { name };
      return { ...common, ...subject, message, fix: createRevertFix(lab, setting, where) };
    }),
    ...standby.map((node) => ({
      ...common,
      name: 'standby',
      message: `${node} is in standby and cannot run resources`,
      fix: { message: 'bring it back online', command: `crm_standby --node ${quoteShellWord(node)} --delete`, where },
    })),
    ...fenceDevices
      .filter((id) => disabled.includes(id))
      .map((id) => ({ ...common, name: 'resource-disabled', message: `fence device ${id} is disabled` })),
  ];
}

/** Pacemaker leaves a degraded resource running, so this is only a warning. */
export const listDegradedWarnings = ({ degraded }: PacemakerState): readonly ClusterProblem[] =>
  degraded.map(({ resource, node, reason }) => ({
    name: 'resource-degraded',
    area: 'resources',
    severity: 'warning',
    isRisk: true,
    message: `${resource} is degraded on ${node}${reason && `: ${reason}`}`,
  }));

async function readFencingProblems(cluster: FencingContext): Promise<readonly ClusterProblem[]> {
  const { lab, state } = cluster;
  // A cluster that the user is building may have no fence devices yet.
  const isUnconfigured = lab.cluster.stack === 'none' && state.fenceDevices.length === 0;
  if (isUnconfigured) return [];
  const isDisabled = state.switchedOff.some(({ name }) => name === 'stonith-enabled');
  return mergeFencingGaps(await detectFencingGaps(cluster)).map((gap) => ({
    ...toFencingGapCause(cluster, gap),
    area: 'fencing',
    severity: isDisabled ? 'warning' : 'error',
  }));
}

/** Lists the parts of lab.yaml that have never been applied to a CIB. `planCibUpdate` records those that have. */
export function listUnappliedParts({ storage, resources }: Lab, cib: string): readonly ClusterProblem[] {
  const values = parseCibValues(cib);
  const isApplied = (name: string) => getClusterProperty(values, `lab-${name}`) !== undefined;
  // Every cluster that lab creates has this property, so one without it was built by the user.
  if (!isApplied('fencing')) return [];
  return [
    ...(storage && !isApplied('storage') ? ['the shared disk has not been set up'] : []),
    ...(resources && !isApplied('resources') ? [`${resources.name} has not been applied`] : []),
  ].map(createPartialBuildProblem);
}

/** Implements `ClusterReader.readProblems`. */
export async function readPacemakerProblems(
  readers: HostReaders,
  lab: Lab,
  agents: readonly FenceAgent[],
  members: readonly string[],
): Promise<readonly ClusterProblem[]> {
  const node = readers.host.name;
  const [state, cib, failedChecks] = await Promise.all([
    readPacemakerState(readers.host, { withAllFailCounts: true }),
    readCib(readers.host),
    lab.cluster.health === undefined
      ? []
      : readFailedHealthChecks(
          readers,
          lab.guests.filter(({ name }) => members.includes(name)),
        ),
  ]);
  if (!state) return [createMissingNodeProblem(`Pacemaker is not responding on ${node}`)];
  const isInResourceFile = (text: string) => isMentionedInResourceFile(lab, text);
  const blocked = await readBlockedResources(readers.host, state, cib, (id) => isLeftoverBan(id, isInResourceFile));
  const configuration = parseCibConfiguration(cib);
  const canRejoin = Boolean(lab.cluster.rejoin?.length);
  return [
    ...listSettingWarnings(lab, state, node),
    ...(await readFencingProblems(createFencingContext(readers, lab, agents, state, members))),
    ...listUnappliedParts(lab, cib),
    ...listResourceProblems({ node, state, configuration, ...blocked, isInResourceFile, canRejoin }),
    ...listReplicaProblems(await addUnscoredSuccessors(readers.host, state), node, isUnreadyReplicaAccepted(lab)),
    ...listDegradedWarnings(state),
    ...failedChecks.map(createHealthCheckProblem),
  ];
}
