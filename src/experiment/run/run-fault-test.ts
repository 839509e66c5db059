import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { injectFault, reinjectResourceFault } from '../faults/inject.ts';
import type { TopLevelResource } from '../clusters/inspection.ts';
import { getFaultByName } from '../faults/all.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { isExpectedFailure, LabError } from '../../model/errors.ts';
import { createTrackedDirectory, writeTrackedFile } from '../report/manifest.ts';
import type { ExperimentRunner } from './experiment.ts';
import { checkHistory } from '../verdict/checkers/all.ts';
import type { ExpectedReaction, FaultHistory } from '../history/fault-history.ts';
import { getObserverTimeoutScale } from '../observer/dedicated-shell.ts';
import { buildFailoverRule } from './rule.ts';
import type { ClusterUnderTest } from '../observer/cluster-under-test.ts';
import { HistoryRecorder } from './history-recorder.ts';
import type { RequestSource } from '../clients/request-source.ts';

/** The arguments to `lab fault`: the fault's name, its target guest or resource, and any others. */
export type FaultCommandArgs = readonly [name: string, target: string, ...others: string[]];

/** A fault could not be injected or had no effect, so the test proves nothing. */
export class IneffectiveFaultError extends LabError {}

/** Describes faults of one kind that are injected together. */
export interface FaultTestOptions {
  readonly faults: readonly FaultCommandArgs[];
  /** Injected first, to steer the cluster's reaction. They must cause no reaction of their own. */
  readonly supportingFaults?: readonly FaultCommandArgs[];
  /** Overrides the fault's expected reaction. */
  readonly reaction?: ExpectedReaction;
  /** The only resources that must react. Defaults to every affected resource. */
  readonly resources?: readonly TopLevelResource[];
  /** Set if the previous test left this fault active, in which case only its command is repeated. */
  readonly isRepeat?: boolean;
  /** Returns whether to leave the fault active after this test. Called once the cluster has reacted to it. */
  readonly shouldKeepFault?: (history: FaultHistory) => Promise<boolean> | boolean;
  /** The clients or the probe, if they can measure the service. They must be running, and the test stops them. */
  readonly source?: RequestSource;
}

/**
 * Records one fault from start to finish, whatever goes wrong on the way: inject, clear, recover and a final client
 * read. Saves the history with the report. No fault is injected unless the cluster is ready to fail over.
 * @throws IneffectiveFaultError, InterruptedError
 */
export async function runFaultTest(
  tested: ClusterUnderTest,
  runner: ExperimentRunner,
  requested: FaultTestOptions,
): Promise<FaultHistory> {
  const guests = tested.context.lab.guests.map(({ name }) => name);
  const members = guests.filter((name) => tested.initialView.online.includes(name));
  const options = { ...requested, faults: requested.faults.map((fault) => limitToMembers(fault, members, guests)) };
  const recorder = new HistoryRecorder(tested, runner);
  try {
    if (await recorder.waitUntilStillHealthy()) await injectAndObserve(tested, runner, recorder, options);
    else await recorder.collectEvidence();
    return recorder.history;
  } finally {
    saveHistory(runner, recorder.history, assertDefined(options.faults[0], 'a fault'));
    await options.source?.stop();
  }
}

/**
 * Makes a partition divide only the cluster. Guests outside it, such as clients and backends, can still reach both
 * sides, as the host can. Otherwise no configuration could serve them whenever the isolated node wins.
 */
export function limitToMembers(
  fault: FaultCommandArgs,
  members: readonly string[],
  guests: readonly string[],
): FaultCommandArgs {
  const [name, target, ...others] = fault;
  const peers = members.filter((member) => !target.split(',').includes(member));
  const isLimited = getFaultByName(name).takesPeers && others.length === 0 && members.length < guests.length;
  return isLimited && peers.length > 0 ? [name, target, peers.join(',')] : fault;
}

