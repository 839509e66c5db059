import { expect, test } from 'vitest';
import { listContainerRuntimeFiles } from '../../../../src/drivers/hypervisors/container/programs.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { createFakeHostRoot, cleanExitResult } from '../fake-host.ts';

/* fence_virtd destroys only a container's domain. The libvirt hook and systemd must then stop the container. */

const lab = parseLab('hypervisor: container\nguests: {molly: {}, frederick: {}}', 'lab.yaml');
const hook = '/etc/libvirt/hooks/qemu';

function getRuntimeFile(path: string): string {
  return (
    listContainerRuntimeFiles(lab)
      .find((program) => program.path === path)
      ?.bytes.toString() ?? ''
  );
}

/** Fakes a host running both containers. Its systemctl stops a container only on a blocking call. */
function hostWithContainers() {
  const host = createFakeHostRoot({
    systemctl: '[ $# = 2 ] && [ "$1" = stop ] && echo stopped > "$ROOT/${2%.service}"',
  });
  host.write(hook, getRuntimeFile(hook));
  for (const { name } of lab.guests) host.write(`/container@${name}`, 'runs\n');
  return host;
}

test('destroying a libvirt domain synchronously stops only its container', () => {
  const { run, read } = hostWithContainers();

  // See libvirt.org/hooks.html for the arguments.
  expect(run(['sh', hook, 'molly', 'stopped', 'end', '-'])).toEqual(cleanExitResult);

  expect([read('/container@molly'), read('/container@frederick')]).toEqual(['stopped\n', 'runs\n']);
});

test('stopping a container acts like a power loss: all processes die at once and none restarts', () => {
  const unit = getRuntimeFile('/etc/systemd/system/container@.service');

  // SIGTERM only makes the container's systemd re-execute itself.
  expect(unit).toMatch(/^KillSignal=SIGKILL$/m);
  // Without KillMode, systemd kills the whole control group (systemd.kill(5)).
  expect(unit).not.toMatch(/^(KillMode|ExecStop|Restart)=/m);
});
