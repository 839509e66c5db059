import { listHostRequirements } from '../../../recipes/hosts/requirements.ts';
import { getBaseDomainFilePath } from '../../../recipes/hosts/base-domain-file.ts';
import { isInSubnet, parseSubnet } from '../../config/addresses.ts';
import { getGuestDiskHost, type Guest, isDevicePath, type Lab, scopeLabToHost } from '../../config/lab.ts';
import { describeEdit, findRequiredAction, type GuestStates } from '../../config/classify-edits.ts';
import { isDomainAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../../drivers/index.ts';
import { parseOwnershipMarker } from '../../formats/ownership-marker.ts';
import { decodeText, noticeChange } from '../../model/change.ts';
import { readIfReachable, RefusedError, RestartRequiredError } from '../../model/errors.ts';
import { preflightChapterId } from '../../model/ids.ts';
import type { Chapter } from '../../model/step.ts';
import { readActiveFaults } from '../../steps/active-faults.ts';
import { singleStepChapter } from '../../steps/chapter.ts';
import { task } from '../../steps/task.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { filterAsync } from '../../util/async-arrays.ts';
import { listLabEdits } from '../../labs/applied-lab.ts';
import { type CommonRunOptions, runChapters } from '../run-chapters.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labCommand, labRestart, labUp, chainCommands, labCommandWith } from '../../model/hint.ts';

/**
 * Decides whether the edits to lab.yaml can be applied. The dry run and the real run both call this before planning,
 * and it reads only the hosts, because an edit may have changed the address at which a guest is expected.
 * @returns the chapter that lists the edits at the start of a plan, or no chapter if there are none
 * @throws RunFailedError if an edit needs a restart or a rebuild
 */
export async function assertEditsApplicable(
  context: LabContext,
  options: CommonRunOptions,
): Promise<readonly Chapter[]> {
  const { lab } = context;
  const applied = context.getAppliedLab();
  const edits = applied ? listLabEdits(applied, lab) : [];
  if (!applied || edits.length === 0) return [];

  const states = await readGuestStates(context, applied);
  const descriptions = [
    ...edits.map((edit) => describeEdit(edit, states)),
    ...describeStrandedVirtualIps(applied, lab),
  ];
  const obstacles = edits.flatMap((edit) => findRequiredAction(edit, states) ?? []);
  const check = task({ title: 'Compare lab.yaml with the last applied version' }, async (readers) => {
    if (obstacles.length === 0) return descriptions.map(noticeChange);
    const isRebuild = obstacles.includes('rebuild');
    const running = applied.guests.filter(
      ({ name, host }) => host === lab.firstHost.name && states.running.includes(name),
    );
    const runningMiB = running.reduce((sum, { memoryMiB }) => sum + memoryMiB, 0);
    for (const requirement of listHostRequirements(scopeLabToHost(lab), { isRebuild, runningMiB }))
      await readIfReachable(() => requirement.plan(readers));
    throw isRebuild ? createRebuildError(context, descriptions) : createRestartError(descriptions);
  });
  const chapter = singleStepChapter(preflightChapterId, 'Edits to lab.yaml', lab.firstHost.name, 'edits', check);
  // A refusal runs on its own, so that it is reported like any other failed step, and nothing else is planned.
  if (obstacles.length > 0) await runChapters(context, [chapter], { ...options, command: labUp });
  return [chapter];
}

/** Warns about the virtual IPs that a new subnet leaves behind. Pacemaker would find no interface for them. */
function describeStrandedVirtualIps(applied: Lab, desired: Lab): readonly string[] {
  const { resources } = desired;
  if (!resources || applied.network.subnet === desired.network.subnet) return [];
  const isInLab = ({ networks }: Lab, address: string) =>
    networks.some(({ subnet }) => isInSubnet(assertDefined(parseSubnet(subnet), 'a subnet'), address));
  return (getDrivers(desired).cluster.listVirtualIps?.(resources.text()) ?? [])
    .filter((address) => isInLab(applied, address) && !isInLab(desired, address))
    .map(
      (address) => `warning: virtual IP ${address} in ${resources.name} is outside the new subnet, so it cannot start`,
    );
}

async function readGuestStates({ lab, hosts, place }: LabContext, applied: Lab): Promise<GuestStates> {
  const guests = applied.guests.filter(({ host }) => lab.hosts.some(({ name }) => name === host));
  // `lab up` starts by clearing faults, which boots any guest that one of them has powered off.
  const hasFaults = (await readActiveFaults({ lab, hosts })).length > 0;
  const isRunning = async (guest: Guest) =>
    hasFaults ||
    isDomainAlive(await readIfReachable(() => getDrivers(applied).hypervisor.readState(hosts.host(guest.host), guest)));
  const isCreated = async (guest: Guest) => {
    if (applied.existing.includes(guest.name)) return true;
    const diskHost = hosts.host(getGuestDiskHost(lab, guest));
    const hasDisk = await readIfReachable(async () => !isDevicePath(guest.disk) && !!(await diskHost.stat(guest.disk)));
    // A stopped host cannot be inspected. Assume that it has its guests if it has been built.
    return hasDisk ?? place.hasBuiltHosts();
  };
  const [created, running] = await Promise.all([filterAsync(guests, isCreated), filterAsync(guests, isRunning)]);
  // This file is written once the installation has finished.
  const baseDomainFile = getBaseDomainFilePath(applied.firstHost, applied.image);
  const baseDomain = await readIfReachable(() => hosts.host(lab.firstHost.name).readFile(baseDomainFile));
  const hasBaseImage = parseOwnershipMarker(decodeText(baseDomain) ?? '')?.lab === lab.name;
  return { hasBaseImage, created: created.map(({ name }) => name), running: running.map(({ name }) => name) };
}

function createRestartError(edits: readonly string[]): RestartRequiredError {
  return new RestartRequiredError(
    ['lab.yaml has edits that cannot be applied while the guests are running:', ...edits].join('\n  '),
    advise('revert the edits, or apply them by running: ', labRestart),
  );
}

function createRebuildError({ session, lab }: LabContext, edits: readonly string[]): RefusedError {
  // `lab destroy` forgets the options that the lab was created with, so the next `lab up` must repeat them.
  const { host, name } = session.chosen;
  const { ownsHosts } = lab;
  const hypervisor = ownsHosts && !lab.getFile().config.hypervisor ? lab.hypervisor : session.hypervisor;
  const hosts = ownsHosts && lab.hosts.length > 1 ? lab.hosts.length : undefined;
  const file = session.name === undefined ? session.file : session.chosen.file;
  const up = labCommandWith({ ...(!session.cookbook && { file, name, host, hypervisor }), hosts }, 'up');
  return new RefusedError(
    ['lab.yaml has edits that cannot be applied to the existing lab:', ...edits].join('\n  '),
    advise(
      'revert the edits, or delete the lab with all its data and recreate it by running: ',
      chainCommands(labCommand('destroy'), up),
    ),
  );
}
