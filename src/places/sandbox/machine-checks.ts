import { hasContainerGuests, listLabImages } from '../../config/lab.ts';
import { canRunInContainers } from '../../labs/parse-lab.ts';
import { LabError, RunFailedError } from '../../model/errors.ts';
import { diagnoseKvmAccess } from '../../steps/kvm-access.ts';
import { isSandboxPartlyDeleted } from './host/paths.ts';
import { assertSandboxRequirements, assertSupportedCpu } from './host/requirements.ts';
import { listSandboxPackages } from './host/steps.ts';
import { assertUserLimits } from './host/user-limits.ts';
import { readRunningPid } from './running-pid.ts';
import type { LookupContext } from '../../labs/lab-not-found.ts';
import { getOuterSandboxLab } from './provider.ts';
import { appendLabSelectionFlags, emitNotice, toQuietSession } from '../../labs/session.ts';

/*
 * Checks that a machine can run a lab's sandbox. A real run makes them before its first change, and a dry run after
 * printing its plan, so both refuse for the same reasons.
 */

/** @throws LabError if the sandbox is not running and the machine cannot start it */
export async function assertSandboxCanStart({ session, lab, hosts, sandbox }: LookupContext): Promise<void> {
  if (!sandbox) return;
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
export async function assertSandboxWithinLimits({ lab, hosts, sandbox }: LookupContext): Promise<void> {
  if (sandbox) await assertUserLimits(hosts, getOuterSandboxLab(lab), hasContainerGuests(lab) ? lab.guests : []);
}

/**
 * Awaits a dry run and then checks the machine, even if the plan has failed steps.
 * @throws LabError if the machine cannot run the plan
 */
export async function checkMachineAfterPlan<T>(context: LookupContext, planning: Promise<T>): Promise<T> {
  await planning.catch((error: unknown) => {
    if (!(error instanceof RunFailedError)) throw error;
  });
  await assertSandboxCanStart({ ...context, session: toQuietSession(context.session) });
  await assertSandboxWithinLimits(context);
  return planning;
}
