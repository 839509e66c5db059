import { expect, onTestFinished, test, vi } from 'vitest';
import type { AgentUnderTest } from '../../../src/experiment/check/agents/agent-under-test.ts';
import type { AgentScenario } from '../../../src/experiment/check/scenario.ts';
import { lifecycleScenarios } from '../../../src/experiment/check/scenarios/agent/lifecycle.ts';
import { promotionScenarios } from '../../../src/experiment/check/scenarios/agent/promotion.ts';
import { obstacleScenarios } from '../../../src/experiment/check/scenarios/agent/obstacles.ts';

/** The guest before the action, right after it, and 3 s later. The last entry remains in effect. */
interface Timeline {
  /** Each process is written as `NAME:PID` or `NAME:PID:PARENT`. */
  readonly processes?: readonly string[];
  readonly state?: readonly (readonly string[])[];
}

/** Runs a scenario on an agent whose actions all succeed, and returns its warnings or failure. */
async function runScenario(scenario: AgentScenario, action: string, { processes = [], state = [] }: Timeline) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let phase = 0;
  const call = async (name?: string) => {
    if (name === action) {
      phase = 1;
      setTimeout(() => (phase = 2), 3000);
    }
    return { code: 0 };
  };
  const readProcesses = async () =>
    ((processes[phase] ?? processes.at(-1))?.split(' ') ?? []).map((text) => {
      const [name, pid, parent = 1] = text.split(':');
      return { name, pid: Number(pid), parent: Number(parent), state: 'S' };
    });
  const agent = {
    ...Object.fromEntries(
      ['call', 'expect', 'ensureRunning', 'ensurePromoted', 'stop', 'kill'].map((name) => [name, call]),
    ),
    agent: { parameters: () => new Map([['data', '/srv']]) },
    subreaper: { undo: call, undoLater: call },
    userMountPaths: [],
    warnings: [],
    start: () => call('start'),
    mustRun: async () => '/srv',
    hasServer: async () => processes.length > 0,
    readProcesses,
    readLingeringProcesses: readProcesses,
    readAddedState: async () => state[phase] ?? state.at(-1) ?? [],
  } as unknown as AgentUnderTest;
  const result = scenario.run(agent).then(
    () => agent.warnings.join('; '),
    (error: unknown) => `failed: ${(error as Error).message}`,
  );
  await vi.runAllTimersAsync();
  return result;
}

const duplicated = 'failed: the second start launched a second server (d, PIDs 10 and 20)';
const restarted = 'the second start terminated the server that was already running (d)';

test.each([
  ['nothing changes', ['d:10'], ''],
  ['the server forks workers', ['d:10', 'd:10 d:20:10 d:21:20'], ''],
  ['a helper runs', ['d:10', 'd:10 send_arp:20'], ''],
  ['the first start’s helper exits', ['send_arp:9 d:10', 'd:10'], ''],
  ['a second server gives up', ['d:10', 'd:10 d:20', 'd:10'], ''],
  ['a second server stays', ['d:10 d:11:10', 'd:10 d:11:10 d:20 d:21:20'], duplicated],
  ['a wrapper launches a second server later', ['d:10', 'd:10 sh:19', 'd:10 sh:19 d:20:19'], duplicated],
  ['the server restarts', ['d:10', 'd:20'], restarted],
  ['the old server exits slowly', ['d:10', 'd:10 d:20', 'd:20'], restarted],
  ['an old worker survives a restart', ['d:10 d:11:10', 'd:11 d:20'], restarted],
])('after a second start, %s', async (_, processes, expected) => {
  expect(await runScenario(lifecycleScenarios['start-twice'], 'start', { processes })).toBe(expected);
});

test('detects a second server after a second promote', async () => {
  const result = await runScenario(promotionScenarios['promote-demote'], 'promote', {
    processes: ['d:10', 'd:10 d:20'],
  });

  expect(result).toBe(duplicated.replace('start', 'promote'));
});

const mount = 'mount /mnt';

test.each([
  [
    'the second start added a duplicate mount /mnt',
    lifecycleScenarios['start-twice'],
    'start',
    [[mount], [mount, mount]],
  ],
  ['failed: the probe must not change the guest', lifecycleScenarios['inactive-resource'], 'probe', [[], [mount]]],
  ['stop returned 0, but did not clean up mount /mnt', obstacleScenarios['missing-files'], 'stop', [[mount]]],
])('a later stop does not hide: %s', async (expected, scenario, action, state) => {
  expect(await runScenario(scenario, action, { state })).toContain(expected);
});
