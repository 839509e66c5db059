import type { PrimitiveResource } from '../../clusters/inspection.ts';
import { isExpectedFailure, UnreachableError } from '../../../model/errors.ts';
import { HistoryRecorder } from '../../run/history-recorder.ts';
import {
  type AgentUnderTest,
  AgentNeedsClusterError,
  NotApplicableError,
  AgentViolationError,
} from './agent-under-test.ts';
import type { CheckRun, SelectedResource } from '../check-run.ts';
import { BannedResource } from './banned-resource.ts';
import type { AgentScenario } from '../scenario.ts';
import { agentScenarios } from '../scenarios/all.ts';
import { filterAsync } from '../../../util/async-arrays.ts';
import { sh } from '../../../model/sh.ts';
import { joinWithAnd } from '../../../util/text.ts';
import { runToExit } from '../../../util/run-or-throw.ts';

/** A scenario applied to one primitive. */
interface TestCase {
  readonly primitive: PrimitiveResource;
  readonly name: string;
  readonly scenario: AgentScenario;
}

/** Lists the scenarios that need the whole group stopped first, then the rest in the group's start order. */
function listTestCases(run: CheckRun, { resource, primitives }: SelectedResource): readonly TestCase[] {
  const scenarios = Object.entries(agentScenarios).filter(
    ([name, { needs }]) => run.isSelected(name) && (needs !== 'promotion' || resource.isPromotable),
  );
  const cases = resource.primitives
    .filter(({ id }) => primitives.includes(id))
    .flatMap((primitive) => {
      const { id, agent } = primitive;
      if (typeof agent === 'string' && scenarios.length > 0) run.addGap(`the agent for ${id}`, agent);
      return typeof agent === 'object' ? scenarios.map(([name, scenario]) => ({ primitive, name, scenario })) : [];
    });
  return [
    ...cases.filter(({ scenario }) => scenario.runsAlone),
    ...cases.filter(({ scenario }) => !scenario.runsAlone),
  ];
}

/** Runs the agent scenarios for a resource, then hands the resource back to the cluster. */
export async function testAgents(run: CheckRun, selected: SelectedResource): Promise<void> {
  const abandoned = new Set<PrimitiveResource>();
  let banned: BannedResource | undefined;
  const close = async () => {
    await banned?.close(run.isDirty && run.canRestore);
    banned = undefined;
  };
  const cases = listTestCases(run, selected);
  if (cases[0] && !(await checkPythonInstalled(run, cases[0]))) return;
  try {
    for (const testCase of cases) {
      const { primitive, scenario } = testCase;
      if (abandoned.has(primitive)) continue;
      if (run.isDirty) await close();
      await run.resetIfDirty();
      const prepareAgent = async () => {
        if (!banned) await (banned = new BannedResource(run.tested, run.runner, selected.resource)).ban();
        return banned.prepareAgent(primitive, scenario.runsAlone ?? false);
      };
      const skipReason = await runTestCase(run, testCase, prepareAgent, () => banned?.isReady ?? false);
      if (skipReason === undefined) continue;
      abandoned.add(primitive);
      if (cases.findLast((other) => other.primitive === primitive) !== testCase)
        run.addGap(`the remaining agent scenarios for ${primitive.id}`, skipReason);
    }
  } catch (error) {
    run.isDirty = true;
    throw error;
  } finally {
    await close();
  }
  if (cases.length > 0 && !run.isDirty) run.isDirty = !(await new HistoryRecorder(run.tested).waitUntilHealthy());
}

/** Checks that every node has Python, which the subreaper needs. Records an `unknown` verdict otherwise. */
async function checkPythonInstalled(run: CheckRun, { primitive, name, scenario }: TestCase): Promise<boolean> {
  const { nodes, context } = run.tested;
  const isPythonMissing = async (node: string) =>
    (await runToExit(context.hosts.host(node), sh('command -v python3'))).code !== 0;
  const missingOn = await filterAsync(nodes, isPythonMissing);
  if (missingOn.length === 0) return true;
  const detail = `cannot call the agent for ${primitive.id}: python3 is not installed on ${joinWithAnd(missingOn)}`;
  run.addRecord({
    resource: primitive.id,
    scenario: name,
    source: scenario.source,
    violations: [{ type: 'inconclusive', detail }],
  });
  return false;
}

/**
 * Runs one scenario and records its result.
 * @returns the reason for skipping the primitive's remaining scenarios, if any
 */
async function runTestCase(
  run: CheckRun,
  testCase: TestCase,
  prepareAgent: () => Promise<AgentUnderTest>,
  isBanned: () => boolean,
) {
  const { primitive, name, scenario } = testCase;
  const subject = `${primitive.id}: ${scenario.message}`;
  const from = Date.now();
  const record = { resource: primitive.id, scenario: name, subject, source: scenario.source, from };
  const addViolation = (type: 'agent-bug' | 'risk' | 'inconclusive', problem: string) =>
    run.addRecord({ ...record, violations: [{ type, resource: primitive.id, detail: `${subject}: ${problem}` }] });
  run.listener.onProgress(subject);
  let agent: AgentUnderTest | undefined;
  try {
    agent = await prepareAgent();
    agent.warnings.length = 0;
    if (scenario.needs === 'processes' && (await agent.ensureRunning()).length === 0) {
      // Virtual IPs and mounts never have processes. Any other resource may have some that went undetected.
      if ((await agent.readAddedState()).length === 0)
        run.addGap(scenario.title, `${agent.id} has no running processes after being started`);
      return undefined;
    }
    await scenario.run(agent);
    if (agent.warnings.length === 0) run.addRecord(record);
    else addViolation('risk', agent.warnings.join('; '));
    return undefined;
  } catch (error) {
    if (error instanceof NotApplicableError) return undefined;
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    run.isDirty = true;
    if (error instanceof AgentNeedsClusterError) {
      addViolation('risk', error.message);
      return 'see the warning for this resource';
    }
    if (error instanceof AgentViolationError)
      addViolation(error.verdict === 'failed' ? 'agent-bug' : 'risk', error.message);
    else if (error instanceof UnreachableError)
      addViolation('agent-bug', `lost contact with the guest: ${error.message}`);
    else addViolation('inconclusive', error.message);
    if (scenario.isPrerequisite === true || !isBanned())
      return 'the agent must pass the basic start and stop scenario first';
    if (error instanceof AgentViolationError && !scenario.runsAlone && (await agent?.tryRecover())) run.isDirty = false;
    return undefined;
  }
}
