import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FaultyLab } from './faulty/faulty-lab.ts';

/* `lab fault` and `lab fault random` against a resource agent with injected bugs. */

const lab = new FaultyLab('faults', 'web');
beforeAll(() => lab.mustRun('up'));
afterAll(() => lab.mustRun('destroy', '--yes'));

const readText = (path: string) => readFileSync(join(lab.directory, path), 'utf8');

test("kill-resource finds a server that did not inherit its agent's environment", async () => {
  const agent = readText('faulty');
  writeFileSync(join(lab.directory, 'faulty'), agent.replace('setsid /usr', 'env -i setsid /usr'));
  await lab.mustRun('up');
  await lab.sh('molly', 'crm_resource --restart --resource web');
  const guest = await lab.mustRun('wait', 'web');
  const before = (await lab.sh(guest, 'pgrep -x faultyd')).split('\n');

  expect(await lab.mustRun('fault', 'kill-resource', 'web')).toContain('Expected effect');

  const after = (await lab.sh(guest, 'pgrep -x faultyd || true')).split('\n');
  expect(before.filter((pid) => after.includes(pid))).toEqual([]);
  await lab.mustRun('up');
});

test('after lab fault end, a guest that lost power accepts a login, even if it boots slowly', async () => {
  const dropIn = '/etc/systemd/system/ssh.service.d/slow.conf';
  await lab.sh('frederick', `mkdir -p $(dirname ${dropIn}); printf '[Service]\\nExecStartPre=sleep 8\\n' > ${dropIn}`);
  await lab.mustRun('fault', 'power', 'frederick');
  await lab.mustRun('wait', '--fenced', 'frederick');

  await lab.mustRun('fault', 'end');

  const { exitCode, all } = await lab.run('ssh', 'frederick', '--', 'rm', dropIn);
  expect(exitCode, all).toBe(0);
  await lab.mustRun('up');
});

test('lab fault random fails if the service loses acknowledged writes', async () => {
  const forgetfulClients = ['--write', '/bin/true', '--read', '/bin/true'];

  const { exitCode, all } = await lab.run(
    'fault',
    'random',
    '--no-shrink',
    '--faults=1',
    '--seed=444',
    ...forgetfulClients,
  );

  expect(all).toMatch(/ lab fault [^]*\nFAILED {2}\d+ acknowledged writes lost/);
  expect(exitCode).toBe(1);
  await lab.mustRun('up');
});

test('lab fault random shrinks three faults to the two that trigger a bug', async () => {
  await lab.injectBug('no-move-after-a-crash');

  // This seed generates fail-monitor, kill-resource and move.
  const { exitCode, all } = await lab.run('fault', 'random', '--faults=3', '--seed=444');

  expect(exitCode, all).toBe(1);
  expect(all).toContain('minimal failing sequence: kill-resource web, move web');
  expect(readText('test/random-444.sh')).toContain('lab fault replay');
});
