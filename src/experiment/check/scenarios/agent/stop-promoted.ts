import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { AgentViolationError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';

export const stopPromotedScenario: AgentScenario = {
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
};
