import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { getChildElements, findElement } from '../../../../formats/xml.ts';
import { quoteArgv } from '../../../../util/quote.ts';
import { sh } from '../../../../model/sh.ts';
import { type AgentUnderTest, NotApplicableError, AgentViolationError } from '../../agents/agent-under-test.ts';
import { readAgentMetaData } from '../../agents/meta-data.ts';
import { describeLeftoverProcesses } from '../../agents/processes.ts';
import type { AgentScenario } from '../../scenario.ts';
import printIfRenamableScript from './print-if-renamable.sh';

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
  return [...new Map([...defaults, ...agent.agent.parameters])].filter(isPath);
}

export const missingFilesScenario: AgentScenario = {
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
};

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
