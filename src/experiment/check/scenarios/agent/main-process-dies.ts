import { findMainProcess } from '../../agents/processes.ts';
import { NotApplicableError, healthyMonitorCodes } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';

export const mainProcessDiesScenario: AgentScenario = {
  title: 'server crash',
  message: 'stop after the main process is killed',
  expectation: 'the stop action terminates the remaining processes',
  source: 'OCF Resource Agent API 1.1, "stop": no part of the resource may remain active after a stop',
  needs: 'processes',
  async run(agent) {
    const processes = await agent.ensureRunning();
    const main = findMainProcess(processes);
    if (!main || processes.length === 1) throw new NotApplicableError();
    await agent.kill([main]);
    // Many workers exit once they notice that their parent is gone. Allow for the time until the next monitor.
    const remaining = await agent.readLingeringProcesses(3000);
    const { code, message } = await agent.call('monitor');
    if (healthyMonitorCodes.includes(code) && remaining.length === 0 && (await agent.readProcesses()).length === 0)
      agent.warnings.push(`${message}, although none of the resource's processes were running`);
    await agent.stop();
    await agent.start('after stop');
  },
};
