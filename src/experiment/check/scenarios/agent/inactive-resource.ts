import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { AgentViolationError } from '../../agents/agent-under-test.ts';
import { describeLeftoverProcesses } from '../../agents/processes.ts';
import type { AgentScenario } from '../../scenario.ts';

/**
 * Runs before the group's preceding primitives are started, because Pacemaker probes every resource on every node.
 */
export const inactiveResourceScenario: AgentScenario = {
  title: 'probe and stop while inactive',
  message: 'probe and stop while the resource is inactive',
  expectation: 'the probe reports "not running" and stop succeeds',
  source: 'OCF Resource Agent API 1.1, "monitor" and "stop"; Pacemaker Explained, "Multiple Monitor Operations"',
  runsAlone: true,
  async run(agent) {
    const before = await agent.readAddedState();
    await agent.expect('probe', ocfExitCodes.notRunning);
    const started = await agent.readLingeringProcesses();
    if (started.length > 0)
      throw new AgentViolationError(
        `the probe must not leave processes behind, but ${describeLeftoverProcesses(started)}`,
      );
    const added = (await agent.readAddedState()).filter((line) => !before.includes(line));
    if (added.length > 0)
      throw new AgentViolationError(`the probe must not change the guest, but added ${added.slice(0, 3).join('; ')}`);
    await agent.expect('stop', ocfExitCodes.success);
    // A stop may deliberately block a port that a preceding primitive's stop unblocks.
    if ((await agent.readAddedState()).length > 0) await agent.stopPreceding();
    await agent.assertStopped();
  },
};
