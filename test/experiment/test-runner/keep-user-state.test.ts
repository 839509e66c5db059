import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepareToSave } from '../../../src/experiment/test-runner/keep-user-state.ts';
import { places } from '../../../src/places/index.ts';
import { createTempDirectory, createTestEnvironment } from '../../cli/process.ts';
import { createRunningKvmLab, kvmLab } from '../../simulator/kvm-world.ts';

test('a manual edit that stops lab up is not reported as a cluster that failed to start', async () => {
  const world = await createRunningKvmLab();
  const cwd = createTempDirectory();
  const file = join(cwd, 'lab.yaml');
  writeFileSync(file, kvmLab.source);
  const path = world.at('molly', '/etc/hosts');
  const edited = readFileSync(path, 'utf8').replace('localhost', 'localhost printer');
  writeFileSync(path, edited);
  const session = { places, file, host: `simulated:${world.directory}`, env: createTestEnvironment(cwd) };

  await expect(prepareToSave(session, undefined)).rejects.toMatchObject({
    exitCode: 3,
    message: 'could not apply lab.yaml to the existing guests, so no tests were run',
    cause: {
      message: expect.stringContaining('molly:/etc/hosts has been modified since lab last wrote it'),
      hint: expect.stringContaining('lab up --yes'),
    },
  });
  expect(readFileSync(path, 'utf8')).toBe(edited);
});
