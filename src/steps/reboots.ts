import { decodeText } from '../model/change.ts';
import { GuestHostKeyError, InterruptedError, LabError } from '../model/errors.ts';
import type { HostReader } from '../model/host.ts';
import { sh } from '../model/sh.ts';
import type { HostReaders } from '../model/step.ts';
import { poll } from '../util/poll.ts';
import { advise, labCommand, labUp } from '../model/hint.ts';
import isShuttingDownScript from './is-shutting-down.sh';

/* Observes whether a user's command has rebooted its guest. A container gets a boot ID of its own (boot.pl). */

/** What the drivers know about the step's guest. */
export interface GuestProbes {
  readonly hasBooted: (guest: HostReader) => Promise<boolean>;
  readonly isPoweredOn: (readers: HostReaders) => Promise<boolean>;
}

const rebootTimeoutMs = 600_000;

/** How long a guest may be off during a reboot, for which Xen and the fence devices recreate its domain. */
const maxOffMs = 30_000;

/** Reads the ID that the kernel generates at each boot (random(4)). */
export const readBootId = async (guest: HostReader): Promise<string | undefined> =>
  decodeText(await guest.readFile('/proc/sys/kernel/random/boot_id'));

/** A guest on which a command has just ended. */
interface RebootWatch {
  readonly readers: HostReaders;
  readonly probes: GuestProbes;
  /** From before the command. */
  readonly bootId: string | undefined;
  /** The command, for messages. */
  readonly cause: string;
  readonly reportProgress: (text: string) => void;
  readonly signal?: AbortSignal;
}

/** Returns undefined if the guest does not answer, or if a shutdown kills the read. */
export async function readIfAlive<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof LabError) || error instanceof InterruptedError || error instanceof GuestHostKeyError)
      throw error;
    return undefined;
  }
}

/**
 * Returns at once if the guest is still in the same boot and is not shutting down. Otherwise waits until it is up.
 * @returns whether the guest has rebooted
 * @throws LabError if it stays off or does not come back
 */
export async function awaitAnyReboot(watch: RebootWatch): Promise<boolean> {
  const { readers, probes, bootId, cause, reportProgress, signal } = watch;
  const guest = readers.host;
  // `systemctl soft-reboot` keeps the boot ID, so a shutdown counts too.
  let hasRebooted = false;
  const isUp = async () => {
    const [currentId, { code }] = await Promise.all([readBootId(guest), guest.read(sh(isShuttingDownScript))]);
    const isShuttingDown = code === 0;
    hasRebooted ||= isShuttingDown || currentId !== bootId;
    return !hasRebooted || (!isShuttingDown && (await probes.hasBooted(guest)));
  };
  let lastOnAt = performance.now();
  async function isSettled(): Promise<boolean> {
    if (await readIfAlive(isUp)) return true;
    reportProgress(`waiting for ${guest.name} to ${hasRebooted ? 'reboot' : 'respond again'}`);
    if (await probes.isPoweredOn(readers)) lastOnAt = performance.now();
    else if (performance.now() - lastOnAt > maxOffMs)
      throw new LabError(`${guest.name} has been off since ${cause}`, advise('to boot it and continue, run: ', labUp));
    return false;
  }
  if (await poll(isSettled, { timeoutMs: rebootTimeoutMs, signal })) return hasRebooted;
  signal?.throwIfAborted();
  throw new LabError(
    `${guest.name} has not come back since ${cause}`,
    advise('to see its console, run: ', labCommand('console', guest.name)),
  );
}
