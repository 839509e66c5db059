import { finishMoveChapter, moveGuestChapter } from '../../recipes/runs/move.ts';
import { getDrivers } from '../drivers/index.ts';
import { getGuestByName, getHostByName } from '../config/lab.ts';
import { followProgramOutput } from '../hosts/follow-output.ts';
import { LabError } from '../model/errors.ts';
import { withLabContext } from '../labs/open.ts';
import { runChapters, type CommonRunOptions } from './run-chapters.ts';
import type { Session } from '../labs/session.ts';
import { poll } from '../util/poll.ts';
import type { LabContext } from '../labs/context.ts';
import { advise, labUp, formatHint, labCommand } from '../model/hint.ts';

interface MoveResult {
  /** Whether the guest was already on the target host. */
  readonly wasThere: boolean;
  /** The longest gap between ping replies. Undefined if the guest never replied. */
  readonly pauseMs?: number;
}

/**
 * Moves a guest to another of the lab's hosts, using live migration if it is running.
 * @throws any error from `runChapters`
 */
export function moveGuest(
  session: Session,
  name: string,
  hostName: string,
  options: CommonRunOptions = {},
): Promise<MoveResult> {
  const work = async (context: LabContext): Promise<MoveResult> => {
    const { lab } = context;
    const guest = getGuestByName(lab, name);
    const host = getHostByName(lab, hostName);
    const command = labCommand('move', name, host.name);
    if (guest.host === host.name) {
      if (context.journal.isResuming(formatHint(command)))
        await runChapters(context, [finishMoveChapter(lab, guest)], { ...options, command });
      return { wasThere: true };
    }
    if (!lab.image.shared)
      throw new LabError(
        `cannot migrate ${name} because its disk is local to ${guest.host} (image.shared is false in lab.yaml)`,
        advise(
          `to recreate ${name} on ${host.name}, remove the guest from lab.yaml and run `,
          labUp,
          `, then add it back with "host: ${host.name}" and run `,
          labUp,
          ' again',
        ),
      );
    const { migrate } = getDrivers(lab).hypervisor;
    if (!migrate)
      throw new LabError(`migration is not supported for ${lab.hypervisor} guests managed by ${lab.toolstack}`);
    const stopPinging = options.dryRun ? undefined : await startPinging(context, guest.address);
    let pauseMs: number | undefined;
    try {
      await runChapters(context, [moveGuestChapter(lab, migrate, guest, host)], { ...options, command });
    } finally {
      pauseMs = await stopPinging?.();
    }
    return { wasThere: false, pauseMs };
  };
  return withLabContext(session, work, { locked: !options.dryRun });
}

const pingIntervalMs = 50;

/**
 * Pings a guest 20 times a second from the lab's first host.
 * @returns a function that stops pinging and returns the longest gap between replies in milliseconds, or undefined
 *   if there were no replies
 */
async function startPinging({ lab, hosts }: LabContext, address: string): Promise<() => Promise<number | undefined>> {
  const ping = ['ping', '-i', String(pingIntervalMs / 1000), '-w', '3600', address] as const;
  const replies: number[] = [];
  // Errors from ping can be ignored, because the sequence numbers already show any lost replies.
  const stop = followProgramOutput(await hosts.argv(lab.firstHost.name, ping, false), (line) => {
    // `Destination Host Unreachable` lines also have a sequence number, but no ttl.
    const [, sequence] = /icmp_seq=(\d+) ttl=/.exec(line) ?? [];
    if (sequence !== undefined) replies.push(Number(sequence));
  });
  return async () => {
    // The guest may still be paused, so wait up to 5 s for the reply that marks the end of the gap.
    const replyCount = replies.length;
    if (replyCount > 0)
      await poll(async () => replies.length > replyCount, { timeoutMs: 5000, intervalMs: pingIntervalMs });
    // For a remote host this only kills ssh. ping exits on the next reply, when it fails to write its output.
    stop();
    // Each gap in the sequence numbers is a run of unanswered pings.
    const gaps = replies.map((sequence, n) => {
      const previous = replies[n - 1];
      return previous === undefined ? 0 : sequence - previous - 1;
    });
    return replyCount === 0 ? undefined : Math.max(0, ...gaps) * pingIntervalMs;
  };
}
