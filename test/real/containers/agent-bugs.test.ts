import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { withLabContext } from '../../../src/labs/open.ts';
import { AgentUnderTest, AgentViolationError } from '../../../src/experiment/check/agents/agent-under-test.ts';
import { agentScenarios } from '../../../src/experiment/check/scenarios/all.ts';
import { ClusterUnderTest } from '../../../src/experiment/observer/cluster-under-test.ts';
import { Subreaper } from '../../../src/experiment/check/agents/subreaper.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';
import { environment } from '../lab.ts';
import { FaultyLab } from './faulty/faulty-lab.ts';
import { dbBugs, webBugs } from './faulty/bugs.ts';
import { places } from '../../../src/places/index.ts';

/*
 * The agent scenarios must detect every bug in the `faulty` agent. The agent runs in a real guest while the cluster
 * keeps its resource stopped. check.test.ts covers the path from `lab check` to these scenarios.
 */

const labs = { web: new FaultyLab('wrong-web', 'web'), db: new FaultyLab('wrong-db', 'db') };
beforeAll(async () => {
  for (const lab of Object.values(labs)) await lab.mustRun('up');
});
afterAll(async () => {
  for (const lab of Object.values(labs)) await lab.mustRun('destroy', '--yes');
});

test('lab check detects a probe that misses the role before running any scenario', async () => {
  await labs.db.injectBug('probe-misses-role');

  const { exitCode, all, findings } = await labs.db.check('--only', 'start-stop');

  await labs.db.injectBug();
  expect(findings, all).toEqual([
    expect.stringMatching(/^failed initial-health: .*the agent's probe returned 0 .*not 8/),
  ]);
  expect(exitCode).toBe(1);
});

test('lab check reports an unconnected replica unless lab.yaml allows it', async () => {
  const file = join(labs.db.directory, 'lab.yaml');
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, text.replace('replicas: unconnected', ''));

  const withoutSetting = await labs.db.check('--only', 'risks');
  writeFileSync(file, text);
  const corrected = await labs.db.check('--only', 'risks');

  expect(withoutSetting.findings, withoutSetting.all).toContainEqual(
    expect.stringMatching(/^failed initial-health: .*is not connected to primary/),
  );
  expect([withoutSetting.exitCode, corrected.exitCode], corrected.all).toEqual([1, 0]);
});

// Filesystem had this bug until bfbc99003. It damages the guest, so the test relies on `lab check` to restore it.
test('lab check detects a stop action that signals every process in the guest', async () => {
  await labs.web.injectBug('busy-mount-signals-all');

  const { exitCode, all, findings } = await labs.web.check('--only', 'mount-busy');

  await labs.web.injectBug();
  expect(findings, all).toEqual([
    expect.stringMatching(/^failed mount-busy: .*(does not belong to the resource|lost contact with the guest)/),
  ]);
  expect(exitCode).toBe(1);
});

describe.for([
  { resource: 'web', bugs: webBugs },
  { resource: 'db', bugs: dbBugs },
] as const)('the $resource agent', ({ resource, bugs }) => {
  const lab = labs[resource];
  beforeAll(() => lab.sh('molly', 'crm_attribute --name stop-all-resources --update true && crm_resource --wait'));

  /** Runs a scenario with a bug injected, cleans up with the correct agent and returns the verdict. */
  const runScenario = (name: string, bug = '') =>
    withLabContext({ file: join(lab.directory, 'lab.yaml'), env: environment, places }, async (context) => {
      const scenario = assertDefined(agentScenarios[name], 'the scenario');
      const { agent: invocation } = assertDefined(
        (await ClusterUnderTest.open(context, 'test')).resources[0]?.primitives[0],
        'the resource',
      );
      if (typeof invocation !== 'object') throw new Error(`cannot invoke the agent: ${invocation}`);
      const subreaper = await Subreaper.start(context.hosts, 'molly');
      const runner = { report: { actions: [], judged: [], notes: [], workers: [] }, signal: undefined };
      const agent = new AgentUnderTest(resource, 'molly', invocation, subreaper, runner, context);
      await agent.setUp([]);
      await lab.injectBug(bug);
      try {
        if (scenario.needs === 'processes') await agent.ensureRunning();
        await scenario.run(agent);
        return { verdict: agent.warnings.length > 0 ? 'warning' : 'passed', message: agent.warnings.join('; ') };
      } catch (error) {
        if (error instanceof AgentViolationError) return { verdict: error.verdict, message: error.message };
        throw error;
      } finally {
        await lab.injectBug();
        await agent.kill();
        await subreaper.close(60_000);
      }
    });

  // check.test.ts covers the correct `web` agent.
  const promotionScenarios = Object.keys(agentScenarios).filter((name) => agentScenarios[name]?.needs === 'promotion');

  test.for(resource === 'db' ? promotionScenarios : ['start-stop'])(
    'passes %s when no bug is injected',
    async (name) => {
      expect(await runScenario(name)).toEqual({ verdict: 'passed', message: '' });
    },
  );

  test.for([...bugs])('with bug %s, scenario %s reports %s', async ([bug, name, verdict, pattern]) => {
    expect(await runScenario(name, bug)).toEqual({ verdict, message: expect.stringMatching(pattern) as string });
  });
});
