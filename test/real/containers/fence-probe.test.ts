import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/* `lab up` probes the fence daemon to decide whether an earlier fence test still holds. */

const project = createProject();
const dropRule = 'INPUT -p udp --dport 1229 -j DROP';
const findNullRequest = () => project.inGuest('molly', `pgrep -f '^fence_xvm .*-o null' || true`);

beforeAll(async () => {
  project.write('lab.yaml', 'name: probe\nhypervisor: container\nguests: [molly]\ncluster: { stack: none }\n');
  await project.lab('up');
});
afterAll(() => project.start('destroy', '--yes'));

test('a fence test that passes after its probe has failed is not repeated by the next run', async () => {
  await project.inGuest('host', `iptables -I ${dropRule}`);
  const changing = project.changedByUp();
  await expect.poll(findNullRequest, { timeout: 120_000 }).not.toBe('');

  await project.inGuest('host', `iptables -D ${dropRule}`);

  expect(await changing).toEqual([expect.stringMatching(/^8\./)]);
  expect(await project.changedByUp()).toEqual([]);
});

test('a fence test passes although it first receives the late response to its probe', async () => {
  await project.inGuest('host', 'pkill -STOP fence_virtd');
  const running = project.start('up');
  await expect.poll(findNullRequest, { timeout: 120_000 }).not.toBe('');

  await project.inGuest('host', 'pkill -CONT fence_virtd');

  const { exitCode, all } = await running;
  expect(exitCode, all).toBe(0);
});
