import { expect, test } from 'vitest';
import { expectSuccess, useDebianVm } from './debian-vm.ts';

/*
 * Debian's kernel can reserve user namespaces for processes with CAP_SYS_ADMIN. Ubuntu's AppArmor rule, which we cannot
 * test, exempts the same processes.
 */

const runAs = useDebianVm('containersWithoutCluster', { imagesForRoot: true });

const labFile = `{
  hypervisor: container, guests: [molly], cluster: { stack: none }, mounts: [{ from: src, to: /src }]
}`;
const createProject = `mkdir -p src && echo hello > src/greeting && echo '${labFile}' > lab.yaml`;
const restrict = 'sysctl kernel.unprivileged_userns_clone=0';
const allow = 'sudo sysctl kernel.unprivileged_userns_clone=1';

test('root builds, uses and destroys a lab although the kernel refuses unprivileged user namespaces', async () => {
  await expectSuccess(runAs('root', `${restrict} && ${createProject}`));

  await expectSuccess(runAs('root', 'lab up'));

  expect(await expectSuccess(runAs('root', 'lab ssh molly -- cat /src/greeting'))).toContain('hello');
  await expectSuccess(runAs('root', 'lab destroy --yes'));
});

test('root without CAP_SYS_ADMIN gets the command that lifts the restriction', async () => {
  const { exitCode, all } = await runAs('root', `${restrict} && setpriv --bounding-set=-sys_admin lab sandbox up`);

  expect(all).toContain(allow);
  expect(exitCode).toBe(1);
});

test('a regular user gets the same command, and it helps', async () => {
  await expectSuccess(runAs('root', restrict));
  const { exitCode, all } = await runAs('ada', `${createProject} && lab sandbox up`);
  expect(all).toContain(allow);
  expect(exitCode).toBe(1);

  await expectSuccess(runAs('root', allow));

  await expectSuccess(runAs('ada', 'lab sandbox up'));
});
