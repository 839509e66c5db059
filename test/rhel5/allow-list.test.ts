import { expect, test } from 'vitest';
import { LabError } from '../../src/model/errors.ts';
import type { Argv } from '../../src/model/host.ts';
import { sh } from '../../src/model/sh.ts';
import { createRedHatWorld } from '../simulator/red-hat/world.ts';
import { rejectedCommands } from './rejected-commands.ts';

test.each([...rejectedCommands, sh('#!/bin/sh\n# new.sh\ntrue')].map((argv) => [argv]))(
  'if lab sends %j to a simulated RHEL 5 dom0, it gets an error that it cannot ignore and that names the list',
  async (argv) => {
    const { hosts } = await createRedHatWorld();

    const error = await hosts
      .host('dom0')
      .run(argv)
      .catch((thrown: unknown) => thrown);

    expect(error).not.toBeInstanceOf(LabError);
    expect(error).toMatchObject({ message: expect.stringContaining('src/places/simulator/red-hat/allow-list.ts') });
  },
);

test.each<[Argv, string]>([
  [['timeout', '1', 'true'], '127'],
  [['rm', '-rf', '--one-file-system', '/tmp'], '1'],
])('if the user sends %j, it fails with exit code %s', async (argv, code) => {
  const { hosts } = await createRedHatWorld();

  const replay = await hosts.argv('dom0', argv, false);

  expect(replay.slice(-2)).toEqual([expect.stringContaining('RHEL 5 allow list'), code]);
});

test('a program that lab can do without is simply not found', async () => {
  const { sh: run } = await createRedHatWorld();

  expect(await run('dom0', 'nft list ruleset')).toMatchObject({ code: 127 });
});
