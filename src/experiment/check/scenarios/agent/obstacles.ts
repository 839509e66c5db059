import {
  NotApplicableError,
  type AgentUnderTest,
  AgentViolationError,
  healthyMonitorCodes,
} from '../../agents/agent-under-test.ts';
import type { AgentScenario } from '../../scenario.ts';
import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { getChildElements, findElement } from '../../../../formats/xml.ts';
import { quoteArgv } from '../../../../model/quote.ts';
import { sh } from '../../../../model/sh.ts';
import { readAgentMetaData } from '../../agents/meta-data.ts';
import { describeLeftoverProcesses, findMainProcess } from '../../agents/processes.ts';
import printIfRenamableScript from './print-if-renamable.sh';
import pidFiles from './pid-files.sh';
import { setTimeout } from 'node:timers/promises';
import { LabError } from '../../../../model/errors.ts';
import { formatElapsed } from '../../../../util/text.ts';
import { pollIgnoringFailures } from '../../../../util/poll.ts';

/** Returns the parameters whose values are paths, including defaults. */
async function readPathParameters(agent: AgentUnderTest): Promise<readonly (readonly [string, string])[]> {
  const metaData = agent.hasMetaData ? await readAgentMetaData(agent) : '';
  const described =
    typeof metaData === 'string' ? [] : getChildElements(findElement(metaData, 'parameters'), 'parameter');
  const defaults = described.map(
    (parameter) =>
      [parameter.attributes.name ?? '', findElement(parameter, 'content')?.attributes.default ?? ''] as const,
  );
  // Few agents can find their server without its PID file, and that file is not removed by accident.
  const isPath = ([name, value]: readonly [string, string]) =>
    value.startsWith('/') && !/pid|lock|sock|log/i.test(name);
  return [...new Map([...defaults, ...agent.agent.parameters(agent.guest)])].filter(isPath);
}

async function testStopWithMissingPath(agent: AgentUnderTest, condition: string): Promise<void> {
  const monitor = await agent.call('monitor');
  const isRunning = (await agent.readProcesses()).length > 0;
  // Reporting a failure is acceptable: Pacemaker then fences the guest.
  const { code } = await agent.call('stop');
  const remaining = code === ocfExitCodes.success ? await agent.readLingeringProcesses() : [];
  if (remaining.length > 0)
    throw new AgentViolationError(`${condition}, stop returned 0, but ${describeLeftoverProcesses(remaining)}`);
  // The final stop would hide these. Only warn, since renaming a directory also moves the mounts below it.
  const leftovers = code === ocfExitCodes.success ? await agent.readAddedState() : [];
  if (leftovers.length > 0)
    agent.warnings.push(`${condition}, stop returned 0, but did not clean up ${leftovers.slice(0, 3).join('; ')}`);
  if (monitor.code === ocfExitCodes.notRunning && isRunning)
    agent.warnings.push(`${condition}, monitor reported "not running" although the server was still running`);
  await agent.kill();
  await agent.subreaper.undo();
  await agent.call('stop');
}

/** Limits the start action, since many agents wait for their server until Pacemaker kills them. */
const startWaitMs = 3000;

/** A slower monitor is assumed to time out, which counts as detecting the hang. */
const monitorWaitMs = 3000;
/** Agents use up most of their timeout before sending SIGKILL, so give them a short one and wait longer. */
const stopTimeouts = { agentTimeoutMs: 10_000, waitMs: 40_000 };

/** The agent's reaction when something gets in the way of a start or a stop. */
export const obstacleScenarios = {
  'mount-busy': {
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
  },
  'missing-files': {
    title: 'missing files',
    message: "stop when the resource's files are missing",
    expectation:
      'stop either terminates the server or reports a failure. ' +
      "Each file or directory named in the resource's parameters is temporarily renamed in turn",
    source: 'OCF Resource Agent API 1.1, "stop": the action may return 0 only if the resource is stopped',
    needs: 'processes',
    async run(agent) {
      let hasApplied = false;
      for (const [name, value] of await readPathParameters(agent)) {
        await agent.ensureRunning();
        const path = (await agent.mustRun(sh(printIfRenamableScript, value, ...agent.userMountPaths))).trim();
        if (path === '') continue;
        hasApplied = true;
        const moved = `${path}.lab-check`;
        // The server may recreate the path in the meantime.
        await agent.subreaper.undoLater(
          `[ ! -e ${quoteArgv([moved])} ] || { ${quoteArgv(['rm', '-rf', path])} && ` +
            `${quoteArgv(['mv', '-T', moved, path])}; }`,
        );
        await agent.mustRun(['mv', '-T', path, moved]);
        await testStopWithMissingPath(agent, `with ${path} (parameter "${name}") missing`);
      }
      if (!hasApplied) throw new NotApplicableError();
    },
  },
  /** Only warns, because PID reuse is rare and nearly all agents trust their PID file. */
  'pid-reused': {
    title: 'server crash',
    message: "monitor and stop after another process reuses the crashed server's PID",
    expectation: 'a warning is reported if the agent trusts a stale PID file; does not apply to systemd units',
    source: 'OCF Resource Agent API 1.1, "monitor": the action must report the state of this resource instance',
    needs: 'processes',
    async run(agent) {
      // systemd tracks a unit's processes by their cgroup, and deletes its PID file (systemd.service(5), PIDFile).
      if (agent.agent.unit !== undefined) throw new NotApplicableError();
      const main = findMainProcess(await agent.ensureRunning());
      const paths = [...agent.agent.parameters(agent.guest).values()].filter((value) => value.startsWith('/'));
      const found = main ? await agent.mustRun(sh(pidFiles, String(main.pid), ...paths)) : '';
      const files = found.split('\n').filter((line) => line.startsWith('/'));
      if (files.length === 0) throw new NotApplicableError();
      await agent.kill();
      const unrelatedPid = await agent.subreaper.spawnBystander();
      for (const file of files) await agent.mustRun(sh('echo "$1" > "$2"', String(unrelatedPid), file));
      const { code } = await agent.call('monitor', undefined, { waitMs: 5000 });
      await agent.call('stop', undefined, { waitMs: 5000, agentTimeoutMs: 10_000 });
      const hasSurvived = (await agent.run(sh('grep -s State: "/proc/$1/status"', String(unrelatedPid)))).includes(
        'sleeping',
      );
      const problems = [
        ...(healthyMonitorCodes.includes(code) ? ['monitor reported the resource as running'] : []),
        ...(hasSurvived ? [] : ['stop killed an unrelated process']),
      ];
      if (problems.length > 0)
        agent.warnings.push(`the agent trusted the stale PID in ${files.join(' and ')}, so ${problems.join(' and ')}`);
      await agent.subreaper.undo();
      await agent.mustRun(['rm', '-f', ...files]);
      await agent.call('stop');
    },
  },
  'port-in-use': {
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
  },
  hangs: {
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
  },
} satisfies Readonly<Record<string, AgentScenario>>;
