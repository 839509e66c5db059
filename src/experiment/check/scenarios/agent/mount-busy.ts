import { NotApplicableError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';

export const mountBusyScenario: AgentScenario = {
  title: 'busy mount',
  message: 'stop while the mount point is in use',
  expectation: 'stop succeeds',
  source: 'OCF Resource Agent API 1.1, "stop"; Pacemaker fences the guest if stop fails',
  async run(agent) {
    await agent.ensureRunning();
    const mounts = (await agent.readAddedState()).flatMap((line) => /^mount (.*)/.exec(line)?.[1] ?? []);
    if (mounts.length === 0) throw new NotApplicableError();
    // /proc/self/mounts escapes a space as \040.
    for (const mount of mounts) await agent.subreaper.spawnBystander(mount.replaceAll(String.raw`\040`, ' '));
    await agent.stop();
  },
};
