import { healthyMonitorCodes, AgentViolationError, NotApplicableError } from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';
import { findMainProcess, isSleepProcess } from '../../agents/processes.ts';
import { poll } from '../../../../util/poll.ts';
import type { Argv } from '../../../../model/host.ts';
import { LabError } from '../../../../model/errors.ts';

/** Pacemaker Explained, "OCF Return Codes". */
const hardErrorCodes = [2, 3, 4, 5, 6];

/** How long a server may take to recover from losing a worker. */
const recoveryTimeoutMs = 15_000;

/** Returns the command that removes an item listed by guest-state.sh. */
function removalArgv(line: string): Argv | undefined {
  const [kind = '', ...words] = line.split(' ');
  // /proc/self/mounts escapes a space as \040.
  if (kind === 'mount') return ['umount', ...words.map((path) => path.replaceAll(String.raw`\040`, ' '))];
  return ['address', 'route', 'link'].includes(kind) ? ['ip', kind, 'delete', ...words] : undefined;
}

/** The agent's reaction when all or part of its resource disappears. */
export const crashScenarios = {
  killed: {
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
  },
  'undetected-crash': {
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
  },
  'main-process-dies': {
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
  },
  'worker-dies': {
    title: 'server crash',
    message: 'stop after a worker process is killed',
    expectation: 'the stop action terminates the remaining processes',
    source: 'OCF Resource Agent API 1.1, "stop": the action must succeed in any resource state',
    needs: 'processes',
    async run(agent) {
      const processes = await agent.ensureRunning();
      const main = findMainProcess(processes);
      const isLeaf = ({ pid }: { readonly pid: number }) => !processes.some(({ parent }) => parent === pid);
      const worker = processes.find(
        (candidate) => candidate !== main && isLeaf(candidate) && !isSleepProcess(candidate),
      );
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
  },
  'manual-removal': {
    title: 'IP address or mount removal',
    message: 'monitor, stop and start after the IP address, route or mount is removed',
    expectation: 'monitor detects the failure; stop and start succeed',
    source: 'OCF Resource Agent API 1.1, "monitor" and "stop"',
    async run(agent) {
      if ((await agent.ensureRunning()).length > 0) throw new NotApplicableError();
      const [line] = (await agent.readAddedState()).filter(removalArgv);
      const argv = line === undefined ? undefined : removalArgv(line);
      if (!argv) throw new NotApplicableError();
      await agent.mustRun(argv);
      if ((await agent.readAddedState()).includes(line ?? '')) throw new LabError(`failed to remove ${line ?? ''}`);
      const { code, message } = await agent.call('monitor');
      const isBack = (await agent.readAddedState()).includes(line ?? '');
      if (healthyMonitorCodes.includes(code) && !isBack)
        throw new AgentViolationError(`${message}, although "${line ?? ''}" had been removed`);
      await agent.stop();
      await agent.start('after stop');
    },
  },
} satisfies Readonly<Record<string, AgentScenario>>;
