import { type BasicChange, isNotice } from '../model/change.ts';
import { NotReadyError } from '../model/errors.ts';
import type { HostName, HostPool } from '../model/host.ts';
import type { Step } from '../model/step.ts';
import { expandChanges } from './expand.ts';
import {
  createHostReadinessGate,
  type PlannedFileOverlay,
  type EvidenceStore,
  mapHostsToProviderSteps,
  createStepReaders,
  type ReadContext,
} from './readers.ts';
import type { Hint } from '../model/hint.ts';

/** The result of checking a step against the current state of the hosts. */
export type StepAssessment = { readonly changes: readonly BasicChange[] } &
  // The step is up to date. `changes` contains only notices (see `noticeChange` in model/change.ts).
  (
    | { readonly is: 'met' }
    | { readonly is: 'change' }
    // The step cannot be evaluated until `waitsFor` is ready. `changes` lists those that are already known.
    | { readonly is: 'pending'; readonly waitsFor: string; readonly message: string; readonly hint?: Hint }
    | { readonly is: 'failed'; readonly error: unknown }
  );

/** The assessment of every step in a run, in dependency order. */
export type Plan = ReadonlyMap<Step, StepAssessment>;

/** Simulates a host that does not exist yet, as freshly installed. Returns undefined if that is not possible. */
export type FutureHostSimulator = (host: HostName) => Pick<HostPool, 'host'> | undefined;

interface PlanOptions {
  readonly hosts: Pick<HostPool, 'host'>;
  readonly evidenceStore: EvidenceStore;
  readonly simulateHost?: FutureHostSimulator;
}

/**
 * Determines which changes each step needs.
 *
 * The first pass assesses all steps in parallel so that their reads are batched. If any step is out of date, a
 * second pass reassesses the later steps in order, since they may read files that earlier steps will write.
 * @param steps - the steps, sorted so that each follows its dependencies
 */
export async function computePlan(steps: readonly Step[], options: PlanOptions): Promise<Plan> {
  const planning = { ...options, readCache: new Map() };
  const firstPlan = await planInParallel(steps, planning);
  return [...firstPlan.values()].every(({ is }) => is === 'met') ? firstPlan : planInOrder(steps, firstPlan, planning);
}

/** Both planning passes share one read cache. */
type PlanningContext = PlanOptions & Pick<ReadContext, 'readCache'>;

async function planInParallel(
  steps: readonly Step[],
  { hosts, evidenceStore, readCache }: PlanningContext,
): Promise<Plan> {
  const gate = createHostReadinessGate(
    mapHostsToProviderSteps(steps),
    async (step): Promise<boolean> => (await assessments.get(step))?.is === 'met',
  );
  const readContext = { hosts, evidenceStore, readCache, gate };
  // Defer each check until `assessments` is initialised, because `gate` uses it to look up a host's provider.
  const assessments = new Map(steps.map((step) => [step, Promise.resolve().then(() => assessStep(step, readContext))]));
  return new Map(
    await Promise.all([...assessments].map(async ([step, assessment]) => [step, await assessment] as const)),
  );
}

async function planInOrder(steps: readonly Step[], firstPlan: Plan, planning: PlanningContext): Promise<Plan> {
  const { hosts, evidenceStore, readCache, simulateHost } = planning;
  const providers = mapHostsToProviderSteps(steps);
  const finalPlan = new Map<Step, StepAssessment>();
  const overlay: PlannedFileOverlay = new Map();
  // A step may precede its host's provider. In that case, the first pass shows whether the host is running.
  const isUp = (step: Step) => (finalPlan.get(step) ?? firstPlan.get(step))?.is === 'met';
  const currentContext = { hosts, evidenceStore, overlay, readCache, gate: createHostReadinessGate(providers, isUp) };
  for (const step of steps) {
    const firstAssessment = firstPlan.get(step);
    // The first assessment still holds if all dependencies are up to date.
    const isFinal = step.after.every((dependency) => finalPlan.get(dependency)?.is === 'met');
    const isReusable = isFinal && (firstAssessment?.is === 'met' || firstAssessment?.is === 'change');
    let assessment: StepAssessment = isReusable ? firstAssessment : await assessStep(step, currentContext);
    // If the host is not running yet, simulate it so that the plan can show the changes.
    const futureHosts = assessment.is === 'pending' && simulateHost?.(step.on);
    if (assessment.is === 'pending' && futureHosts) {
      const gate = createHostReadinessGate(providers, (step, host) => simulateHost?.(host) !== undefined || isUp(step));
      const futureAssessment = await assessStep(step, { hosts: futureHosts, evidenceStore, overlay, gate });
      if (futureAssessment.is === 'change') assessment = { ...assessment, changes: futureAssessment.changes };
    }
    finalPlan.set(step, assessment);
    for (const change of assessment.changes)
      if (change.is === 'file') overlay.set(`${change.on ?? step.on}:${change.path}`, change);
  }
  return finalPlan;
}

/** Checks whether a step is up to date. Errors are returned in the assessment rather than thrown. */
export async function assessStep(step: Step, readContext: ReadContext): Promise<StepAssessment> {
  try {
    const readers = createStepReaders(step, readContext);
    // Verifications have `run`; tasks have `plan`.
    if ('run' in step) {
      const [isProbeOk, basis] = await Promise.all([step.probe?.(readers) ?? true, step.basis(readers)]);
      const evidence = await readContext.evidenceStore.evidence(step.id, basis);
      if (isProbeOk && evidence?.passed) return { is: 'met', changes: [] };
      return { is: 'change', changes: expandChanges(step.changes) };
    }
    const changes = expandChanges(await step.plan(readers));
    return { is: changes.every(isNotice) ? 'met' : 'change', changes };
  } catch (error) {
    if (!(error instanceof NotReadyError)) return { is: 'failed', error, changes: [] };
    const expectedChanges = expandChanges('run' in step ? step.changes : (step.expectedChanges ?? []));
    return {
      is: 'pending',
      waitsFor: error.waitsFor,
      message: error.message,
      hint: error.advice,
      changes: expectedChanges,
    };
  }
}
