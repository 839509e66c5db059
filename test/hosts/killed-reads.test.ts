import { expect, onTestFinished, test, vi } from 'vitest';
import { healthCheckArgv } from '../../src/drivers/clusters/service/health.ts';
import { type HostChannel, localChannel } from '../../src/hosts/channel.ts';
import { repeatReadIfKilled } from '../../src/hosts/killed-reads.ts';
import { ShellHost } from '../../src/hosts/shell-host.ts';
import type { Argv } from '../../src/model/host.ts';

const createResult = (code: number, stdout = '', argv: Argv = ['virsh', 'list']) => ({
  argv,
  code,
  stdout,
  stderr: '',
});

test('a killed read is repeated instead of returning its partial output', async () => {
  const read = vi.fn().mockResolvedValueOnce(createResult(139, 'mol')).mockResolvedValue(createResult(0, 'molly'));

  expect(await repeatReadIfKilled('dom0', read)).toMatchObject({ stdout: 'molly' });
});

test.each([129, 192])('a read that exits with %i twice is an error that suggests a cause', async (code) => {
  await expect(repeatReadIfKilled('dom0', async () => createResult(code))).rejects.toMatchObject({
    message: expect.stringContaining('on dom0: `virsh list` was killed by a signal twice'),
    hint: expect.stringContaining('out of memory'),
  });
});

test.each([
  ...[0, 128, 193, 255].map((code) => ['a read', code, undefined] as const),
  ['the user’s health check', 137, healthCheckArgv] as const,
])('%s that exits with %i runs once', async (_, code, argv) => {
  const read = vi.fn().mockResolvedValue(createResult(code, '', argv));

  expect(await repeatReadIfKilled('dom0', read)).toMatchObject({ code });
  expect(read).toHaveBeenCalledOnce();
});

test('a real host applies this to its reads', async () => {
  const channel: HostChannel = {
    ...localChannel,
    wrap: () => ['sh', '-c', '{ echo \'uname() { sh -c "kill -9 \\$\\$"; }\'; cat; } | sh'],
  };
  const host = new ShellHost('dom0', async () => channel);
  onTestFinished(() => host.close());

  await expect(host.read(['uname'])).rejects.toThrow('killed by a signal twice');
});
