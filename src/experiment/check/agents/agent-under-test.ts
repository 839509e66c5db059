import { assertNotInterrupted } from '../../../labs/session.ts';
import { type OcfAction, ocfExitCodes, type ResourceAgent } from '../../clusters/inspection.ts';
import { isExpectedFailure, LabError } from '../../../model/errors.ts';
import type { Argv } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import { formatElapsed, subtractLines } from '../../../util/text.ts';
import { poll } from '../../../util/poll.ts';
import { describeAgentOutput } from '../../history/events.ts';
import type { ExperimentRunner } from '../../run/experiment.ts';
import type { SubreaperCallResult, GuestProcess, Subreaper } from './subreaper.ts';
import guestState from './guest-state.sh';
import { isSleepProcess, describeLeftoverProcesses } from './processes.ts';
import { getObserverTimeoutScale } from '../../observer/dedicated-shell.ts';
import type { LabContext } from '../../../labs/context.ts';

/** An agent violated a rule. This ends the scenario, and the next one starts from a clean state. */
export class AgentViolationError extends LabError {
  readonly verdict: 'failed' | 'warning';
  constructor(message: string, verdict: AgentViolationError['verdict'] = 'failed') {
    super(message);
    this.verdict = verdict;
  }
}

/** The scenario does not apply to this resource. */
export class NotApplicableError extends Error {}

/**
 * The agent does not work outside the cluster. This is only a warning, since `lab` may be calling it incorrectly.
 */
export class AgentNeedsClusterError extends LabError {}

export interface AgentActionResult extends SubreaperCallResult {
  /** For example, `stop returned 1 (error): "cannot kill 4711"`. */
  readonly message: string;
}

/** Overrides for an action's configured timeout. They can only shorten it. */
interface CallTimeouts {
  /** How long to wait for the action. */
  readonly waitMs?: number;
  /** The timeout passed to the agent. */
  readonly agentTimeoutMs?: number;
}

const exitCodeNames = [
  'success',
  'error',
  'invalid parameter',
  'unimplemented',
  'no permission',
  'not installed',
  'not configured',
  'not running',
  'promoted',
  'failed while promoted',
];

/** Turns an agent's exit reason into an ordinary error line and strips the `ocf_log` timestamps. */
const normalizeAgentOutput = (output: string) =>
  output.replace(/^ocf-exit-reason:/gm, 'ERROR: ').replace(/^\w{3} +\d+ \d\d:\d\d:\d\d /gm, '');

const formatExitCode = (code: number) =>
  code > 0 && exitCodeNames[code] ? `${code} (${exitCodeNames[code]})` : String(code);

/** The monitor exit codes that indicate a working resource. */
export const healthyMonitorCodes: readonly (number | undefined)[] = [
  ocfExitCodes.success,
  ocfExitCodes.promoted,
  ocfExitCodes.degraded,
  ocfExitCodes.promotedDegraded,
];

/** How long a process may outlive a stop (`any`), plus extra time if it is busy or just a `sleep` (`ending`). */
const exitGraceMs = { any: 500, ending: 5000 };

/** How long to wait for a server to start listening. */
const listenTimeoutMs = 2000;

/** How long a helper spawned by the start action may live, such as one that announces a new IP address. */
const maxHelperLifetimeMs = 10_000;

/** Calls a primitive's agent directly on one guest while the cluster keeps the resource stopped. */
export class AgentUnderTest {
  readonly id: string;
  readonly guest: string;
  readonly agent: ResourceAgent;
  readonly subreaper: Subreaper;
  /** Where the user's directories are mounted in the guest. They must never be modified. */
  readonly userMountPaths: readonly string[];
  /** Warnings raised during the current scenario. */
  readonly warnings: string[] = [];
  readonly #runner: Pick<ExperimentRunner, 'report' | 'signal'>;
  readonly #context: LabContext;
  #isRunning = false;
  /** The cached result of `hasServer`. */
  #hasServer: boolean | undefined;
  /** Whether the agent has signalled processes that do not belong to the resource. */
  #hasSignalledOthers = false;
  /** The actions that have succeeded at least once. */
  readonly #succeededActions = new Set<OcfAction>();
  /** The output of guest-state.sh before the first start. */
  #baselineState: readonly string[] = [];
  #precedingAgents: readonly ResourceAgent[] = [];

