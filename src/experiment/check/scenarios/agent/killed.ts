import { healthyMonitorCodes, AgentViolationError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';

export const serverKilledScenario: AgentScenario = {
  title: 'server crash',
  message: 'monitor, stop and start after all server processes are killed',
  expectation: 'monitor detects the failure; stop and start succeed',
  source: 'OCF Resource Agent API 1.1, "monitor"; Pacemaker Explained, "Failure Response"',
  needs: 'processes',
  async run(agent) {
    await agent.ensureRunning();
    await agent.kill();
    const { code, message } = await agent.call('monitor');
    // systemd may have restarted the unit.
    if (healthyMonitorCodes.includes(code) && (await agent.readProcesses()).length === 0)
      throw new AgentViolationError(`${message}, although none of the resource's processes were running`);
    if (code !== undefined && hardErrorCodes.includes(code))
      agent.warnings.push(
        `${message}; Pacemaker treats this exit code as a hard error and will not restart the resource on this guest`,
      );
    await agent.stop();
    await agent.start('after stop');
  },
};

/** Pacemaker Explained, "OCF Return Codes". */
const hardErrorCodes = [2, 3, 4, 5, 6];
