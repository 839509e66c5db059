import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { ExperimentRunner } from '../../../src/experiment/run/experiment.ts';
import { createUserTestExperiment } from '../../../src/experiment/test-runner/user-test.ts';
import type { TestRun } from '../../../src/experiment/test-runner/runs.ts';
import type { TimedClusterEvent } from '../../../src/experiment/history/events.ts';
import { createTempDirectory } from '../../cli/process.ts';

const failed = (operation: string, output: string): TimedClusterEvent => {
  return { at: 0, guest: 'molly', resource: 'app', state: 'failed', failure: { operation, result: 'error', output } };
};

test('a failed test’s verdict includes output from a failed start but not a failed monitor', async () => {
  const path = join(createTempDirectory(), 'test.sh');
  writeFileSync(path, '#!/bin/sh\necho no answer; exit 1\n', { mode: 0o755 });
  const environment = { env: process.env, wrap: <T>(argv: T) => argv };
  const { scenario } = createUserTestExperiment({ path, seed: 1, logs: 'test' } as TestRun, {
    within: 60_000,
  });
  const runner: Partial<ExperimentRunner> = {
    events: () => [failed('monitor', 'dead'), failed('start', 'no licence')],
    addFailure: vi.fn(),
    environment: () => Promise.resolve(environment),
  };

  await scenario(runner as ExperimentRunner);

  expect(runner.addFailure).toHaveBeenCalledExactlyOnceWith(
    'exit code 1; before that, app on molly: start failed: error; the agent printed "no licence"',
  );
});
