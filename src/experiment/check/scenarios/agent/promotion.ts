import { ocfExitCodes } from '../../../clusters/inspection.ts';
import type { AgentScenario } from '../../scenario.ts';
import { AgentViolationError, NotApplicableError, healthyMonitorCodes } from '../../agents/agent-under-test.ts';
import { assertIdempotent } from './assert-idempotent.ts';

/** The role changes of a promotable resource. */
export const promotionScenarios = {
  'promote-demote': {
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
  },
  'stop-promoted': {
    title: 'promote and demote',
    message: 'stop while promoted, then start again',
    expectation:
      'stop succeeds and the instance restarts unpromoted. ' +
      'A warning is reported if the agent refuses to stop a promoted instance',
    source: 'Pacemaker Explained, "Promotable clones": stop follows a failed demote, and an instance starts unpromoted',
    needs: 'promotion',
    async run(agent) {
      await agent.ensurePromoted();
      const { code, message } = await agent.call('stop', [ocfExitCodes.success]);
      // Some agents deliberately refuse. Fencing is a valid response to a primary that cannot be demoted.
      if (code !== ocfExitCodes.success)
        throw new AgentViolationError(
          `${message}, so the cluster would fence the guest after a failed demote`,
          'warning',
        );
      await agent.assertStopped();
      await agent.startAsFormerPrimary();
    },
  },
  'promoted-dies': {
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
  },
} satisfies Readonly<Record<string, AgentScenario>>;