async function injectAndObserve(
  tested: ClusterUnderTest,
  runner: ExperimentRunner,
  recorder: HistoryRecorder,
  options: FaultTestOptions,
): Promise<void> {
  const { context, running, inspection } = tested;
  const tokenMs = context.lab.cluster.token;
  const { rule, limits } = buildFailoverRule({
    fault: getFaultByName(assertDefined(options.faults[0], 'a fault')[0]),
    targets: options.faults.map(([, target]) => target),
    reaction: options.reaction,
    running,
    before: recorder.lastSample,
    view: await tested.view(),
    fences: inspection.fences,
    tokenMs,
    timeoutScale: await getObserverTimeoutScale(context),
  });
  const at = Date.now();
  const failure = await recorder.watchDuring(injectAll(tested, runner, options));
  if (failure !== undefined) {
    // The rule's ban on fencing still applies.
    recorder.recordFault({ rule });
    await recorder.clearFaults();
    await recorder.recordRequests(options.source);
    if (!failure.isUnseen && checkHistory(recorder.history).length === 0)
      throw Object.assign(new IneffectiveFaultError(failure.message), { cause: failure.error });
    recorder.recordFault({ injectionError: failure.message });
    return recorder.collectEvidence();
  }
  const commands = options.faults.map(formatFaultCommand).join(', ');
  const mayMove = rule.reaction === 'may-move';
  const affectedResources = rule.affectedResources.filter((id) =>
    (options.resources ?? running).some((resource) => resource.id === id),
  );
  const { state } = await recorder.observeFault(commands, at, { ...rule, affectedResources }, limits);
  // During packet loss, a client may get no response even though nothing is wrong.
  if (state === 'settled' && !mayMove) await recorder.recordRequests(options.source);
  await recorder.collectEvidence();
  if (await options.shouldKeepFault?.(recorder.history)) return;

  // A node can still be lost after the fault, because corosync first waits out its token and consensus timeouts.
  await recorder.clearFaults({ steadyMs: mayMove ? 2.5 * tokenMs : 0 });
  await recorder.recordRequests(options.source);
  await recorder.collectEvidence();
}

/** Returns the command line that injects a fault. */
export const formatFaultCommand = (fault: FaultCommandArgs) => `lab fault ${fault.join(' ')}`;

interface InjectionFailure {
  readonly message: string;
  readonly isUnseen?: true;
  readonly error?: LabError;
}

/** @returns why a fault could not be injected, or undefined if all succeeded */
async function injectAll(
  tested: ClusterUnderTest,
  runner: ExperimentRunner,
  { faults, supportingFaults = [], isRepeat }: FaultTestOptions,
): Promise<InjectionFailure | undefined> {
  for (const fault of [...supportingFaults, ...faults]) {
    const [name, ...args] = fault;
    runner.log(formatFaultCommand(fault));
    // For example, kill-resource finds no process for a virtual IP, or the kernel module for delay is missing.
    const toSingleLine = (text: string) => text.replaceAll(/\s*\n\s*/g, '; ');
    try {
      const { noEffect, isUnseen } = await (isRepeat ? reinjectResourceFault : injectFault)(tested.context, name, args);
      // The kill has already confirmed that the processes exited. If the monitor misses that, the history shows it.
      if (noEffect !== undefined && !getFaultByName(name).breaksResource)
        return { message: toSingleLine(noEffect), isUnseen };
    } catch (error) {
      if (!isExpectedFailure(error)) throw error;
      return { message: toSingleLine(error.message), error };
    }
  }
  return undefined;
}

/** Writes a history to the report directory, for example as `faults/03-power-molly.json`. */
function saveHistory({ directory }: ExperimentRunner, history: FaultHistory, args: FaultCommandArgs): void {
  const faults = join(directory, 'faults');
  createTrackedDirectory(faults);
  const number = String(readdirSync(faults).filter((name) => name.endsWith('.json')).length + 1).padStart(2, '0');
  writeTrackedFile(join(faults, `${[number, ...args].join('-').replaceAll('/', '_')}.json`), JSON.stringify(history));
}
