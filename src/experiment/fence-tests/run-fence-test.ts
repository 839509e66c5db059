import { randomUUID } from 'node:crypto';
import { dirname, join, resolve } from 'node:path';
import { buildRejoinSteps, omitHealthChapter } from '../../../recipes/runs/parts.ts';
import { withLabContext } from '../../labs/open.ts';
import { confirmDangerousCommand } from '../../labs/confirm.ts';
import { withLabLock } from '../../labs/hold-lab-lock.ts';
import { assertLabOwnership, runChapters, type CommonRunOptions } from '../../api/run-chapters.ts';
import { emitNotice, type Session } from '../../labs/session.ts';
import { withStartedHosts } from '../../api/up.ts';
import { computePlan } from '../../engine/plan.ts';
import { type NodesOnlyLab, filterLabToNodes } from '../../config/nodes.ts';
import { command } from '../../model/change.ts';
import { InterruptedError, LabError } from '../../model/errors.ts';
import {
  type Chapter,
  type Evidence,
  type HostReaders,
  type Step,
  listChapterSteps,
  type Verification,
} from '../../model/step.ts';
import { prepareReportsDirectory } from '../report/reports.ts';
import { AnomalyError, type ExperimentRunner } from '../run/experiment.ts';
import { runExperiment } from '../run/run-experiment.ts';
import { createTestbed } from '../run/testbed.ts';
import { selectFenceScenario, type FenceScenarioOptions } from './select-scenario.ts';
import { type FenceScenario, describeFenceDelay } from './fence-scenario.ts';
import { writeSharedDiskTokens } from './shared-disk.ts';
import { FenceTestObserver } from './fence-test-observer.ts';
import { createDoctorReaders } from '../../api/diagnosis/diagnose-run.ts';
import { isClusterBuiltManually, readLabWithActualNodes } from '../../drivers/manual-cluster.ts';
import type { Lab } from '../../config/lab.ts';
import { pollIgnoringFailures } from '../../util/poll.ts';
import { checkReboots } from '../verdict/checkers/reboots.ts';
import { describeViolation } from '../report/wording/violations.ts';
import { buildUpChapters } from '../../api/up-chapters.ts';
import type { LabContext } from '../../labs/context.ts';
import { advise, labCommand, labUp } from '../../model/hint.ts';

/** The result of a live fence test. `lab fence-test --json` prints it, so do not rename its keys. */
export interface FenceTestSummary {
  readonly lab: string;
  /** The start time, in ISO 8601 format. */
  readonly at: string;
  /** The name of the test and its report. */
  readonly test: string;
  readonly message: string;
  readonly passed: boolean;
  /** Undefined if no guest was meant to be fenced. */
  readonly victim?: string;
  readonly fenced?: string;
  readonly verdict: string;
  /** Timings in milliseconds since the fault was injected (docs/guides/fencing.md). */
  readonly measured: Readonly<Record<string, number | string>>;
  readonly transcript: readonly string[];
  /** The absolute path of the report's data.json. */
  readonly path: string;
  /** The path of report.html, relative to the current directory. */
  readonly report: string;
}

/** The body of a fence test step. Resolves to a success message. */
type StepWork = () => Promise<string>;

interface LiveFenceTestOptions extends FenceScenarioOptions, CommonRunOptions {
  /** The command that reruns the test, shown in the report. */
  readonly command?: string;
  /** Called after the user approves, before checking that the lab is up to date. */
  readonly onApproved?: () => void;
}

/**
 * Injects a real fault, observes the cluster, recovers the guests with `lab up` and writes a report.
 * @returns undefined for a dry run
 * @throws InvalidInputError, DeclinedError, LockHeldError, InterruptedError
 * @throws LabError if the lab is not up to date
 */
