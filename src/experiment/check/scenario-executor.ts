import { isExpectedFailure } from '../../model/errors.ts';
import { FirstRequestFailedError } from '../clients/start-clients.ts';
import { listGuestsWhereActive } from '../clusters/instances.ts';
import type { ClusterService } from '../clusters/services.ts';
import type { FaultHistory } from '../history/fault-history.ts';
import {
  type FaultCommandArgs,
  type FaultTestOptions,
  IneffectiveFaultError,
  runFaultTest,
} from '../run/run-fault-test.ts';
import { NoProcessError } from '../faults/inject.ts';
import { hasConverged } from '../verdict/assess-period.ts';
import type { Violation } from '../history/violation.ts';
import type { CheckRun } from './check-run.ts';
import type { ClusterScenario } from './scenario.ts';
import { startMeasurement } from '../run/measurement.ts';
import type { ScenarioRecord } from '../history/record.ts';
import { findSlowActions } from './slow-actions.ts';
import { findUnreadableFiles } from './unreadable-files.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { hasSurvivedFenceRace } from '../history/samples.ts';
import { getDrivers } from '../../drivers/index.ts';

/** A scenario applied to one service and one of the scenario's `targets`. */
export interface ScenarioCase {
  readonly name: string;
  readonly scenario: ClusterScenario;
  readonly service: ClusterService;
  readonly target: string;
}

/** Describes the behaviour that a case tests. */
export const describeScenarioCase = ({ scenario, service, target }: ScenarioCase, victim: string): string =>
  scenario.message(victim, service.anchor.isSingle ? 'fails over' : 'keeps running', target);

/** Returns the fields of a case's record that are known before it runs. */
export const planRecord = ({ name, scenario: { source, buildsOn, hint }, service }: ScenarioCase) => ({
  resource: service.id,
  scenario: name,
  source,
  buildsOn,
  hint,
});

/** Drives a cluster through one scenario and records what happens. It decides no verdict. */
export class ScenarioExecutor {
  /** The guest that the fault targeted. */
  victim = 'its node';
  /** Set if the fault found no process to kill. */
  hasNoProcess = false;
  /** One per injected fault. */
  readonly #histories: FaultHistory[] = [];
  /** The problems that prevented a fault from being injected. */
  readonly #violations: Violation[] = [];
  readonly #run: CheckRun;
  readonly #case: ScenarioCase;

  constructor(run: CheckRun, scenarioCase: ScenarioCase) {
    this.#run = run;
    this.#case = scenarioCase;
  }

