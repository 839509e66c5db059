import { poll } from '../../../../util/poll.ts';
import { NotApplicableError, healthyMonitorCodes } from '../../agents/agent-under-test.ts';
import { isSleepProcess, findMainProcess } from '../../agents/processes.ts';
import type { AgentScenario } from '../../scenario.ts';

/** How long a server may take to recover from losing a worker. */
const recoveryTimeoutMs = 15_000;

export const workerDiesScenario: AgentScenario = {
  title: 'server crash',
  message: 'stop after a worker process is killed',
  expectation: 'the stop action terminates the remaining processes',
  source: 'OCF Resource Agent API 1.1, "stop": the action must succeed in any resource state',
  needs: 'processes',
  async run(agent) {
    const processes = await agent.ensureRunning();
    const main = findMainProcess(processes);
    const isLeaf = ({ pid }: { readonly pid: number }) => !processes.some(({ parent }) => parent === pid);
    const worker = processes.find((candidate) => candidate !== main && isLeaf(candidate) && !isSleepProcess(candidate));
    if (!worker) throw new NotApplicableError();
    await agent.kill([worker]);
    // The server may respawn the worker, so any monitor result is valid. Stopping it in the meantime would test a
    // race in the server rather than the agent.
    const hasSettled = async () =>
      healthyMonitorCodes.includes((await agent.call('monitor')).code) || (await agent.readProcesses()).length === 0;
    await poll(hasSettled, { timeoutMs: recoveryTimeoutMs, intervalMs: 1000 });
    await agent.stop();
    await agent.start('after stop');
  },
};
