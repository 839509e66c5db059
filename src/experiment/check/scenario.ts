import type { ClusterService } from '../clusters/services.ts';
import type { FaultCommandArgs } from '../run/run-fault-test.ts';
import type { AgentUnderTest } from './agents/agent-under-test.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';

interface ScenarioInfo {
  /** The document that the rule is based on. */
  readonly source: string;
  /** A short label for the list of coverage gaps. */
  readonly title: string;
}

/** A fault injected into a running cluster, which must then satisfy the checkers in verdict/checkers/. */
export interface ClusterScenario extends ScenarioInfo {
  /**
   * Describes the expected behaviour.
   * @param moves - `fails over`, or `keeps running` for a resource that is active on several guests
   */
  message(guest: string, moves: string, target: string): string;
  /** Returns the fault to inject, given the guest where the service is active. */
  fault(guest: string, service: ClusterService, target: string): FaultCommandArgs;
  /**
   * Returns the primitives, units or networks to run the scenario against, or a reason to skip it. If omitted, the
   * scenario runs once.
   */
  readonly targets?: (service: ClusterService, tested: ClusterUnderTest) => readonly string[] | string;
  /** Returns the guests to fault simultaneously, instead of the one where the service is active. */
  readonly victims?: (target: string, nodes: readonly string[]) => readonly string[];
  /** Set if the fault makes the nodes fence each other. The service's node should then be the one that loses. */
  readonly startsFenceRace?: true;
  /** Returns how many injections it takes before the resource must move. */
  readonly repetitions?: (service: ClusterService, target: string) => number;
  /** The simpler scenarios whose steps this one includes. It is skipped if one of them has failed. */
  readonly buildsOn?: readonly string[];
  /** The usual remedy if the scenario fails. */
  readonly hint?: string;
  /**
   * Returns faults to inject together after the recovery. They then determine the verdict.
   * @param active - the guests where the service is active after the recovery
   */
  readonly followUpFaults?: (
    guest: string,
    nodes: readonly string[],
    active: readonly string[],
  ) => readonly FaultCommandArgs[];
  /** Set if the scenario must start from the state that the previous one left. */
  readonly followsPrevious?: true;
  /** Set if the fault may leave the guest damaged. */
  readonly leavesDirty?: true;
}

/** A test of a resource agent. The agent is called directly, so no node is fenced. */
export interface AgentScenario extends ScenarioInfo {
  /** What the scenario does. */
  readonly message: string;
  /** The expected behaviour, for docs/reference/scenarios.md. */
  readonly expectation: string;
  /** Set if the remaining scenarios are pointless once this one fails. */
  readonly isPrerequisite?: true;
  /** Restricts the scenario to resources that have processes or are promotable. */
  readonly needs?: 'processes' | 'promotion';
  /** Set if the group's preceding primitives must be stopped. */
  readonly runsAlone?: true;
  /** @throws AgentViolationError, NotApplicableError, AgentNeedsClusterError */
  run(agent: AgentUnderTest): Promise<void>;
}
