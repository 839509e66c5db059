import isPackaged from './is-packaged.sh';
import type { Lab } from '../../config/lab.ts';
import type { Exemption, PolicySettings } from '../history/record.ts';
import { agentScenarioGroupName } from '../history/scenario-names.ts';
import { acceptableViolationTypes } from '../history/violation.ts';
import type { PrimitiveResource } from '../clusters/inspection.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { runToExit } from '../../util/run-or-throw.ts';
import { sh } from '../../model/sh.ts';
import { filterAsync } from '../../util/async-arrays.ts';

/* The exemptions that every command applies to its findings. */

/**
 * Parses `cluster.accept`. A key is `VIOLATION` or `SCENARIO/VIOLATION`. A scenario alone is short for its
 * `split-brain` or, if it tests an agent, its `agent-bug`. An unknown name accepts nothing, and `lab check` rejects it.
 */
export function parseAcceptedRisks(lab: Lab): readonly Exemption[] {
  return Object.entries(lab.cluster.accept ?? {}).flatMap(([key, text]): readonly Exemption[] => {
    const reason = `accepted in lab.yaml: ${text}`;
    const [name = '', scenario] = key.split('/').toReversed();
    const type = acceptableViolationTypes.find((candidate) => candidate === name);
    if (type) return [{ type, scenario, reason }];
    if (name === agentScenarioGroupName) return [{ type: 'agent-bug', reason }];
    return [
      { type: 'split-brain', scenario: name, reason },
      { type: 'agent-bug', scenario: name, reason },
    ];
  });
}

/** Exempts the agents whose failures under direct calls say little about the user's cluster. */
export function listAgentExemptions(
  primitives: readonly PrimitiveResource[],
  packagedAgentIds: readonly string[],
): readonly Exemption[] {
  return primitives.flatMap(({ id: resource, agent }): readonly Exemption[] => {
    if (packagedAgentIds.includes(resource))
      return [{ type: 'agent-bug', resource, reason: 'only a warning because the agent was installed from a package' }];
    if (typeof agent !== 'object' || !agent.getsNotifications) return [];
    const reason =
      "unlike Pacemaker, this test does not call the agent's notify action; " +
      'the failover scenarios show whether the problem also occurs in the cluster';
    return [{ type: 'agent-bug', resource, reason }];
  });
}

/**
 * Returns the IDs of the primitives whose agents were installed from a package and are unmodified.
 * @throws UnreachableError
 */
async function readPackagedAgentIds({ firstNode, resources }: ClusterUnderTest): Promise<readonly string[]> {
  const hasPackagedAgent = async ({ agent }: PrimitiveResource) => {
    if (typeof agent !== 'object') return false;
    const args = agent.file === undefined ? ['--unit', agent.unit ?? ''] : [agent.file];
    return (await runToExit(firstNode, sh(isPackaged, ...args))).code === 0;
  };
  const all = resources.flatMap(({ primitives }) => primitives);
  return (await filterAsync(all, hasPackagedAgent)).map(({ id }) => id);
}

/**
 * Combines the risks that lab.yaml accepts with those that no configuration of the software can avoid.
 * @throws UnreachableError
 */
export async function readPolicySettings(tested: ClusterUnderTest): Promise<PolicySettings> {
  const packagedAgentIds = await readPackagedAgentIds(tested);
  const { scenarios = [], why: reason = '' } = tested.inspection.inherentSplitBrain ?? {};
  const primitives = tested.resources.flatMap((resource) => resource.primitives);
  const exemptions = [
    ...parseAcceptedRisks(tested.context.lab),
    ...scenarios.map((scenario): Exemption => ({ type: 'split-brain', scenario, reason })),
    ...listAgentExemptions(primitives, packagedAgentIds),
  ];
  return { exemptions, packagedAgentIds };
}
