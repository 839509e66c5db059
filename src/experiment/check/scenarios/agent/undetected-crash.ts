import type { AgentScenario } from '../../scenario.ts';

export const undetectedCrashScenario: AgentScenario = {
  title: 'server crash',
  message: 'stop after a server crash that monitor has not yet detected',
  expectation: 'the stop and start actions succeed',
  source: 'OCF Resource Agent API 1.1, "stop"; Pacemaker fences the guest if stop fails',
  needs: 'processes',
  async run(agent) {
    await agent.ensureRunning();
    await agent.kill();
    await agent.stop();
    await agent.start('after stop');
  },
};
