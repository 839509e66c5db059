import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { installNode, oldestNode } from '../real/node-versions.ts';
import { bootJourneyMachine } from './replay-journey.ts';

test('npm ci && npm test passes for an ordinary user of a minimal Debian 13 with the oldest Node', async () => {
  const machine = await bootJourneyMachine('trixie');
  onTestFinished(() => machine.end());
  await execa('cp', ['--archive', await installNode(oldestNode), join(machine.home, 'node')]);
  // This Node looks for openssl.cnf under its original prefix. It tolerates ENOENT there, but not EACCES.
  await machine.root('chmod 711 /root');

  const { exitCode, all } = await machine.ada(
    'export PATH="/home/node/bin:$PATH" NO_COLOR=1; cd lab && node --version && npm ci && npm test',
  );

  expect(exitCode, all.slice(-6000)).toBe(0);
  expect(all).toContain(`v${oldestNode}.`);
  expect(all, 'no test may be skipped').toMatch(/Tests +(\d+) passed \(\1\)/);
});