  constructor(
    id: string,
    guest: string,
    agent: ResourceAgent,
    subreaper: Subreaper,
    runner: Pick<ExperimentRunner, 'report' | 'signal'>,
    context: LabContext,
  ) {
    this.id = id;
    this.guest = guest;
    this.agent = agent;
    this.subreaper = subreaper;
    this.#runner = runner;
    this.#context = context;
    this.userMountPaths = context.lab.mounts.map(({ to }) => to);
  }

  /**
   * Records the guest's state without the resource and registers a final stop.
   * @param precedingAgents - the agents that come before this one in its group
   */
  async setUp(precedingAgents: readonly ResourceAgent[]): Promise<void> {
    this.#precedingAgents = precedingAgents;
    this.#baselineState = await this.#readGuestState();
    await this.subreaper.setExitCalls([this.agent.call('stop', this.guest, 10_000)]);
  }

  /**
   * Calls an agent action.
   * @param acceptedCodes - the exit codes that the report should not flag as failures
   * @throws AgentViolationError if the agent signals unrelated processes
   */
  async call(
    action: OcfAction,
    acceptedCodes?: readonly number[],
    { waitMs = Infinity, agentTimeoutMs }: CallTimeouts = {},
  ): Promise<AgentActionResult> {
    assertNotInterrupted(this.#runner);
    const { timeoutMs: configuredMs } = this.agent.call(action, this.guest);
    const call = this.agent.call(action, this.guest, agentTimeoutMs && Math.min(agentTimeoutMs, configuredMs));
    // Scale the wait, or a busy machine could cut the action short before its bug shows.
    const timeoutMs = Math.min(Math.round(waitMs * (await getObserverTimeoutScale(this.#context))), configuredMs);
    const at = Date.now();
    if (action === 'stop') this.#isRunning = false;
    const outcome = await this.subreaper.call({ ...call, timeoutMs });
    const { code, ms, output, signals } = outcome;
    const hasFailed =
      signals.length > 0 || (acceptedCodes !== undefined && (code === undefined || !acceptedCodes.includes(code)));
    this.#runner.report.actions.push({
      at,
      ms,
      guest: this.guest,
      resource: this.id,
      action,
      code,
      isFailure: hasFailed,
      output,
    });
    this.#hasSignalledOthers ||= signals.length > 0;
    if (signals.length > 0)
      throw new AgentViolationError(
        `${action} sent ${signals[0] ?? ''} to a process that does not belong to the resource`,
      );
    const result =
      code === undefined ? `timed out after ${formatElapsed(timeoutMs)}` : `returned ${formatExitCode(code)}`;
    const detail = code === ocfExitCodes.success ? '' : describeAgentOutput(normalizeAgentOutput(output));
    return { ...outcome, message: `${action} ${result}${detail}` };
  }

  /**
   * Calls an action and asserts its exit code.
   * @param when - context for the error message, such as `after start`
   * @throws AgentViolationError
   */
  async expect(action: OcfAction, code: number, when = ''): Promise<void> {
    // A degraded resource still counts as working.
    const degraded = {
      [ocfExitCodes.success]: ocfExitCodes.degraded,
      [ocfExitCodes.promoted]: ocfExitCodes.promotedDegraded,
    }[code];
    const acceptedCodes = degraded !== undefined && /monitor|probe/.test(action) ? [code, degraded] : [code];
    const result = await this.call(action, acceptedCodes);
    if (result.code !== undefined && acceptedCodes.includes(result.code)) return;
    const expected =
      code === ocfExitCodes.success && !/monitor|probe/.test(action) ? '' : `; expected ${formatExitCode(code)}`;
    throw new AgentViolationError(`${when && `${when}, `}${result.message}${expected}`);
  }

  /**
   * Starts the resource and asserts that it is running as soon as the action returns.
   * @throws AgentViolationError
   */
  async start(when = ''): Promise<void> {
    await this.#expectSuccess('start', when);
    await this.expect('monitor', ocfExitCodes.success, 'immediately after start');
    this.#isRunning = true;
  }

  /**
   * Starts the resource unless an earlier scenario left it running.
   * @returns the server's processes
   * @throws AgentViolationError
   */
  async ensureRunning(): Promise<readonly GuestProcess[]> {
    if (!this.#isRunning) await this.start();
    return (await this.hasServer()) ? this.readProcesses() : [];
  }

  /**
   * Checks whether the running resource has long-lived processes rather than just start-up helpers. Only the first
   * call watches them.
   * @throws AgentViolationError if the resource no longer works once its processes have exited
   */
  async hasServer(): Promise<boolean> {
    if (this.#hasServer !== undefined) return this.#hasServer;
    const probeServer = async () =>
      (await this.readProcesses()).length === 0 ? 'ended' : (await this.readPorts()).length > 0;
    const hasEnded = (await poll(probeServer, { timeoutMs: maxHelperLifetimeMs, intervalMs: 200 })) === 'ended';
    if (hasEnded) await this.expect('monitor', ocfExitCodes.success, 'shortly after start');
    this.#hasServer = !hasEnded;
    return this.#hasServer;
  }

  /**
   * Starts and promotes the resource.
   * @throws AgentViolationError, AgentNeedsClusterError
   */
  async ensurePromoted(): Promise<void> {
    await this.ensureRunning();
    await this.#expectSuccess('promote');
    await this.expect('monitor', ocfExitCodes.promoted, 'immediately after promote');
  }

  /**
   * Starts an instance that was stopped while promoted and asserts that it comes up unpromoted.
   * @throws AgentViolationError
   */
  async startAsFormerPrimary(): Promise<void> {
    const { code, message } = await this.call('start', [ocfExitCodes.success]);
    // Some agents deliberately refuse, because the data may be ahead of the new primary's.
    if (code !== ocfExitCodes.success)
      throw new AgentViolationError(`${message}; a former primary will require manual recovery`, 'warning');
    await this.expect('monitor', ocfExitCodes.success, 'immediately after start');
    this.#isRunning = true;
  }

  /**
   * Calls an action that must succeed. If it has never succeeded, it may simply depend on the cluster, so the
   * verdict is left to the cluster scenarios.
   */
  async #expectSuccess(action: 'start' | 'promote', when = ''): Promise<void> {
    await this.expect(action, ocfExitCodes.success, when).catch((error: unknown) => {
      if (this.#succeededActions.has(action) || !(error instanceof AgentViolationError)) throw error;
      throw new AgentNeedsClusterError(`when the agent was run outside Pacemaker on ${this.guest}, ${error.message}`);
    });
    this.#succeededActions.add(action);
  }

  /**
   * Stops the resource if it is running.
   * @throws AgentViolationError
   */
  async ensureStopped(): Promise<void> {
    if (this.#isRunning) await this.stop();
  }

  /**
   * Stops the resource and asserts that the guest is back in its baseline state.
   * @throws AgentViolationError
   */
  async stop(): Promise<void> {
    await this.expect('stop', ocfExitCodes.success);
    await this.assertStopped();
  }

  /**
   * Like `assertCleanedUp`, but also requires the probe to report "not running".
   * @throws AgentViolationError
   */
  async assertStopped(): Promise<void> {
    await this.assertCleanedUp();
    await this.expect('probe', ocfExitCodes.notRunning, 'after stop');
  }

  /**
   * Cleans up after a violation, which is much faster than restoring the lab.
   * @returns whether the guest returned to its baseline state and the resource restarted
   */
  async tryRecover(): Promise<boolean> {
    if (this.#hasSignalledOthers) return false;
    try {
      await this.kill();
      await this.subreaper.undo();
      await this.stop();
      await this.start();
      return true;
    } catch (error) {
      if (isExpectedFailure(error) && error.exitCode === 1) return false;
      throw error;
    }
  }

  /** Stops the group's preceding primitives in Pacemaker's order. Their own scenarios test these stops. */
  async stopPreceding(): Promise<void> {
    for (const agent of this.#precedingAgents.toReversed()) await this.subreaper.call(agent.call('stop', this.guest));
  }

  /**
   * Asserts that a successful stop left nothing behind.
   * @throws AgentViolationError if the guest differs from its baseline state
   */
  async assertCleanedUp(): Promise<void> {
    const remaining = await this.readLingeringProcesses(this.#hasServer === false ? maxHelperLifetimeMs : undefined);
    if (remaining.length > 0)
      throw new AgentViolationError(`stop returned 0, but ${describeLeftoverProcesses(remaining)}`);
    const now = await this.#readGuestState();
    const [added, removed] = [subtractLines(now, this.#baselineState), subtractLines(this.#baselineState, now)];
    if (added.length > 0)
      throw new AgentViolationError(
        `stop returned 0, but did not clean up the following: ${added.slice(0, 3).join('; ')}`,
      );
    if (removed.length > 0)
      throw new AgentViolationError(
        `stop removed the following, which existed before the resource started: ${removed.slice(0, 3).join('; ')}`,
      );
    const score = this.agent.score && (await this.run(this.agent.score(this.guest))).trim();
    if (score && /^\+?(0*[1-9]|INFINITY)/.test(score))
      throw new AgentViolationError(
        `stop returned 0, but the stopped instance still has a promotion score of ${score}`,
      );
  }

  /**
   * Returns the processes that remain after a grace period. Exiting can take a while on a busy machine.
   * @param ms - the grace period
   */
  async readLingeringProcesses(ms = exitGraceMs.any): Promise<readonly GuestProcess[]> {
    const startedAt = Date.now();
    const settled = async () => {
      const remaining = await this.readProcesses();
      const isExiting =
        remaining.every(isSleepProcess) || remaining.some(({ state }) => state === 'R' || state === 'D');
      return (remaining.length === 0 || (!isExiting && Date.now() - startedAt > ms)) && remaining;
    };
    return (await poll(settled, { timeoutMs: ms + exitGraceMs.ending, intervalMs: 50 })) ?? this.readProcesses();
  }

  /** Only OCF agents provide meta-data. */
  get hasMetaData(): boolean {
    return (this.agent.unit ?? this.agent.initScriptUnit) === undefined;
  }

  readProcesses(): Promise<readonly GuestProcess[]> {
    return this.subreaper.processes(this.agent.unit ?? this.agent.initScriptUnit);
  }

  /**
   * Kills the resource's processes and waits for them to exit.
   * @param victims - defaults to all processes
   * @throws LabError if any survive
   */
  async kill(victims?: readonly GuestProcess[]): Promise<void> {
    const isVictim = ({ pid }: GuestProcess) => victims?.some((victim) => victim.pid === pid) ?? true;
    // systemd may restart a unit, so only target its current processes.
    const pinnedVictims = victims ?? (this.agent.unit === undefined ? undefined : await this.readProcesses());
    if (pinnedVictims !== victims) return this.kill(pinnedVictims);
    const areGone = async () => {
      const remaining = (await this.readProcesses()).filter(isVictim);
      if (remaining.length > 0)
        for (const name of ['SIGSTOP', 'SIGKILL'] as const) await this.subreaper.kill(remaining, name);
      return remaining.length === 0;
    };
    if (await poll(areGone, { timeoutMs: 30_000, intervalMs: 20 })) return;
    throw new LabError(`${this.id} still has running processes after SIGKILL`);
  }

  /** Returns what the guest has gained since before the first start, such as `address 10.0.0.9/24 dev eth0`. */
  async readAddedState(): Promise<readonly string[]> {
    return subtractLines(await this.#readGuestState(), this.#baselineState);
  }

  /** Returns the TCP ports that the resource's processes are listening on. */
  async readPorts(): Promise<readonly number[]> {
    const pids = (await this.readProcesses()).map(({ pid }) => `pid=${pid},`);
    const lines = (await this.mustRun(['ss', '-Hltnp']))
      .split('\n')
      .filter((line) => pids.some((pid) => line.includes(pid)));
    return [...new Set(lines.map((line) => Number(/:(\d+)\s/.exec(line)?.[1])))];
  }

  /** Like `readPorts`, but waits briefly for a port to open, because some agents do not wait for their server. */
  async waitForPorts(): Promise<readonly number[]> {
    const readOpenPorts = () => this.readPorts().then((ports) => ports.length > 0 && ports);
    return (await poll(readOpenPorts, { timeoutMs: listenTimeoutMs, intervalMs: 200 })) ?? [];
  }

  /** Runs a helper command in the guest and returns its output. */
  async run(argv: Argv): Promise<string> {
    return (await this.subreaper.call({ argv, env: {}, timeoutMs: 120_000 })).output;
  }

  /**
   * Runs a helper command in the guest and returns its output.
   * @throws LabError if the command fails
   */
  async mustRun(argv: Argv): Promise<string> {
    const { code, output } = await this.subreaper.call({ argv, env: {}, timeoutMs: 600_000 });
    if (code !== 0) throw new LabError(`${argv[0]} failed on ${this.guest}: ${output.trim()}`);
    return output;
  }

  async #readGuestState(): Promise<readonly string[]> {
    return (await this.mustRun(sh(guestState))).split('\n').filter(Boolean);
  }
}
