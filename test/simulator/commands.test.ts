import { readFileSync, symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createRunningKvmLab } from './kvm-world.ts';

test('a link inside a tree never leads out of it', async () => {
  const { hosts, at, sh } = await createRunningKvmLab();
  const wants = '/etc/systemd/system/multi-user.target.wants/ssh.service';
  expect(String(await hosts.host('molly').readFile(wants))).toContain('OpenBSD Secure Shell server');
  symlinkSync('/etc/passwd', at('molly', 'root/passwd'));
  symlinkSync('../../../../../../../../etc/passwd', at('molly', 'root/passwd2'));
  for (const path of ['/root/passwd', '/root/passwd2'])
    expect(await hosts.host('molly').readFile(path)).toBeUndefined();
  expect(await sh('molly', 'cat /root/passwd')).toMatchObject({ code: 1 });
});

test('a HostReader rejects commands that may write, and reading changes nothing', async () => {
  const { hosts, at } = await createRunningKvmLab();
  const before = readFileSync(at('', 'state.json'));
  await expect(hosts.host('dom0').read(['rm', '/etc/hostname'])).rejects.toThrow('not on the read-only allowlist');
  await Promise.all([
    hosts.host('molly').read(['fence_xvm', '-o', 'list']),
    hosts.host('molly').read(['crm_mon', '-1']),
  ]);
  expect(readFileSync(at('', 'state.json'))).toEqual(before);
});

// The results were recorded with Pacemaker 2.1.5.
test('crm_attribute adds, updates and deletes a cluster property, but only while Pacemaker runs', async () => {
  const { sh } = await createRunningKvmLab();
  const run = (options: string) => sh('molly', `crm_attribute --name batch-limit ${options}`);
  const listPairs = async () => (await sh('frederick', 'cibadmin -Q')).stdout.match(/<[^>]*"batch-limit"[^>]*>/g);
  const id = 'cib-bootstrap-options-batch-limit';

  for (const value of [1, 2]) {
    expect(await run(`--update ${value}`)).toEqual({ code: 0, stdout: '', stderr: '' });
    expect(await listPairs()).toEqual([`<nvpair id="${id}" name="batch-limit" value="${value}"/>`]);
  }
  expect(await run('--delete')).toMatchObject({ stdout: `Deleted crm_config option: id=${id} name=batch-limit\n` });
  expect(await listPairs()).toBeNull();
  expect(await run('--delete')).toEqual({ code: 0, stdout: '', stderr: '' });
  expect(await run('--node molly --update 1')).toMatchObject({ code: 1 });
  await sh('molly', 'systemctl stop pacemaker');
  expect(await run('--update 1')).toMatchObject({ code: 102, stderr: expect.stringContaining('Could not connect') });
});