export function runLiveFenceTest(
  session: Session,
  options: LiveFenceTestOptions,
): Promise<FenceTestSummary | undefined> {
  return withLabContext(session, async (context) => {
    const readers = createDoctorReaders(context);
    const isManualCluster = await isClusterBuiltManually(context.lab, readers);
    const lab = isManualCluster ? await readManualCluster(context.lab, readers) : filterLabToNodes(context.lab);
    const scenario = selectFenceScenario(lab, options);
    const { title, powersOff, survivor } = scenario;
    const observe = ({ hosts }: LabContext) => new FenceTestObserver(lab, survivor, (name) => hosts.host(name));
    if (options.dryRun) {
      if (!isManualCluster) await assertLabUpToDate(context);
      const chapter = faultChapter(observe(context), scenario, () => Promise.resolve(''));
      await runChapters(context, [chapter], { dryRun: true, command: labUp });
      return undefined;
    }
    await assertLabOwnership(context);
    const question = powersOff
      ? `This will power off ${powersOff}. Continue?`
      : `${title}? If the cluster has no other working link, a guest will be fenced.`;
    if (!options.yes) await confirmDangerousCommand(session, 'lab fence-test', question);
    options.onApproved?.();
    async function runLocked(locked: LabContext): Promise<FenceTestSummary> {
      if (!isManualCluster) await assertLabUpToDate(locked);
      prepareReportsDirectory();
      const delay = isManualCluster || options.direct ? undefined : describeFenceDelay(lab, scenario);
      if (delay) emitNotice(session, delay);
      return runFenceExperiment(locked, observe(locked), { ...scenario, isManualCluster }, options.command);
    }
    // From here on, this context's connections would only count towards sshd's limit of ten sessions.
    context.hosts.kill();
    return withLabLock(session, { command: 'lab fence-test' }, (locked) => withLabContext(locked, runLocked));
  });
}

/**
 * Returns the lab restricted to the nodes of a manually configured cluster.
 * @throws LabError if no such cluster is running
 */
async function readManualCluster(lab: Lab, readers: HostReaders): Promise<NodesOnlyLab> {
  const found = filterLabToNodes(await readLabWithActualNodes(lab, readers));
  if (found.guests.length === 0)
    throw new LabError(
      `this test requires a running cluster, but none was found in ${lab.name}`,
      advise(
        'start your cluster, for example with pcs cluster start --all; to test only the fence device, run: ',
        labCommand('fence-test'),
      ),
    );
  // Only a cluster created by lab mounts the shared disk.
  return lab.storage ? { ...found, sharedDirectory: undefined } : found;
}

/** Runs a fence scenario as an experiment and returns its summary. */
export async function runFenceExperiment(
  context: LabContext,
  observer: FenceTestObserver,
  scenario: FenceScenario,
  rerunCommand?: string,
) {
  const { name, message, victim } = scenario;
  const at = new Date().toISOString();
  const successes: string[] = [];
  const { failures, report } = await runExperiment(createTestbed(context), {
    name,
    command: rerunCommand,
    interruptHint: advise('a guest may have left the cluster; to make it rejoin, run: ', labUp),
    scenario: (runner) => injectAndRecover(context, observer, scenario, runner, successes),
  });
  const passed = failures.length === 0;
  const { fenced, ...measured } = observer.measured;
  return {
    lab: observer.lab.name,
    at,
    test: name,
    message,
    passed,
    victim: victim?.name,
    fenced: fenced === undefined ? undefined : String(fenced),
    verdict: [...successes, ...(passed ? [describeRecovery(observer)] : failures)].join('; '),
    measured,
    transcript: observer.transcript,
    path: resolve(join(dirname(report), 'data.json')),
    report,
  } satisfies FenceTestSummary;
}

/**
 * Runs the fault phase and then the recovery phase, even if the fault phase failed. Each phase is an engine run, so
 * it holds the lock and shows progress.
 * @param successes - receives a message if the fault phase succeeds
 * @throws the first failure
 */
