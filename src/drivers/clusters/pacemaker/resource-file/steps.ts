import { listSelfAndDescendants } from '../../../../formats/xml.ts';
import type { Lab } from '../../../../config/lab.ts';
import { placeholderChange, noticeChange, wait } from '../../../../model/change.ts';
import { NotReadyError } from '../../../../model/errors.ts';
import type { HostReaders, Task } from '../../../../model/step.ts';
import { stepIds } from '../../../../model/ids.ts';
import { task } from '../../../../steps/task.ts';
import { describeBarredPlacement } from '../../view.ts';
import { initialCibFile, parseCibConfiguration, listManagedElementKeys, readCib, readCibFile } from '../cib.ts';
import {
  type PacemakerState,
  readPacemakerState,
  isPacemakerIdle,
  maxResourceFailures,
  waitForIdleChange,
  planResourceRetry,
} from '../crm-mon.ts';
import { isUnreadyReplicaAccepted, describeUnreadyClone } from '../diagnosis/replicas.ts';
import { addUnscoredSuccessors } from '../diagnosis/successors.ts';
import { rejoinAdvice } from '../diagnosis/resource-problems.ts';
import { type RespondingNode, findRespondingNode, hasResourceCausedFencing } from '../fencing/fenced-guests.ts';
import { createResourceDiagnoser } from '../diagnosis/failed-starts.ts';
import { describeUnverifiedResult } from './source.ts';
import { describeAlteredValues } from './stored-values.ts';
import { getResourceFileName, parseUserConfiguration } from './user-configuration.ts';
import { readConfigDifferences } from './differences.ts';
import { getResourceFileText, usesManagedFencing } from './scan.ts';
import type { ResourceFileContext } from './context.ts';
import {
  type CibCopy,
  planCopyUpdate,
  markEffectsUnknown,
  listPreviousIds,
  planFileChanges,
  planResourceScriptRun,
  includesCommandRun,
  describeAdaptations,
  previewFileChanges,
} from './changes.ts';
import {
  planCorrectionRecord,
  planCleanups,
  planAbortAfterFencing,
  planFencingRecovery,
  readNodeProblems,
} from '../fencing/recovery.ts';

/**
 * Reads the CIB copies that need a changed file applied before the nodes start. There are none if the cluster is
 * healthy, or if the file refers to a lab-managed resource that does not exist yet.
 */
async function readCopiesToCorrect(file: ResourceFileContext, readers: HostReaders, live: RespondingNode | undefined) {
  const { guests } = file.lab;
  const managedIds = listManagedElementKeys(file.defaults);
  const isHealthy = ({ online, unclean, runs }: PacemakerState) =>
    guests.every(({ name }) => online.includes(name)) &&
    unclean.length === 0 &&
    managedIds.every((id) => runs.get(id)?.length !== 0);
  if (live && isHealthy(live.state)) return [];
  const readFromDisk = async ({ name }: { readonly name: string }): Promise<CibCopy> => {
    return { on: name, cib: await readCibFile(readers.on(name)), onDisk: true };
  };
  const copies = live
    ? [{ on: live.guest.name, cib: await readCib(live.guest) }]
    : await Promise.all(guests.map(readFromDisk));
  const referencedIds = managedIds.filter((id) => !id.includes('/') && getResourceFileText(file.lab).includes(id));
  const hasManagedResources = ({ cib = '' }: CibCopy) => referencedIds.every((id) => cib.includes(` id="${id}"`));
  return copies.filter((copy) => hasManagedResources(copy) && listPreviousIds(copy));
}

const createWaitPolicy = ({ lab }: ResourceFileContext) => ({
  timeoutMs: 600_000,
  diagnose: createResourceDiagnoser(lab),
});

