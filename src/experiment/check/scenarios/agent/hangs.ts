import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { LabError } from '../../../../model/errors.ts';
import { formatElapsed } from '../../../../util/text.ts';
import { pollIgnoringFailures } from '../../../../util/poll.ts';
import { healthyMonitorCodes, AgentViolationError } from '../../agents/agent-under-test.ts';
import { findMainProcess, describeLeftoverProcesses } from '../../agents/processes.ts';
import type { AgentScenario } from '../../scenario.ts';

/** A slower monitor is assumed to time out, which counts as detecting the hang. */
const monitorWaitMs = 3000;
/** Agents use up most of their timeout before sending SIGKILL, so give them a short one and wait longer. */
const stopTimeouts = { agentTimeoutMs: 10_000, waitMs: 40_000 };

export const hungServerScenario: AgentScenario = {
  title: 'hung server',
  message: 'monitor and stop while the server is hung',
  expectation:
    "stop terminates all of the resource's processes. " +
    'A warning is reported if monitor does not detect the hang or stop cannot terminate the server',
  source: 'OCF Resource Agent API 1.1, "monitor" and "stop"; Pacemaker fences the guest if stop fails',
  needs: 'processes',
  async run(agent) {
    await agent.ensureRunning();
    const hasPorts = (await agent.waitForPorts()).length > 0;
    const processes = await agent.readProcesses();
    const main = findMainProcess(processes);
    await agent.subreaper.kill(processes, 'SIGSTOP');
    const isMain = ({ pid }: { readonly pid: number }) => pid === main?.pid;
    const isSuspended = async () => (await agent.readProcesses()).find(isMain)?.state === 'T';
    if (!(await pollIgnoringFailures(isSuspended, 10_000)))
      throw new LabError('the server was not suspended by SIGSTOP');

    const monitor = await agent.call('monitor', undefined, { waitMs: monitorWaitMs });
    // Without a port, the monitor may have no way to query the server.
    if (healthyMonitorCodes.includes(monitor.code) && hasPorts)
      agent.warnings.push('the monitor action did not detect that the server was hung');

    const { code, message } = await agent.call('stop', [ocfExitCodes.success], stopTimeouts);
    const stuck = (await agent.readLingeringProcesses()).filter(isMain);
    const { timeoutMs } = agent.agent.call('stop', agent.guest);
    if (code === undefined && timeoutMs > stopTimeouts.waitMs)
      throw new AgentViolationError(
        `${message}; the cluster would fence the guest if stop exceeded its timeout of ${formatElapsed(timeoutMs)}`,
        'warning',
      );
    // Fencing is a valid response to a server that cannot be stopped.
    if (code === undefined || (code !== ocfExitCodes.success && stuck.length > 0))
      throw new AgentViolationError(`${message}, so the cluster would fence the guest`, 'warning');
    if (code !== ocfExitCodes.success)
      throw new AgentViolationError(`${message}, although the server had exited; the cluster would fence the guest`);
    if (stuck.length > 0)
      throw new AgentViolationError(`stop returned 0, but ${describeLeftoverProcesses(await agent.readProcesses())}`);
    // Give the other processes a chance to notice that the server is gone.
    await agent.subreaper.kill(await agent.readProcesses(), 'SIGCONT');
    await agent.readLingeringProcesses(3000);
    await agent.assertCleanedUp();
  },
};
