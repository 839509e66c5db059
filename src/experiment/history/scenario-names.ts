/** The `--only` name that selects all agent scenarios. */
export const agentScenarioGroupName = 'agents';

/** The current name of each scenario that had another name in version 2.0. Version 2 must keep accepting both. */
const currentNames: ReadonlyMap<string, string> = new Map([
  ['at-first', 'initial-health'],
  ['describes-itself', 'meta-data'],
  ['never-ran', 'inactive-resource'],
  ['killed-unnoticed', 'undetected-crash'],
  ['removed-by-hand', 'manual-removal'],
  ['files-gone', 'missing-files'],
  ['port-taken', 'port-in-use'],
  ['keeps-crashing', 'repeated-crash'],
]);

/** Returns the current name of a scenario that the user has typed. Any other text is returned unchanged. */
export const resolveScenarioAlias = (name: string): string => currentNames.get(name) ?? name;

/** Returns a scenario's name in version 2.0, which `--json` and `--junit` keep so that existing scripts still work. */
export const getStableScenarioName = (name: string): string =>
  [...currentNames].find(([, current]) => current === name)?.[0] ?? name;
