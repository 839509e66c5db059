import { afterEach, expect, test, vi } from 'vitest';
import type { CheckRun } from '../../../src/experiment/check/check-run.ts';
import { ScenarioExecutor } from '../../../src/experiment/check/scenario-executor.ts';
import { clusterScenarios } from '../../../src/experiment/check/scenarios/cluster.ts';
import { NoProcessError } from '../../../src/experiment/faults/inject.ts';
import * as faultTest from '../../../src/experiment/run/run-fault-test.ts';
import { LabError } from '../../../src/model/errors.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { parseCibResources, unitXml } from '../clusters/cib-fixture.ts';
import { buildPowerLoss } from '../verdict/measured-record.ts';

/** Creates the executor of a scenario for the service web, which runs on a. */
function createExecutor(name: string): ScenarioExecutor {
  const resources = parseCibResources(unitXml('web', 'nginx'));
  const run = {
    tested: {
      context: {},
      nodes: ['a', 'b'],
      resources,
      observer: { endpoints: [], expectations: [] },
      view: () => Promise.resolve({ online: ['a', 'b'], runs: new Map([['web', ['a']]]) }),
    },
    runner: { events: () => [], loggedEvents: () => [] },
    options: {},
    shared: {},
    listener: { onProgress() {} },
    resetIfDirty: () => Promise.resolve(),
  } as unknown as CheckRun;
  const service = { id: 'web', anchor: assertDefined(resources[0], 'a resource'), resources };
  const scenario = assertDefined(clusterScenarios[name], 'a scenario');
  return new ScenarioExecutor(run, { name, scenario, service, target: 'web' });
}

const failInjection = (cause: LabError) =>
  vi
    .spyOn(faultTest, 'runFaultTest')
    .mockRejectedValue(Object.assign(new faultTest.IneffectiveFaultError(cause.message), { cause }));

afterEach(() => vi.restoreAllMocks());

test('a crash of a resource without a process is cut short, and is not a violation', async () => {
  const executor = createExecutor('crash');
  failInjection(new NoProcessError('web has no process'));

  expect(await executor.record()).toMatchObject({ isCutShort: true, violations: [] });
  expect(executor.hasNoProcess).toBe(true);
});

test('any other fault that cannot be injected is inconclusive', async () => {
  const executor = createExecutor('crash');
  failInjection(new LabError('permission denied'));

  const { violations } = await executor.record();

  expect(violations).toEqual([{ type: 'inconclusive', detail: 'the fault did not take effect: permission denied' }]);
  expect(executor.hasNoProcess).toBe(false);
});

test.for([
  { affectedResources: ['web'], expected: [] },
  { affectedResources: [], expected: [{ type: 'inconclusive', detail: 'web had left a before the fault' }] },
])('a fault counts only if it hit the service: $affectedResources', async ({ affectedResources, expected }) => {
  vi.spyOn(faultTest, 'runFaultTest').mockResolvedValue(buildPowerLoss({ rule: { affectedResources } }));

  const { violations } = await createExecutor('power').record();

  expect(violations).toEqual(expected);
});
