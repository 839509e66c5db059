import { type BasicChange, type CommandChange, type FileChange, describeChange } from '../model/change.ts';
import { invalidInput, truncateCommand, CommandFailedError, CommandTimeoutError, LabError } from '../model/errors.ts';
import type { CommandOptions, Host } from '../model/host.ts';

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

/**
 * Applies a single change to a host.
 * @param timeoutScale - the multiplier for timeouts
 * @param interruption - the failure to inject into this change, if any
 * @throws CommandFailedError if the command fails
 */
export async function applyChange(
  change: BasicChange,
  host: Host,
  reportProgress: (text: string) => void,
  timeoutScale = 1,
  interruption?: InjectedInterruption,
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
    await writeStagedFile(change, host, midway);
  } else if (change.is === 'file') {
    await host.writeFile(change.path, change.large ?? change.after, change.mode, midway);
  } else if (change.is === 'command') {
    await runCommand(change, host, timeoutScale, { midway, onLine: change.progress?.(reportProgress) });
  } else {
    if (midway) setImmediate(midway);
    await change.act(host, reportProgress);
  }
  // Handles kill-after, and also kill-during if the change finished too quickly.
  if (interruption) killSelf();
}

/**
 * Writes a staged file with one process instead of the six that an atomic write needs.
 * @throws CommandFailedError
 */
async function writeStagedFile({ path, mode, after }: FileChange, host: Host, midway?: () => void) {
  const argv = ['install', '-D', '-m', `0${mode.toString(8)}`, '/dev/stdin', path] as const;
  const { code, stderr } = await host.run(argv, { input: after, midway });
  if (code !== 0) throw new CommandFailedError({ host: host.name, argv: ['write', path], code, stderr });
}

/** @throws CommandFailedError if the command fails or times out */
async function runCommand(change: CommandChange, host: Host, timeoutScale: number, options: CommandOptions) {
  const { argv, input, stream, leavesNoProcess, retryAfterTimeout, explain } = change;
  const timeoutMs = getCommandTimeoutMs(change, timeoutScale);
  const runOnce = () => host.run(argv, { ...options, timeoutMs, input, stream, leavesNoProcess });
  let result = await runOnce();
  if (result.timedOut && retryAfterTimeout) result = await runOnce();
  const { code, stderr, stdout, timedOut } = result;
  if (code === 0) return;
  const failure = { host: host.name, argv: [describeChange(change)], code, stderr: stderr || stdout };
  if (timedOut) throw new CommandTimeoutError(failure, timeoutMs);
  throw new CommandFailedError({ ...failure, hint: explain?.(result) });
}
