import { expect, onTestFinished, test, vi } from 'vitest';
import { createJsonCheckView } from '../../../src/cli/reporters/check.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { renderCheckJunit } from '../../../src/experiment/check/check-junit.ts';
import { initialHealthScenarioName, listScenarioNames } from '../../../src/experiment/check/scenarios/all.ts';
import { buildRecord, listResults } from '../verdict/records.ts';
import { getStableScenarioName, resolveScenarioAlias } from '../../../src/experiment/history/scenario-names.ts';

/** The names that version 2.0 had for a Pacemaker lab. */
const stableNames = `
  at-first risks agents describes-itself never-ran start-stop stop-twice start-twice killed killed-unnoticed
  main-process-dies worker-dies removed-by-hand mount-busy files-gone pid-reused port-taken hangs promote-demote
  stop-promoted promoted-dies standby move each-guest crash keeps-crashing unplug power failback pause corosync-dies
  stop-cluster partition disk-errors`
  .trim()
  .split(/\s+/);

test.each(stableNames)('%s still names a scenario, and is still its name in machine-readable output', (name) => {
  const current = resolveScenarioAlias(name);

  expect([initialHealthScenarioName, ...listScenarioNames(parseLab('guests: 2', 'lab.yaml'))]).toContain(current);
  expect(getStableScenarioName(current)).toBe(name);
});

test('--json and --junit report a renamed scenario under its older name', () => {
  const results = listResults([buildRecord('missing-files', [])]);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const fix = { message: 'add a monitor', verifiedWith: 'initial-health' };

  for (const result of results) createJsonCheckView().onEvent({ ...result, repeats: 'port-in-use', fix });

  expect(JSON.parse(String(write.mock.calls[0]?.[0]))).toMatchObject({
    scenario: 'files-gone',
    repeats: 'port-taken',
    fix: { ...fix, verifiedWith: 'at-first' },
  });
  expect(renderCheckJunit(results, [])).toContain(' files-gone"');
});
