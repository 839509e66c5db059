import { $, type BasicChange, type CommandChange, describeChange } from '../model/change.ts';
import { invalidInput, truncateCommand, LabError } from '../model/errors.ts';
import type { CommandOptions, Host } from '../model/host.ts';
import { assertExited, assertSucceeded } from '../util/run-or-throw.ts';

const defaultTimeoutMs = 600_000;

/** By default, systemd allows 90 s to start a unit and 90 s to stop it (systemd-system.conf(5)). */
const timeoutsMsByCommand = new Map([
  ['systemctl start', 120_000],
  ['systemctl restart', 240_000],
]);

/** systemd's own timeouts do not grow with the load, so scaling ours any further would only delay the error. */
const maxSystemdTimeoutScale = 3;

function getCommandTimeoutMs({ argv, timeoutMs }: CommandChange, scale: number): number {
  if (timeoutMs !== undefined) return timeoutMs * scale;
  const systemdMs = timeoutsMsByCommand.get(argv.slice(0, 2).join(' '));
  return systemdMs === undefined ? defaultTimeoutMs * scale : systemdMs * Math.min(scale, maxSystemdTimeoutScale);
}

const interruptionModes = ['fail', 'kill-before', 'kill-after', 'kill-during'] as const;

/** A deliberate failure at the Nth change of a run, counting from 1. Used for testing; see CONTRIBUTING.md. */
export interface InjectedInterruption {
  readonly how: (typeof interruptionModes)[number];
  readonly at: number;
}

/**
 * Parses LAB_INTERRUPT, which has the format `MODE:N`.
 * @throws InvalidInputError if the value is malformed
 */
export function parseInterruption(text: string | undefined): InjectedInterruption | undefined {
  if (!text) return undefined;
  const [, how, at] = /^([a-z-]+):([1-9]\d{0,8})$/.exec(text) ?? [];
  const mode = interruptionModes.find((name) => name === how);
  if (mode) return { how: mode, at: Number(at) };
  throw invalidInput(
    'LAB_INTERRUPT',
    `invalid value "${text}": use the format MODE:N, ` +
      `where N is a positive integer and MODE is one of ${interruptionModes.join(', ')}`,
  );
}

const killSelf = () => void process.kill(process.pid, 'SIGKILL');

interface ApplyOptions {
  /** The multiplier for timeouts. */
  readonly timeoutScale?: number;
  /** The failure to inject into this change. */
  readonly interruption?: InjectedInterruption;
  /** Aborts an action that is polling, such as the wait for a reboot. Other changes run to completion. */
  readonly signal?: AbortSignal;
}

/**
 * Applies a single change to a host.
 * @throws CommandFailedError or CommandLostError; the command is never repeated here
 */
export async function applyChange(
  change: BasicChange,
  host: Host,
  reportProgress: (text: string) => void,
  { timeoutScale = 1, interruption, signal }: ApplyOptions = {},
): Promise<void> {
  if (change.is === 'wait') {
    reportProgress(change.message);
    return;
  }
  if (interruption?.how === 'fail')
    throw new LabError(
      `LAB_INTERRUPT: injected a failure at change ${interruption.at} (${describeChange(change)}) on ${host.name}`,
    );
  if (interruption?.how === 'kill-before') killSelf();
  reportProgress(truncateCommand(describeChange(change)));
  // Kills lab in the middle of the change.
  const midway = interruption?.how === 'kill-during' ? killSelf : undefined;
  if (change.is === 'file' && change.isStaged) {
    // This takes one process instead of the six that an atomic write needs.
    const install = $`install -D -m 0${change.mode.toString(8)} /dev/stdin ${change.path}`;
    await runCommand({ ...install, why: describeChange(change) }, host, timeoutScale, { midway, input: change.after });
  } else if (change.is === 'file') {
    await host.writeFile(change.path, change.large ?? change.after, change.mode, midway);
  } else if (change.is === 'command') {
    const run = () => runCommand(change, host, timeoutScale, { midway, onLine: change.progress?.(reportProgress) });
    await (change.supervise ? change.supervise(run, reportProgress, signal) : run());
  } else {
    if (midway) setImmediate(midway);
    await change.act(host, reportProgress, signal);
  }
  // Handles kill-after, and also kill-during if the change finished too quickly.
  if (interruption) killSelf();
}

async function runCommand(change: CommandChange, host: Host, timeoutScale: number, options: CommandOptions) {
  const { argv, input, stream, leavesNoProcess, gracePeriodMs, explain } = change;
  const timeoutMs = getCommandTimeoutMs(change, timeoutScale);
  const outcome = await host.run(argv, { timeoutMs, input, stream, leavesNoProcess, gracePeriodMs, ...options });
  const description = describeChange(change);
  assertSucceeded(host.name, assertExited(host.name, outcome, description), description, explain);
}
