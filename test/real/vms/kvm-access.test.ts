import { beforeAll, expect, test } from 'vitest';
import { expectSuccess, useDebianVm } from './debian-vm.ts';

/*
 * An ordinary user's access to /dev/kvm must survive the systemd scope, the user namespace and libvirt.
 * The tests start a diskless domain and no guest, because nested kernels hang under stock QEMU's SVM emulation.
 */

const probeDomain =
  '<domain type="kvm"><name>probe</name><memory unit="MiB">64</memory><cpu mode="host-passthrough"/>' +
  '<os><type arch="x86_64" machine="pc">hvm</type></os></domain>';
const startProbe = `echo '${probeDomain}' | lab sandbox ssh -- 'cat > probe.xml && virsh create probe.xml'`;

const runAs = useDebianVm('machines');

beforeAll(() => expectSuccess(runAs('ada', `echo '{guests: [molly], cluster: {stack: none}}' > lab.yaml`)));

const joinKvmGroup = 'sudo usermod -aG kvm ada';

test('a user outside the kvm group gets a sandbox without KVM, and the command to join the group', async () => {
  const output = await expectSuccess(runAs('ada', 'lab sandbox up'));

  const probe = await runAs('ada', startProbe);

  expect(output).toContain(joinKvmGroup);
  expect(output).toMatch(/to switch to KVM afterwards, run: (.*lab\S*) sandbox down && \1 up$/m);
  expect(probe.exitCode).toBe(1);
  expect(probe.all).toMatch(/error: .*kvm/i);
});

test('a user in the kvm group runs a KVM domain in a rootless sandbox', async () => {
  await expectSuccess(runAs('ada', 'lab sandbox down'));
  await expectSuccess(runAs('root', joinKvmGroup));

  const output = await expectSuccess(runAs('ada', 'lab sandbox up'));
  await expectSuccess(runAs('ada', startProbe));

  expect(output).not.toContain('/dev/kvm');
  const info = await expectSuccess(runAs('ada', 'lab sandbox ssh -- virsh qemu-monitor-command probe --hmp info kvm'));
  expect(info).toContain('kvm support: enabled');
});

test('lab doctor reports lost access to /dev/kvm, and then that the sandbox needs a restart', async () => {
  // The check needs only a domain config file that requests KVM.
  const domains = '/var/lib/cluster-lab/lolcats/domains';
  const write = `mkdir -p ${domains} && cat > ${domains}/molly`;
  await expectSuccess(runAs('ada', `echo '${probeDomain}' | lab sandbox ssh -- '${write}'`));
  await expectSuccess(runAs('root', 'groupadd vmusers && chgrp vmusers /dev/kvm'));

  const { all: denied } = await runAs('ada', 'lab doctor');
  await expectSuccess(runAs('root', 'usermod -aG vmusers ada'));
  const { all: joined } = await runAs('ada', 'lab doctor');

  expect(denied).toContain('kvm-access-lost: molly cannot be restarted with KVM: ada does not have permission');
  expect(denied).toContain('sudo usermod -aG vmusers ada');
  expect(joined).toContain('the sandbox was started before you were given access to /dev/kvm');
});
