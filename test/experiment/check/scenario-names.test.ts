import { expect, onTestFinished, test, vi } from 'vitest';
import { createJsonCheckView } from '../../../src/cli/reporters/check.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { renderCheckJunit } from '../../../src/experiment/check/check-junit.ts';
import { initialHealthScenarioName, listScenarioNames } from '../../../src/experiment/check/scenarios/all.ts';
import { buildRecord, listResults } from '../verdict/records.ts';

/** The scenarios of a Pacemaker lab. Users' scripts depend on these names (docs/reference/stability.md). */
const stableNames = `
  initial-health risks agents meta-data inactive-resource start-stop stop-twice start-twice killed undetected-crash
  main-process-dies worker-dies manual-removal mount-busy missing-files pid-reused port-in-use hangs promote-demote
  stop-promoted promoted-dies standby move each-guest crash repeated-crash unplug power failback pause corosync-dies
  stop-cluster partition disk-errors`
  .trim()
  .split(/\s+/);

test('no scenario has lost its name', () => {
  const names = [initialHealthScenarioName, ...listScenarioNames(parseLab('guests: 2', 'lab.yaml'))];

  expect(names).toEqual(expect.arrayContaining(stableNames));
});

test('--json and --junit report a scenario under the name that --only accepts', () => {
  const results = listResults([buildRecord('missing-files', [])]);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const fix = { message: 'add a monitor', verifiedWith: 'initial-health' };

  for (const result of results) createJsonCheckView().onEvent({ ...result, repeats: 'port-in-use', fix });

  expect(JSON.parse(String(write.mock.calls[0]?.[0]))).toMatchObject({
    scenario: 'missing-files',
    repeats: 'port-in-use',
    fix,
  });
  expect(renderCheckJunit(results, [])).toContain(' missing-files"');
});
