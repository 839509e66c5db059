import { sh } from '../../../../model/sh.ts';
import { NotApplicableError, healthyMonitorCodes } from '../../agents/agent-under-test.ts';
import { findMainProcess } from '../../agents/processes.ts';
import type { AgentScenario } from '../../scenario.ts';
import pidFiles from './pid-files.sh';

/** Only warns, because PID reuse is rare and nearly all agents trust their PID file. */
export const pidReusedScenario: AgentScenario = {
  title: 'server crash',
  message: "monitor and stop after another process reuses the crashed server's PID",
  expectation: 'a warning is reported if the agent trusts a stale PID file; does not apply to systemd units',
  source: 'OCF Resource Agent API 1.1, "monitor": the action must report the state of this resource instance',
  needs: 'processes',
  async run(agent) {
    // systemd tracks a unit's processes by their cgroup, and deletes its PID file (systemd.service(5), PIDFile).
    if (agent.agent.unit !== undefined) throw new NotApplicableError();
    const main = findMainProcess(await agent.ensureRunning());
    const paths = [...agent.agent.parameters.values()].filter((value) => value.startsWith('/'));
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
};