async function injectAndRecover(
  context: LabContext,
  observer: FenceTestObserver,
  scenario: FenceScenario,
  runner: ExperimentRunner,
  successes: string[],
) {
  observer.onEvent = runner.log;
  await writeSharedDiskTokens(observer);
  const runFault = async () => {
    await observer.recordBaseline();
    observer.log(scenario.message);
    await scenario.run(observer);
    return describeSurvival(observer);
  };
  const faultError = await captureFailure(runFault, (work) =>
    runChapters(context, [faultChapter(observer, scenario, work)], { yes: true, command: labUp }),
  );
  if (!faultError) successes.push(describeSurvival(observer));
  // The fault was never injected, so there is nothing to repair.
  if (faultError && observer.bootsBefore.size === 0) throw faultError;

  // If the cluster failed to fence a guest, there is no need to wait for one to rejoin.
  const isFencingMissing = scenario.powersOff !== undefined && observer.measured.fenced === undefined;
  const recoveryError = await captureFailure(
    () => confirmRejoined(observer, scenario),
    (work) => runRecovery(context.session, observer, scenario, isFencingMissing ? undefined : work),
  );
  const { bootsBefore, bootsAfter, fencedGuests } = observer;
  // Without boot IDs, the guests did not rejoin, and the test fails anyway.
  for (const violation of bootsAfter ? checkReboots(bootsBefore, bootsAfter, fencedGuests) : [])
    runner.addFailure(`fencing: ${describeViolation(violation)}`);
  if (faultError) throw faultError;
  if (recoveryError instanceof AnomalyError) throw recoveryError;
  if (recoveryError) throw new LabError(`not all guests rejoined the cluster: ${recoveryError.message}`);
}

/**
 * Starts an engine run in which a step calls `work`. The engine would turn an error from `work` into a
 * RunFailedError, but the experiment needs the original.
 * @returns the error from `work`, otherwise the run's error, or undefined on success
 * @throws InterruptedError, and any error that indicates a bug
 */
async function captureFailure(work: StepWork, run: (work: StepWork) => Promise<unknown>): Promise<Error | undefined> {
  let workError: Error | undefined;
  const trackedWork = () =>
    work().catch((error: unknown) => {
      workError = error as Error;
      throw error;
    });
  try {
    await run(trackedWork);
    return undefined;
  } catch (error) {
    if (!(error instanceof LabError) || error instanceof InterruptedError) throw error;
    return workError ?? error;
  }
}

function faultChapter(
  observer: FenceTestObserver,
  { name, title, message, powersOff, injectCommands }: FenceScenario,
  work: StepWork,
): Chapter {
  const details = { why: message, destroys: powersOff && `the in-memory state of ${powersOff}` };
  const changes = injectCommands.map(([on, argv, input]) => command(argv, { ...details, on, input }));
  return { id: 'real', title: 'Live fence test', steps: [{ ...verifyWith(observer, name, title, work), changes }] };
}

/**
 * Runs `lab up` as a single chapter.
 * @param check - runs after all other steps
 */
async function runRecovery(
  session: Session,
  observer: FenceTestObserver,
  { name, isManualCluster }: FenceScenario,
  check?: StepWork,
): Promise<void> {
  await withStartedHosts(session, { brief: true }, (context, options) => {
    const chapters = omitHealthChapter(buildUpChapters(context));
    const steps = isManualCluster ? buildRejoinSteps(observer.lab, chapters) : listChapterSteps(chapters);
    const last = check && {
      ...verifyWith(observer, `rejoined-${name}`, 'Verify that all guests have rejoined', check),
      after: steps,
    };
    const recovery = { id: 'back', title: 'Recovery', steps: last ? [...steps, last] : steps };
    // The user only approved the fence test, so `lab up` prompts again before removing anything.
    return runChapters(context, [recovery], {
      ...options,
      destructionHeading: `lab up will remove the following from ${context.lab.name}`,
      command: labUp,
      mayRerunSteps: true,
    });
  });
}

