import { cpSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { listBlockCommands, readCodeBlocks } from '../../journeys/doc-blocks.ts';
import { createProject } from '../project.ts';

test('Pacemaker’s cts-lab fences a node when the example’s README is followed', async () => {
  const { directory, lab, runLine } = createProject();
  cpSync('examples/cts-lab', directory, { recursive: true });
  onTestFinished(async () => {
    await lab('destroy', '--yes');
  });
  const commands = readCodeBlocks('examples/cts-lab/README.md').flatMap(listBlockCommands);

  const { exitCode, all } = await runLine(commands.join(' && '));

  expect(exitCode, all.slice(-6000)).toBe(0);
  expect(all).toMatch(/'success': 1, 'failure': 0/);
  await lab('wait');
});
