import { expect, test } from 'vitest';
import { createCommandFix } from '../../../src/drivers/checks/check.ts';
import { requireRpmPackages } from '../../../src/drivers/rpms.ts';
import { createSshError } from '../../../src/hosts/ssh-error.ts';
import type { HostReaders } from '../../../src/model/step.ts';

/* Users run the commands in hints, so untrusted guest output must never be able to inject a command. */

const injection = 'x;reboot';

test('a fix shell-quotes its arguments', () => {
  expect(createCommandFix('end it', 'molly', ['kill', injection]).command).toBe("kill 'x;reboot'");
});

test('reports only requested packages as missing', async () => {
  const stdout = `package cman is not installed\npackage ${injection} is not installed\n`;
  const host = { name: 'molly', read: async () => ({ code: 2, stdout, stderr: '' }) };
  const title = 'See the packages';
  const plan = requireRpmPackages(title, ['cman', 'openais']).plan({ host } as unknown as HostReaders);
  await expect(plan).rejects.toMatchObject({ hint: 'to install them, run this on the host: yum install cman' });
});

test('does not take hostnames from ssh output', () => {
  const stderr = `No ED25519 host key is known for ${injection} and you have requested strict checking.\n`;
  expect(createSshError('molly', stderr, 255).hint).toBeUndefined();
});
