import { listLabImages, type Lab } from '../../config/lab.ts';
import { LabError } from '../../model/errors.ts';
import { diagnoseKvmAccess } from '../../steps/kvm-access.ts';
import { isSandboxPartlyDeleted, listSandboxHosts } from './host/paths.ts';
import { assertSandboxRequirements, assertSupportedCpu } from './host/requirements.ts';
import { listSandboxPackages } from './host/steps.ts';
import { assertUserLimits } from './host/user-limits.ts';
import { readRunningPid } from './running-pid.ts';
import { emitNotice, type Session } from '../../labs/session.ts';
import { canRunInContainers } from '../../drivers/driver-selection.ts';
import { getOuterSandboxLab } from './outer-lab.ts';
import type { HostPool } from '../../model/host.ts';
import { advise, labCommand, labUp, chainCommands, joinHints } from '../../model/hint.ts';

/* Checks that a machine can run a lab's sandbox. */

/** @throws LabError if the sandbox is not running and the machine cannot start it */
export async function assertSandboxCanStart(session: Session, lab: Lab, hosts: HostPool): Promise<void> {
  const [sandbox] = listSandboxHosts(lab);
  const machine = hosts.host(sandbox.machine.name);
  if ((await readRunningPid(machine, sandbox)) !== undefined) return;
  if (await isSandboxPartlyDeleted(machine, sandbox))
    throw new LabError(
      `the lab ${lab.name} is damaged: files are missing from ${sandbox.state}`,
      advise('to remove what is left, run: ', labCommand('destroy')),
    );
  const containerCommand = labCommand('up', '--hypervisor', 'container');
  const vms = { containerCommand: canRunInContainers(lab) ? containerCommand : undefined };
  await assertSupportedCpu(machine, lab.guestCapabilities.hasOwnKernel ? vms : undefined);
  const noKvm = lab.guestCapabilities.hasOwnKernel ? await diagnoseKvmAccess(machine) : undefined;
  if (noKvm) {
    const restart = chainCommands(labCommand('sandbox', 'down'), labUp);
    const lines = [
      `${noKvm.message}, so the guests will be slow`,
      noKvm.hint,
      advise('to switch to KVM afterwards, run: ', restart),
      ...(canRunInContainers(lab) ? [advise('to use containers instead, run: ', containerCommand)] : []),
    ];
    emitNotice(session, joinHints(lines, '\n  '));
  }
  await assertSandboxRequirements(
    machine,
    listSandboxPackages(sandbox.machine, listLabImages(lab)),
    getOuterSandboxLab(lab),
  );
}

/** @throws UnsuitableMachineError if the per-user limits are too low for whatever has yet to start */
export async function assertSandboxWithinLimits(lab: Lab, hosts: HostPool): Promise<void> {
  await assertUserLimits(hosts, getOuterSandboxLab(lab), lab.guestCapabilities.hasOwnKernel ? [] : lab.guests);
}
