import { setTimeout } from 'node:timers/promises';
import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { NotApplicableError, healthyMonitorCodes, AgentViolationError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';

/** Limits the start action, since many agents wait for their server until Pacemaker kills them. */
const startWaitMs = 3000;

export const portInUseScenario: AgentScenario = {
  title: 'failed start',
  message: 'start and stop while the port is already in use',
  expectation: 'the start action fails and the stop action succeeds',
  source: 'OCF Resource Agent API 1.1, "start"; Pacemaker Explained, "Failure Response": stop follows a failed start',
  needs: 'processes',
  async run(agent) {
    await agent.ensureRunning();
    const ports = await agent.waitForPorts();
    if (ports.length === 0) throw new NotApplicableError();
    await agent.stop();
    await agent.subreaper.holdPorts(ports);
    const { code } = await agent.call('start', undefined, { waitMs: startWaitMs });
    // Let the server discover that its port is in use. Otherwise the stop would race with the aborted start.
    if (code !== undefined) await setTimeout(1000);
    const isDead = (await agent.readLingeringProcesses(code === undefined ? 10_000 : 0)).length === 0;
    if (code === ocfExitCodes.success && isDead) {
      const monitor = await agent.call('monitor', undefined, { waitMs: startWaitMs });
      if (healthyMonitorCodes.includes(monitor.code))
        throw new AgentViolationError(
          "start and monitor returned 0, although none of the resource's processes were running",
        );
      agent.warnings.push('start returned 0, although the server exited immediately');
    }
    await agent.subreaper.undo();
    await agent.stop();
  },
};
