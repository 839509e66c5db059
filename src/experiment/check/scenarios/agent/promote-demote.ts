import { ocfExitCodes } from '../../../clusters/inspection.ts';
import type { AgentScenario } from '../../scenario.ts';
import { AgentViolationError } from '../../agents/agent-under-test.ts';
import { assertIdempotent } from './assert-idempotent.ts';

export const promoteDemoteScenario: AgentScenario = {
  title: 'promote and demote',
  message: 'promote twice, then demote twice',
  expectation: 'monitor reports the new role immediately',
  source: 'OCF Resource Agent API 1.1, "promote" and "demote": both actions must be idempotent',
  needs: 'promotion',
  async run(agent) {
    await agent.ensurePromoted();
    await agent.expect('probe', ocfExitCodes.promoted, 'after promote');
    await assertIdempotent(agent, 'promote', async () => {
      await agent.expect('promote', ocfExitCodes.success, 'when the instance was already promoted');
      await agent.expect('monitor', ocfExitCodes.promoted, 'after the second promote');
    });
    await agent.expect('demote', ocfExitCodes.success);
    const { code, message } = await agent.call('monitor');
    // Some servers can only give up their role by stopping. Pacemaker then restarts them.
    if (code === ocfExitCodes.notRunning && (await agent.readLingeringProcesses()).length === 0) {
      agent.warnings.push('the demote action stopped the server instead of leaving it running unpromoted');
    } else {
      if (code !== ocfExitCodes.success && code !== ocfExitCodes.degraded)
        throw new AgentViolationError(`immediately after demote, ${message}; expected 0`);
      await assertIdempotent(agent, 'demote', async () => {
        await agent.expect('demote', ocfExitCodes.success, 'when the instance was already demoted');
        await agent.expect('monitor', ocfExitCodes.success, 'after the second demote');
      });
    }
    await agent.stop();
  },
};
