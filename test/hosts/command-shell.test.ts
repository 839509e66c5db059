import { expect, test } from 'vitest';
import { localChannel } from '../../src/hosts/channel.ts';
import { CommandShell } from '../../src/hosts/command-shell.ts';
import { isRunning } from '../processes.ts';

test('closing a shell kills a connection that ignores the end of its input', async () => {
  const seconds = `30.${process.pid}`;
  const isConnected = () => isRunning(seconds);
  const shell = new CommandShell('dom0', { ...localChannel, wrap: () => ['sleep', seconds] });
  await expect.poll(isConnected, { timeout: 10_000 }).toBe(true);

  shell.close();

  await expect.poll(isConnected, { timeout: 10_000 }).toBe(false);
});
