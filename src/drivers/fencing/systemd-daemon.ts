import { chapterIds } from '../../model/ids.ts';
import type { Lab, LabOnHost } from '../../config/lab.ts';
import { createRerunChaptersFix } from '../checks/check.ts';
import type { HostReader } from '../../model/host.ts';
import { readOrThrow } from '../../util/run-or-throw.ts';
import { type FenceDaemonInfo, noResponseCause, requestDeniedCause, isFenceRequestDenied } from './diagnose-request.ts';
import { fenceXvmArgv, buildFenceXvmRequest, runFenceXvm, fenceXvmDescription, fenceXvmAgent } from './fence-xvm.ts';
import { applyFenceAgentOverrides, type FencingDriver, type FenceGuestPair } from './fencing-driver.ts';
import { runNullFenceTest, verifyFencePath, formatCommandTranscript } from './null-test.ts';

/** A systemd service that responds to fence_xvm requests. */
interface SystemdFenceDaemon extends FenceDaemonInfo, Pick<FencingDriver, 'files'> {
  unit(lab: Lab): string;
  /** Reads whether request logging is enabled on this host. If omitted, logging is assumed to be enabled. */
  readonly logsRequests?: (host: HostReader, lab: Lab) => Promise<boolean>;
}

/** Creates the driver members that fence_virtd and the built-in fence daemon have in common. */
export function createDaemonDriverBase(daemon: SystemdFenceDaemon) {
  /**
   * The daemon responds to a null request even if it does not know the guest or would refuse to fence it, so the
   * test also sends a status request.
   */
  const test: FencingDriver['test'] = async (lab, on, pair, nullRequest) => {
    const { from, at } = pair;
    const hosts = lab.hosts.map(({ name }) => on(name));
    const sendNullRequest = async () =>
      runNullFenceTest(daemon, lab, on, pair, nullRequest, await followFenceDaemonLog(daemon, hosts, lab));
    let nullResult = await sendNullRequest();
    // After a stall, the daemon still answers requests that have timed out. Responses carry no request ID, so this
    // fence_xvm may have received a stale one.
    if (nullResult.cause === noResponseCause) nullResult = await sendNullRequest();
    if (nullResult.cause) return nullResult;
    const status = await runFenceXvm(on(from.name), buildFenceXvmRequest(lab, at, 'status'));
    const { code, stdout: output } = status;
    const statusCause = code === 0 ? undefined : notListedCause(daemon, at.name);
    const cause = isFenceRequestDenied({ output, code }) ? requestDeniedCause(daemon, from) : statusCause;
    return { cause, transcript: [...nullResult.transcript, ...formatCommandTranscript(from.name, status)] };
  };
  return {
    name: daemon.name,
    message: fenceXvmDescription,
    // systemctl prints PID 0 if the daemon is not running.
    daemonPid: (lab) => `systemctl show --value -p MainPID ${daemon.unit(lab)} | grep -v '^0$'`,
    stacks: ['pacemaker', 'none'],
    agents: (lab) => [applyFenceAgentOverrides(lab, fenceXvmAgent)],
    claims: ({ fencing: { port } }) => [
      { what: `the port ${port} of ${daemon.name}`, alternative: (port) => ({ fencing: { port } }) },
    ],
    files: daemon.files,
    request: buildFenceXvmRequest,
    run: runFenceXvm,
    powersOn: true,
    test,
    verifyPath(lab, pair, nullRequest) {
      const verification = verifyFencePath(lab, pair, nullRequest, { test, files: daemon.files });
      return { ...verification, probe: (readers) => isDaemonResponding(readers.host, lab, pair) };
    },
  } satisfies Partial<FencingDriver>;
}

/**
 * Whether the fence daemon answers a status request from the guest. This detects problems that change no file, such
 * as a new firewall rule or a hung daemon. A response takes 10 ms in a container.
 */
async function isDaemonResponding(guest: HostReader, lab: LabOnHost, { at }: FenceGuestPair): Promise<boolean> {
  // Each guest queries a different target, because fence_virtd drops the second of two identical requests sent in
  // the same microsecond.
  const { code } = await guest.read(['timeout', '10', ...fenceXvmArgv(lab, '-o', 'status', '-H', at.name)]);
  // Exit code 2 means that the target is powered off.
  return code === 0 || code === 2;
}

const notListedCause = ({ name }: FenceDaemonInfo, guest: string) => ({
  name: 'not-listed',
  message: `${name} does not report ${guest} as running`,
  fix: createRerunChaptersFix('define and start the guests', chapterIds.boot, chapterIds.fenceDaemon),
});

/**
 * Starts following the daemon's log on every host. Requests are multicast to all hosts, and whichever connects back
 * first handles the request.
 * @returns a function that reads the lines logged since this call, or undefined if any daemon does not log requests
 * @throws CommandFailedError if a log cannot be read, since an empty log would imply that no request arrived
 */
export async function followFenceDaemonLog(
  daemon: Pick<SystemdFenceDaemon, 'unit' | 'logsRequests'>,
  hosts: readonly HostReader[],
  lab: Lab,
) {
  const unit = daemon.unit(lab);
  const logs = await Promise.all(
    hosts.map(async (host) => {
      const [tail, isLogging = true] = await Promise.all([
        readOrThrow(host, ['journalctl', '-u', unit, '-n', '0', '--show-cursor']),
        daemon.logsRequests?.(host, lab),
      ]);
      const cursor = /^-- cursor: (\S+)/m.exec(tail.stdout)?.[1];
      return { host, since: cursor === undefined ? [] : [`--after-cursor=${cursor}`], isLogging };
    }),
  );
  if (!logs.every(({ isLogging }) => isLogging)) return undefined;
  return async () => {
    const reads = logs.map(async ({ host, since }) => {
      const { stdout } = await readOrThrow(host, ['journalctl', '-u', unit, '-o', 'cat', '--no-pager', ...since]);
      return stdout.trimEnd().split('\n').slice(-40);
    });
    return (await Promise.all(reads)).flat();
  };
}
