import type { ClusterService } from '../clusters/services.ts';
import { getFaultByName } from '../faults/all.ts';
import { findUnmetFaultRequirement } from '../faults/inject.ts';
import { listRecordedViolations } from '../verdict/checkers/all.ts';
import { findKnownFailure } from '../verdict/policy.ts';
import { type Violation, violationCategories } from '../history/violation.ts';
import type { CheckRun } from './check-run.ts';
import { findFixForFailure } from './find-fix.ts';
import { recordUndisturbed } from './record-undisturbed.ts';
import { describeScenarioCase, type ScenarioCase, ScenarioExecutor, planRecord } from './scenario-executor.ts';
import type { ClusterScenario } from './scenario.ts';

const manualRecoveryReason = 'the former primary needs manual recovery, and lab.yaml defines no cluster.rejoin';

/** Returns the targets to run a scenario against, or the reason why it cannot run. */
export function listScenarioTargets(
  { tested, canRestore }: CheckRun,
  scenario: ClusterScenario,
  service: ClusterService,
): readonly string[] | string {
  const targets = scenario.targets?.(service, tested) ?? [''];
  if (targets.length === 0) return targets;
  const unmet = findUnmetFaultRequirement(tested.context.lab, getFaultByName(scenario.fault('', service, '')[0]));
  if (unmet !== undefined) return unmet;
  if (scenario.leavesDirty && !canRestore)
    return 'requires a snapshot to undo the fault, but lab check cannot take one on this host';
  return targets;
}

/** Runs a batch of scenarios against one service, resetting the cluster whenever one of them leaves it dirty. */
export class ClusterScenarioRunner {
  readonly #run: CheckRun;
  /** The previous scenario's fault and its target, provided that the cluster is still as that scenario left it. */
  #previous: { readonly fault: string; readonly victim: string } | undefined;

  constructor(run: CheckRun) {
    this.#run = run;
  }

  /** @returns false if the cluster was unhealthy before a fault, which makes later results meaningless */
  async test(service: ClusterService, [name, scenario]: readonly [string, ClusterScenario]): Promise<boolean> {
    const targets = listScenarioTargets(this.#run, scenario, service);
    if (typeof targets === 'string') {
      this.#run.addGap(scenario.title, targets);
      return true;
    }
    for (const target of targets) {
      const scenarioCase = { name, scenario, service, target };
      if (!this.#skipIfPointless(scenarioCase) && !(await this.#testCase(scenarioCase))) return false;
    }
    return true;
  }

  /** @returns whether an earlier scenario has already shown that this one cannot pass */
  #skipIfPointless(scenarioCase: ScenarioCase): boolean {
    const { scenario, service } = scenarioCase;
    const { finished } = this.#run.shared;
    const planned = planRecord(scenarioCase);
    const skippedAfter = findKnownFailure(finished, planned);
    if (skippedAfter !== undefined) {
      this.#run.addRecord({ ...planned, subject: describeScenarioCase(scenarioCase, 'its node'), skippedAfter });
      return true;
    }
    const needsManualRecovery = finished
      .filter(({ record }) => record.resource === service.id && scenario.buildsOn?.includes(record.scenario))
      .some(({ findings }) => findings.some(({ violation }) => violation.type === 'former-primary'));
    if (!scenario.followUpFaults || !needsManualRecovery) return false;
    this.#run.addGap(scenario.title, manualRecoveryReason);
    return true;
  }

  /** @returns the same as `test` */
  async #testCase(scenarioCase: ScenarioCase): Promise<boolean> {
    const run = this.#run;
    const { scenario, service, target } = scenarioCase;
    const [fault] = scenario.fault('', service, target);
    // Failback can skip its initial fault if the previous scenario has just injected the same one.
    const previousVictim =
      scenario.followUpFaults && this.#previous?.fault === fault ? this.#previous.victim : undefined;
    let executor = new ScenarioExecutor(run, scenarioCase);
    let violations: readonly Violation[] = [];
    const record = await recordUndisturbed(run, async (isRepeat) => {
      if (isRepeat) executor = new ScenarioExecutor(run, scenarioCase);
      const recorded = await executor.record(run.options.on, isRepeat ? undefined : previousVictim);
      violations = listRecordedViolations(recorded);
      run.isDirty = scenario.leavesDirty ?? violations.some(({ type }) => violationCategories[type] !== 'advisory');
      return recorded;
    });
    const { victim } = executor;
    this.#previous = run.isDirty ? undefined : { fault, victim };
    if (executor.hasNoProcess) this.#reportNoProcess(scenarioCase);

    const fix = await findFixForFailure(run, record, (copy) => new ScenarioExecutor(copy, scenarioCase).record(victim));
    const isTargeted = service.anchor.isSingle && !scenario.victims && run.tested.nodes.includes(victim);
    run.addRecord({ ...record, fix }, isTargeted ? victim : run.options.on);
    return !violations.some(({ phase }) => phase === 'setup');
  }

  /** Some agents, such as ping, start no process. A resource that listens on a port has one that went undetected. */
  #reportNoProcess(scenarioCase: ScenarioCase): void {
    const { service, target } = scenarioCase;
    const { tested, shared } = this.#run;
    this.#run.addGap(`crash of ${target || service.id}`, 'no process found to kill');
    const resource = service.resources.find(({ primitives }) => primitives.some(({ id }) => id === target))?.id;
    const isListening = tested.observer.endpoints.some(({ resources }) => resources[0] === (resource ?? service.id));
    const hasWarned = shared.finished
      .flatMap(({ findings }) => findings)
      .some(({ violation }) => violation.type === 'blind-spot' && violation.resource === resource);
    if (!isListening || hasWarned) return;
    const detail = `lab cannot find a process for ${target || service.id}, so it cannot test recovery from a crash`;
    this.#run.addRecord({ ...planRecord(scenarioCase), violations: [{ type: 'blind-spot', resource, detail }] });
  }
}