/** Applies a changed file before the nodes join, in case the previous file broke the cluster. */
export function ensureResourcesUpdatedEarly(file: ResourceFileContext): Task {
  const title = `Update resources from ${getResourceFileName(file.lab)} before the nodes join`;
  const preview: Task['preview'] = async (readers, run) =>
    previewFileChanges(
      file,
      readers,
      run,
      await readCopiesToCorrect(file, readers, await findRespondingNode(readers, file.lab)),
    );
  // The second pass applies the commands' result.
  const waitPolicy = { ...createWaitPolicy(file), maxRetries: 1, mustKeepRunning: true };
  return task({ title, waitPolicy, preview, purpose: 'lab-file', isResourceFailure: true }, async (readers) => {
    const live = await findRespondingNode(readers, file.lab);
    const copies = await readCopiesToCorrect(file, readers, live);
    const changes = copies.length === 0 ? [] : await planFileChanges(file, readers, copies);
    if (includesCommandRun(file, changes)) return changes;
    // Clear the failures even if the file is unchanged, because `setup` may have fixed the agent. This happens only
    // once: if a stop fails again, a later step aborts the run.
    const { fenced } = live ? await readNodeProblems(file, readers, live) : { fenced: [] };
    const uncorrected = fenced.filter(({ resource }) => !file.corrected.has(resource));
    const cleared = live ? planCleanups(uncorrected, live) : [];
    const replaced = changes.length > 0 ? copies.flatMap((copy) => listPreviousIds(copy) ?? []) : [];
    const ids = cleared.length > 0 ? uncorrected.map(({ resource }) => resource) : [];
    return [...changes, ...cleared, ...planCorrectionRecord(file, [...replaced, ...ids])];
  });
}

const busyMessage = 'the cluster is still starting or stopping resources';

/** Lists the stopped resources that have failed too often on one node to be worth waiting for. */
const listRepeatedlyFailing = ({ failCounts, runs }: PacemakerState): readonly string[] =>
  [...failCounts].flatMap(([where, count]) => {
    const [id = ''] = where.split(' on ');
    return count >= maxResourceFailures && !runs.get(id)?.length ? id : [];
  });

/**
 * Waits for the cluster to become idle, but only if a resource has caused fencing before. A joining node probes all
 * resources and is fenced if a stop then fails, which would leave later steps waiting for it in vain.
 */
export function waitForNodesToJoinSafely(file: ResourceFileContext): Task {
  const title = `Check that no resource in ${getResourceFileName(file.lab)} triggers fencing`;
  return task(
    {
      title,
      isResourceFailure: true,
      waitPolicy: { ...createWaitPolicy(file), maxRetries: file.lab.guests.length + 1 },
    },
    async (readers) => {
      // This read throws NotReadyError if the guest is off, so that a dry run shows the step as `later`.
      await readers.host.stat(initialCibFile.path);
      if (!(await hasResourceCausedFencing(readers, file.lab))) return [];
      const live = await findRespondingNode(readers, file.lab);
      if (!live) return [wait('Pacemaker is not responding')];
      const { fenced, problem } = await readNodeProblems(file, readers, live);
      if (fenced.length > 0) return planFencingRecovery(file, fenced, live);
      if (!problem && (listRepeatedlyFailing(live.state).length > 0 || (await isPacemakerIdle(live.guest)))) return [];
      return [wait(problem ?? busyMessage)];
    },
  );
}

/**
 * Like `findRespondingNode`, but never returns undefined.
 * @throws NotReadyError if Pacemaker is not responding on any guest
 */
async function getRespondingNodeOrThrow(readers: HostReaders, lab: Lab): Promise<RespondingNode> {
  const live = await findRespondingNode(readers, lab);
  if (live) return live;
  // This read throws a more specific error: that the guest is off, or why Pacemaker is not responding.
  await readCib(readers.host);
  throw new NotReadyError(stepIds.nodesOnline, 'Pacemaker is not responding on any guest');
}

/** Applies the user's resource file to the running cluster. */
export function ensureUserResourcesApplied(file: ResourceFileContext): Task {
  const { lab, source } = file;
  const expectedChanges = source.known
    ? [...planCopyUpdate(file, source.known.configuration, {}), waitForIdleChange]
    : [...planResourceScriptRun(file), placeholderChange('apply the resulting CIB changes')];
  const readCopy = async ({ guest }: RespondingNode): Promise<CibCopy> => ({
    on: guest.name,
    cib: await readCib(guest),
  });
  const preview: Task['preview'] = async (readers, run) =>
    previewFileChanges(file, readers, run, [await readCopy(await getRespondingNodeOrThrow(readers, lab))]);
  // Later passes apply the commands' result, rejoin each fenced guest and abort if one is fenced again.
  const waitPolicy = { ...createWaitPolicy(file), maxRetries: lab.guests.length + 2, mustKeepRunning: true };
  return task(
    {
      title: `Apply ${getResourceFileName(lab)}`,
      expectedChanges: markEffectsUnknown(file, expectedChanges),
      waitPolicy,
      preview,
      purpose: 'lab-file',
      isResourceFailure: true,
    },
    async (readers) => {
      const live = await getRespondingNodeOrThrow(readers, lab);
      const copy = await readCopy(live);
      const changes = await planFileChanges(file, readers, [copy]);
      if (includesCommandRun(file, changes)) return changes;
      if (changes.length > 0)
        return [...changes, ...planCorrectionRecord(file, listPreviousIds(copy)), waitForIdleChange];
      const { fenced, problem } = await readNodeProblems(file, readers, live);
      if (fenced.length > 0) return planFencingRecovery(file, fenced, live);
      if (file.restarts.size === 0) return [];
      // A rejoining guest may execute a fence request that was made earlier.
      return problem ? [wait(problem)] : [];
    },
  );
}