  /**
   * @param on - the guest that the fault should target
   * @param previousVictim - set if the previous scenario has just injected this scenario's initial fault
   * @throws InterruptedError
   */
  async record(on?: string, previousVictim?: string): Promise<ScenarioRecord> {
    const { tested, runner, options, shared } = this.#run;
    await this.#run.resetIfDirty();
    const from = Date.now();
    const isComplete = await this.#injectAll(on, previousVictim).catch((error: unknown) => this.#recordError(error));
    const primitives = this.#case.service.resources.flatMap((resource) => resource.primitives);
    // Another service's slow stop does not explain this one's outage.
    const isOwnResource = (id?: string) => id === undefined || primitives.some((primitive) => primitive.id === id);
    const events = runner.events().filter(({ at }) => at >= from);
    return {
      ...planRecord(this.#case),
      subject: describeScenarioCase(this.#case, this.victim),
      isCutShort: !isComplete,
      from,
      to: Date.now(),
      histories: this.#histories,
      events: runner.loggedEvents().filter(({ at, resource }) => at >= from && isOwnResource(resource)),
      settings: shared.failoverSettings,
      violations: [
        ...this.#violations,
        ...findSlowActions(events, tested.resources),
        ...(options.clients ? [] : await findUnreadableFiles(tested, this.#histories.at(-1))),
      ],
    };
  }

  /** @throws errors that are unrelated to the cluster's behaviour */
  #recordError(error: unknown): false {
    if (!isExpectedFailure(error) || error.exitCode !== 1) throw error;
    const { message, cause } = error;
    const detail = error instanceof IneffectiveFaultError ? `the fault did not take effect: ${message}` : message;
    if (cause instanceof NoProcessError) this.hasNoProcess = true;
    else if (error instanceof FirstRequestFailedError)
      this.#violations.push({ type: 'unhealthy', detail, phase: 'setup' });
    else this.#violations.push({ type: 'inconclusive', detail });
    return false;
  }

  /** @returns whether every fault was injected */
  async #injectAll(on: string | undefined, previousVictim: string | undefined): Promise<boolean> {
    const { scenario, service, target } = this.#case;
    const { nodes } = this.#run.tested;
    if (on !== undefined && previousVictim === undefined && !(await this.#moveTo(on))) {
      this.victim = on;
      this.#run.addGap(scenario.title, `lab could not move ${service.id} to ${on}`);
      return false;
    }
    const active = await this.#listActiveGuests();
    this.victim = previousVictim ?? active.find((guest) => guest === on) ?? active[0] ?? this.victim;
    if (on !== undefined && this.victim !== on) this.#run.addGap(`faults on ${on}`, `${service.id} did not stay there`);
    this.#run.listener.onProgress(`${service.id}: ${describeScenarioCase(this.#case, this.victim)}`);

    const victims = scenario.victims?.(target, nodes) ?? [this.victim];
    const faults = victims.map((guest) => scenario.fault(guest, service, target));
    if (scenario.repetitions) return this.#injectRepeatedly(faults, scenario.repetitions(service, target));
    const hasRecovered = previousVictim !== undefined || (await this.#injectAtService(faults));
    if (!scenario.followUpFaults) return true;
    if (hasRecovered)
      await this.#inject({ faults: scenario.followUpFaults(this.victim, nodes, await this.#listActiveGuests()) });
    return hasRecovered;
  }

  /** Like `#inject`, but also checks in the history that the fault hit the service. */
  async #injectAtService(faults: readonly FaultCommandArgs[]): Promise<boolean> {
    const { scenario, service } = this.#case;
    const { victim } = this;
    const supportingFaults = scenario.startsFenceRace && this.#overcomeFenceDelay();
    const hasRecovered = await this.#inject({ faults, supportingFaults });
    const history = assertDefined(this.#histories.at(-1), 'a history');
    if (history.rule?.affectedResources.length === 0)
      this.#violations.push({ type: 'inconclusive', detail: `${service.id} had left ${victim} before the fault` });
    if (scenario.startsFenceRace && hasSurvivedFenceRace(history, victim))
      this.#run.addGap(
        `failover of ${service.id} in a network partition`,
        `${victim} fenced its peer and kept running`,
      );
    return hasRecovered;
  }

  /** lab's own fencing delay would let the victim win, unless its requests do not reach the fence daemon. */
  #overcomeFenceDelay(): readonly FaultCommandArgs[] {
    const { lab } = this.#run.tested.context;
    const isFavoured = Boolean(this.#run.shared.failoverSettings?.labFenceDelayMs?.[this.victim]);
    return isFavoured && getDrivers(lab).fencing.daemonPid ? [['silent-fencing', this.victim]] : [];
  }

  async #listActiveGuests(resource = this.#case.service.anchor): Promise<readonly string[]> {
    return listGuestsWhereActive(await this.#run.tested.view(), resource);
  }

  /**
   * Moves the service to a guest without fencing. A service that prefers another guest will move back.
   * @returns false if the cluster did not recover from the move
   */
  async #moveTo(guest: string): Promise<boolean> {
    const { nodes, inspection } = this.#run.tested;
    const { fences } = inspection;
    // A service's leader cannot be chosen directly, so keep triggering elections.
    for (let tries = fences ? 1 : 2 * nodes.length - 3; tries > 0; tries--) {
      const active = await this.#listActiveGuests();
      if (active.includes(guest)) break;
      const nodesToVacate = fences ? nodes.filter((node) => node !== guest) : active;
      const faults = nodesToVacate.map((node): FaultCommandArgs => [fences ? 'standby' : 'stop-cluster', node]);
      if (!(await this.#inject({ faults }, true))) return false;
    }
    return true;
  }

  /** Repeats a fault until the resource moves, which it must do by the last repetition. */
  async #injectRepeatedly(faults: readonly FaultCommandArgs[], times: number): Promise<boolean> {
    const { service, target } = this.#case;
    const resource = service.resources.find(({ primitives }) => primitives.some(({ id }) => id === target));
    const hasStayed = async (history: FaultHistory) =>
      hasConverged(history) && (await this.#listActiveGuests(resource)).includes(this.victim);
    for (let count = 1; count < times; count++) {
      await this.#inject({ faults, isRepeat: count > 1, shouldKeepFault: hasStayed });
      const lastAction = this.#histories.at(-1)?.periods.at(-1)?.after;
      if (lastAction !== 'fault') return lastAction !== 'setup';
    }
    await this.#inject({ faults, isRepeat: times > 1, reaction: 'moves' });
    return true;
  }

  /**
   * Records a fault test while the clients or the probe are running.
   * @returns whether the cluster is ready for another fault
   */
  async #inject(faultTest: FaultTestOptions, isPreparation?: true): Promise<boolean> {
    const { tested, runner, options } = this.#run;
    const { resources } = this.#case.service;
    this.#run.hasHadFault = true;
    const source = await startMeasurement(tested, runner, options, resources);
    const history = await runFaultTest(tested, runner, { ...faultTest, resources, source });
    this.#histories.push({ ...history, isPreparation });
    return hasConverged(history);
  }
}
