import type { Lab } from '../../config/lab.ts';
import { invalidInput } from '../../model/errors.ts';
import type { PrimitiveResource } from '../clusters/inspection.ts';
import type { Exemption } from '../history/record.ts';
import { violationCategories, type ViolationType } from '../history/violation.ts';
import { resolveScenarioAlias } from '../history/scenario-aliases.ts';
import { agentScenarioGroupName, agentScenarios, listScenarioNames } from './scenarios/all.ts';

/** The violation types that `cluster.accept` may name. Missing data can never be accepted. */
export const acceptableViolationTypes = (Object.keys(violationCategories) as ViolationType[]).filter(
  (type) => !['inconclusive', 'advisory'].includes(violationCategories[type]),
);

/**
 * Parses `cluster.accept`. A key is `VIOLATION` or `SCENARIO/VIOLATION`. A scenario alone is short for its
 * `agent-bug` if it tests an agent, and otherwise for its `split-brain`.
 * @throws InvalidInputError if a key names an unknown scenario or violation
 */
export function parseAcceptedRisks(lab: Lab): readonly Exemption[] {
  const scenarios = listScenarioNames(lab);
  const unknown = (kind: string, name: string, known: readonly string[]) =>
    invalidInput('cluster.accept in lab.yaml', `unknown ${kind} "${name}"; expected one of: ${known.join(', ')}`);
  return Object.entries(lab.cluster.accept ?? {}).map(([typedKey, text]) => {
    const key = typedKey.split('/').map(resolveScenarioAlias).join('/');
    const reason = `accepted in lab.yaml: ${text}`;
    if (scenarios.includes(key)) {
      if (key === agentScenarioGroupName) return { type: 'agent-bug', reason };
      // Without Pacemaker, "killed" is a fault scenario.
      const testsAgent = key in agentScenarios && scenarios.includes(agentScenarioGroupName);
      return { type: testsAgent ? 'agent-bug' : 'split-brain', scenario: key, reason };
    }
    const [name = '', scenario] = key.split('/').toReversed();
    if (scenario !== undefined && !scenarios.includes(scenario)) throw unknown('scenario', scenario, scenarios);
    const type = acceptableViolationTypes.find((candidate) => candidate === name);
    if (!type) throw unknown('violation', name, acceptableViolationTypes);
    return { type, scenario, reason };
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