/**
 * Waits until every resource in the user's file has started or failed, and promotable ones have had time to get a
 * primary and a successor. Failed resources are retried once. A running resource counts as failed if it can never run
 * on another guest. The health chapter judges those that are stopped for any other reason.
 */
export function waitForUserResources(file: ResourceFileContext): Task {
  // A resource may use its full timeout. If it fails again, the failure is treated as permanent.
  const hint = file.lab.cluster.rejoin?.length
    ? `fix the errors shown; ${rejoinAdvice}`
    : 'fix the errors shown; if a resource should not run on a guest, add a -INFINITY location constraint';
  const waitPolicy = { ...createWaitPolicy(file), hint, mustKeepRunning: true };
  return task({ title: 'Wait for your resources to start', waitPolicy, isResourceFailure: true }, async (readers) => {
    const live = await getRespondingNodeOrThrow(readers, file.lab);
    const { fenced, problem } = await readNodeProblems(file, readers, live);
    if (fenced.length > 0) return planAbortAfterFencing(file, fenced, live);
    if (problem) return [wait(problem)];
    const { guest } = live;
    const [loaded, cib, isSettled] = await Promise.all([
      file.source.read(readers.host),
      readCib(guest),
      isPacemakerIdle(guest, live.state.controller),
    ]);
    // Go by the file that was last applied, because a restored cluster may predate the current one.
    const inFile = new Set(listPreviousIds({ cib }));
    const configured = listSelfAndDescendants(parseCibConfiguration(cib));
    // Bundle members such as web-podman-0 have no CIB element, so they may or may not come from the file.
    const mayBeInFile = (id: string) => inFile.has(id) || !configured.some(({ attributes }) => attributes.id === id);
    const state = await readPacemakerState(guest, { withAllFailCounts: true });
    if (!state || state.unclean.length > 0) return [wait(busyMessage)];
    const looping = listRepeatedlyFailing(state).filter(mayBeInFile);
    if (!isSettled && looping.length === 0) return [wait([busyMessage, ...state.failed].join('; '))];
    const broken = [...state.broken.filter(mayBeInFile), ...(isSettled ? [] : looping)];
    if (broken.length > 0) return planResourceRetry({ ...state, broken }, broken);
    const barred = state.barred.filter(({ resource }) => mayBeInFile(resource));
    const ids = barred.map(({ resource }) => resource);
    if (barred.length > 0) return planResourceRetry(state, ids, barred.map(describeBarredPlacement).join('; '));
    // The earlier state counts too, because a promotion may have begun after the cluster was found idle.
    const awaited = [...live.state.awaitingPromotion, ...state.awaitingPromotion].find(mayBeInFile);
    if (awaited !== undefined) return [wait(`${awaited} has not been promoted yet`)];
    const { unreadyClones } = await addUnscoredSuccessors(guest, state);
    const unready = unreadyClones.find(({ id, isRecent }) => isRecent && mayBeInFile(id));
    if (unready && !isUnreadyReplicaAccepted(file.lab)) return [wait(describeUnreadyClone(unready))];
    const desired = loaded ? listSelfAndDescendants(parseUserConfiguration(loaded.configuration, 'the CIB')) : [];
    const notes = [
      ...(loaded ? [...describeAdaptations(file, loaded), ...describeUnverifiedResult(file.lab, loaded)] : []),
      ...describeAlteredValues(desired, configured),
      ...file.restarts.values(),
      ...(await readFencingMistakes(file, { ...readers, host: guest })),
    ];
    return notes.map(noticeChange);
  });
}

/**
 * Lists the fencing mistakes in a complete configuration. The health chapter cannot see those that lab's replacement
 * devices mask, such as one BMC for two nodes.
 */
async function readFencingMistakes({ lab, agents }: ResourceFileContext, readers: HostReaders) {
  if (usesManagedFencing(lab)) return [];
  const { fencingGaps } = await readConfigDifferences(readers, lab, agents);
  return [...new Set(fencingGaps.map(({ message }) => message))];
}
