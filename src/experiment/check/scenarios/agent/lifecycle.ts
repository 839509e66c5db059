import { ocfExitCodes } from '../../../clusters/inspection.ts';
import { getChildElements, findElement } from '../../../../formats/xml.ts';
import { NotApplicableError, AgentViolationError } from '../../agents/agent-under-test.ts';
import { readAgentMetaData } from '../../agents/meta-data.ts';
import type { AgentScenario } from '../../scenario.ts';
import { describeLeftoverProcesses } from '../../agents/processes.ts';
import { assertIdempotent } from './assert-idempotent.ts';

/** The actions that every agent must get right while nothing is wrong. */
export const lifecycleScenarios = {
  'meta-data': {
    title: 'meta-data',
    message: 'provides valid meta-data',
    expectation: 'the meta-data is valid XML and lists the required actions',
    source: 'OCF Resource Agent API 1.1, "Resource Agent Meta-Data" and "Exit Status Codes"',
    runsAlone: true,
    async run(agent) {
      if (!agent.hasMetaData) throw new NotApplicableError();
      const metaData = await readAgentMetaData(agent);
      if (typeof metaData === 'string') throw new AgentViolationError(metaData);
      const listed = getChildElements(findElement(metaData, 'actions'), 'action').map(
        ({ attributes }) => attributes.name,
      );
      const needed = ['start', 'stop', 'monitor', ...(agent.agent.score ? ['promote', 'demote'] : [])];
      const missing = needed.filter((action) => !listed.includes(action));
      if (missing.length > 0)
        agent.warnings.push(`the agent's meta-data is missing required actions: ${missing.join(', ')}`);
      const { code } = await agent.call('no-such-action');
      if (code === ocfExitCodes.success)
        agent.warnings.push('the agent returned 0 for an unknown action; it should return 3 (unimplemented)');
    },
  },
  /**
   * Runs before the group's preceding primitives are started, because Pacemaker probes every resource on every node.
   */
  'inactive-resource': {
    title: 'probe and stop while inactive',
    message: 'probe and stop while the resource is inactive',
    expectation: 'the probe reports "not running" and stop succeeds',
    source: 'OCF Resource Agent API 1.1, "monitor" and "stop"; Pacemaker Explained, "Multiple Monitor Operations"',
    runsAlone: true,
    async run(agent) {
      const before = await agent.readAddedState();
      await agent.expect('probe', ocfExitCodes.notRunning);
      const started = await agent.readLingeringProcesses();
      if (started.length > 0)
        throw new AgentViolationError(
          `the probe must not leave processes behind, but ${describeLeftoverProcesses(started)}`,
        );
      const added = (await agent.readAddedState()).filter((line) => !before.includes(line));
      if (added.length > 0)
        throw new AgentViolationError(`the probe must not change the guest, but added ${added.slice(0, 3).join('; ')}`);
      await agent.expect('stop', ocfExitCodes.success);
      // A stop may deliberately block a port that a preceding primitive's stop unblocks.
      if ((await agent.readAddedState()).length > 0) await agent.stopPreceding();
      await agent.assertStopped();
    },
  },
  'start-stop': {
    title: 'start and stop',
    message: 'start, monitor and stop',
    expectation: 'the resource is running when start returns. A warning is reported if its port is not open by then',
    source: 'OCF Resource Agent API 1.1, "start", "monitor" and "stop"',
    isPrerequisite: true,
    async run(agent) {
      await agent.ensureStopped();
      await agent.start();
      const initialPorts = await agent.readPorts();
      if ((await agent.hasServer()) && initialPorts.length === 0) {
        const [latePort] = await agent.readPorts();
        if (latePort !== undefined)
          agent.warnings.push(`the start action returned before the server was listening on port ${latePort}`);
      }
      await agent.expect('probe', ocfExitCodes.success, 'while the resource was running');
      await agent.expect('monitor', ocfExitCodes.success, 'while the resource was running');
      await agent.stop();
      await agent.expect('monitor', ocfExitCodes.notRunning, 'after stop');
      await agent.start('after stop');
      await agent.stop();
    },
  },
  'stop-twice': {
    title: 'stop twice',
    message: 'stop twice',
    expectation: 'the second stop succeeds',
    source: 'OCF Resource Agent API 1.1, "stop": the action must be idempotent',
    async run(agent) {
      await agent.ensureRunning();
      await agent.stop();
      await agent.stop();
    },
  },
  'start-twice': {
    title: 'start twice',
    message: 'start twice',
    expectation: 'the second start succeeds without launching a second server',
    source: 'OCF Resource Agent API 1.1, "start": the action must be idempotent',
    async run(agent) {
      await agent.ensureRunning();
      const terminated = await assertIdempotent(agent, 'start', () =>
        agent.start('when the resource was already running'),
      );
      if (terminated)
        agent.warnings.push(`the second start terminated the server that was already running (${terminated.name})`);
      await agent.stop();
    },
  },
} satisfies Readonly<Record<string, AgentScenario>>;
