import { hasContainerGuests, listLabImages, type Lab } from '../../config/lab.ts';
import { LabError } from '../../model/errors.ts';
import { diagnoseKvmAccess } from '../../steps/kvm-access.ts';
import { isSandboxPartlyDeleted, listSandboxHosts } from './host/paths.ts';
import { assertSandboxRequirements, assertSupportedCpu } from './host/requirements.ts';
import { listSandboxPackages } from './host/steps.ts';
import { assertUserLimits } from './host/user-limits.ts';
import { readRunningPid } from './running-pid.ts';
import { appendLabSelectionFlags, emitNotice, type Session } from '../../labs/session.ts';
import { canRunInContainers } from '../../drivers/driver-selection.ts';
import { getOuterSandboxLab } from './outer-lab.ts';
import type { HostPool } from '../../model/host.ts';

/* Checks that a machine can run a lab's sandbox. */

/** @throws LabError if the sandbox is not running and the machine cannot start it */
export async function assertSandboxCanStart(session: Session, lab: Lab, hosts: HostPool): Promise<void> {
  const [sandbox] = listSandboxHosts(lab);
  const machine = hosts.host(sandbox.machine.name);
  if ((await readRunningPid(machine, sandbox)) !== undefined) return;
  const { file, name, host } = session;
  if (await isSandboxPartlyDeleted(machine, sandbox))
    throw new LabError(
      `the lab ${lab.name} is damaged: files are missing from ${sandbox.state}`,
      `to remove what is left, run: ${appendLabSelectionFlags('lab destroy', { file, name, host })}`,
    );
  const containerCommand = appendLabSelectionFlags('lab up', { ...session, hypervisor: 'container' });
  const vms = { containerCommand: canRunInContainers(lab) ? containerCommand : undefined };
  await assertSupportedCpu(machine, hasContainerGuests(lab) ? undefined : vms);
  const noKvm = hasContainerGuests(lab) ? undefined : await diagnoseKvmAccess(machine);
  if (noKvm) {
    const restart = ['lab sandbox down', 'lab up'].map((call) => appendLabSelectionFlags(call, { file, name, host }));
    const lines = [
      `${noKvm.message}, so the guests will be slow`,
      noKvm.hint,
      `to switch to KVM afterwards, run: ${restart.join(' && ')}`,
      ...(canRunInContainers(lab) ? ['to use containers instead, run: lab up --hypervisor container'] : []),
    ];
    emitNotice(session, lines.join('\n  '));
  }
  await assertSandboxRequirements(
    machine,
    listSandboxPackages(sandbox.machine, listLabImages(lab)),
    getOuterSandboxLab(lab),
  );
}

/** @throws UnsuitableMachineError if the per-user limits are too low for whatever has yet to start */
export async function assertSandboxWithinLimits(lab: Lab, hosts: HostPool): Promise<void> {
  await assertUserLimits(hosts, getOuterSandboxLab(lab), hasContainerGuests(lab) ? lab.guests : []);
}