/** Creates a verification step that calls `work`. */
function verifyWith(observer: FenceTestObserver, id: string, title: string, work: StepWork): Step<Verification> {
  const { measured, transcript } = observer;
  return {
    id: `real.${id}`,
    title,
    on: observer.survivor.name,
    after: [],
    changes: [],
    // A random basis forces the test to run every time, even if it passed before.
    basis: () => Promise.resolve(randomUUID()),
    async run(host, _readers, onProgress = () => {}): Promise<Evidence> {
      observer.host = host;
      observer.onProgress = onProgress;
      try {
        return { passed: true, message: await work(), measured, transcript };
      } catch (error) {
        if (!(error instanceof AnomalyError)) throw error;
        const { layer, message } = error;
        return {
          passed: false,
          layer,
          message,
          hint: advise('to recover all guests, run: ', labUp),
          measured,
          transcript,
        };
      }
    },
  };
}

/** How long a node may take to come online after Pacemaker starts. */
const rejoinTimeoutMs = 180_000;

/**
 * Checks that all guests are back in the cluster and reads their boot IDs for `checkReboots`.
 * @throws AnomalyError
 */
async function confirmRejoined(observer: FenceTestObserver, { isManualCluster }: FenceScenario): Promise<string> {
  // In a manually configured cluster, no earlier step has waited for the nodes.
  await pollIgnoringFailures(
    async () => (await observer.readOfflineNodes()).length === 0,
    isManualCluster ? rejoinTimeoutMs : 0,
  );
  await observer.assertAllOnline('some nodes are not online');
  const message = `all nodes are online: ${observer.lab.guests.map(({ name }) => name).join(', ')}`;
  observer.recordMilestone('rejoinedMs', message);
  observer.bootsAfter = await observer.readBootIds();
  for (const [name, boot] of observer.bootsAfter)
    observer.log(
      `the boot ID shows that ${name} ${boot === observer.bootsBefore.get(name) ? 'did not reboot' : 'rebooted'}`,
    );
  return message;
}

function describeSurvival({ measured: { fenced }, survivor, lab }: FenceTestObserver): string {
  const outcome = `kept quorum${lab.sharedDirectory ? ' and could still write to shared storage' : ''}`;
  return fenced === undefined
    ? `no node was fenced; the cluster ${outcome}`
    : `${fenced} was fenced; ${survivor.name} ${outcome}`;
}

function describeRecovery({ fencedGuests, measured }: FenceTestObserver): string {
  if (fencedGuests.length === 0) return 'no guest rebooted';
  const seconds = Math.round(Number(measured.rejoinedMs) / 1000);
  return `${fencedGuests.join(' and ')} rebooted and rejoined the cluster ${seconds} s after the test started`;
}

/**
 * Checks that `lab up` has nothing to do. It runs after the test to recover the fenced guest and must not change
 * anything else.
 * @throws LabError
 */
async function assertLabUpToDate(context: LabContext): Promise<void> {
  const { lab, hosts, journal } = context;
  // Skip the fencing checks: the live test itself shows whether fencing works.
  const steps = listChapterSteps(buildUpChapters(context)).filter(({ purpose }) => purpose !== 'fencing-test');
  const planned = await computePlan(steps, { hosts, evidenceStore: journal });
  // Allow active faults so that users can test fencing under them. Also ignore mounted directories, which can
  // change at any time.
  const missing = [...planned].flatMap(([{ purpose, title }, { is }]) =>
    is === 'met' || purpose === 'faults' || purpose === 'copies' ? [] : [title],
  );
  if (missing.length === 0) return;
  const more = missing.length > 3 ? `, and ${missing.length - 3} more` : '';
  const titles = `${missing.slice(0, 3).join('; ')}${more}`;
  const message = `cannot run the fence test until ${lab.name} matches lab.yaml; steps still to apply: ${titles}`;
  throw new LabError(message, advise('to apply these steps, run: ', labUp));
}
