import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { inMountNamespaceArgv } from '../../../src/places/sandbox/namespaces.ts';
import { createTempDirectory } from '../../cli/process.ts';
import { getLocalMachine } from '../../../src/places/sandbox/machines.ts';
import { planChanges } from '../planned-changes.ts';

test('no other program can keep the mounts of an image build busy', async () => {
  const commands = (await planChanges('guests-image', {})).filter((line) => line !== 'file');
  expect(commands.filter((line) => !line.startsWith('unshare --mount '))).toEqual([]);

  const root = createTempDirectory();
  const [program, ...args] = inMountNamespaceArgv(getLocalMachine(), [
    'sh',
    '-c',
    'mount -t proc proc "$0" && ls "$0/self" && read -r _',
    root,
  ]);
  const build = execa(program, args);
  await once(build.stdout, 'data');
  expect(readdirSync(root)).toEqual([]);
  build.stdin.end('\n');
  await build;
});
