import { NotApplicableError, healthyMonitorCodes, AgentViolationError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';

export const promotedDiesScenario: AgentScenario = {
  title: 'promote and demote',
  message: 'demote, stop and start after the promoted server is killed',
  expectation: 'stop succeeds and the instance restarts unpromoted',
  source: 'Pacemaker Explained, "Promotable clones": Pacemaker demotes a failed instance before stopping it',
  needs: 'promotion',
  async run(agent) {
    if ((await agent.ensureRunning()).length === 0) throw new NotApplicableError();
    await agent.ensurePromoted();
    await agent.kill();
    const monitor = await agent.call('monitor');
    if (healthyMonitorCodes.includes(monitor.code))
      throw new AgentViolationError(`${monitor.message}, although none of the resource's processes were running`);
    // A stop follows regardless of the exit code, but the failover is blocked until demote returns.
    const demote = await agent.call('demote');
    if (demote.code === undefined) throw new AgentViolationError(demote.message);
    await agent.stop();
    await agent.startAsFormerPrimary();
  },
};
