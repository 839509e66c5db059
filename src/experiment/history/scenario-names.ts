/** The `--only` name that selects all agent scenarios. */
export const agentScenarioGroupName = 'agents';
