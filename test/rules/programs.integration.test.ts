import { describe, expect, test } from 'vitest';
import { defineProgramTests, failsWith, programRunners, runSetupCommand, runProgramAs } from './program-runners.ts';

/* All user programs are started the same way. These tests run guest programs locally. */

// The subreaper needs python3.
describe('a program run as agent', () => defineProgramTests('agent'));

describe.each(Object.keys(programRunners))('a program run as %s', (kind) => {
  test.for(['', '>&2'])('is killed if it prints endlessly %s', async (redirection) => {
    const outcome = await runProgramAs(kind, `#!/bin/sh\nyes ${'y'.repeat(200)} ${redirection}\n`);

    expect(outcome).toEqual(failsWith(/killed after printing more than 64 MiB/));
  });
});

test('setup cuts off an endless line', async () => {
  expect(await runSetupCommand('cat /dev/zero')).toEqual(failsWith(/killed after printing more than 64 MiB/));
});
