import { getDrivers } from '../../../drivers/index.ts';
import type { Lab } from '../../../config/lab.ts';
import type { AgentScenario } from '../scenario.ts';
import { serviceScenarios } from './service.ts';
import { clusterScenarios } from './cluster.ts';
import { agentScenarioGroupName } from '../../history/scenario-names.ts';
import { lifecycleScenarios } from './agent/lifecycle.ts';
import { crashScenarios } from './agent/crashes.ts';
import { obstacleScenarios } from './agent/obstacles.ts';
import { promotionScenarios } from './agent/promotion.ts';

/** The agent scenarios in run order, keyed by `--only` name. */
export const agentScenarios: Readonly<Record<string, AgentScenario>> = {
  ...lifecycleScenarios,
  ...crashScenarios,
  ...obstacleScenarios,
  ...promotionScenarios,
};

/** The pseudo-scenario that predicts failovers and warns about configuration risks. */
export const risksScenarioName = 'risks';

/** The pseudo-scenario that reports a cluster as unhealthy before any fault. It is part of every run. */
export const initialHealthScenarioName = 'initial-health';

/** Returns the valid `--only` values for a lab. */
export const listScenarioNames = (lab: Lab): readonly string[] =>
  getDrivers(lab).cluster.service
    ? Object.keys(serviceScenarios)
    : [...Object.keys(agentScenarios), ...Object.keys(clusterScenarios), risksScenarioName, agentScenarioGroupName];
