import { createHash } from 'node:crypto';
import { formatFixHint } from '../checks/check.ts';
import { readTcpListener, traceFenceRequestOnHost } from '../checks/firewall-checks.ts';
import type { Lab, LabOnHost } from '../../config/lab.ts';
import type { NodesOnlyLab } from '../../config/nodes.ts';
import type { CommandChange } from '../../model/change.ts';
import type { Host, HostName, CommandResult } from '../../model/host.ts';
import type { Verification } from '../../model/step.ts';
import { poll } from '../../util/poll.ts';
import { diagnoseNullRequest, isRequestLogged, hasDaemonResponded, type FenceDaemonInfo } from './diagnose-request.ts';
import { addressInUseMessage, fenceXvmArgv, runFenceXvm } from './fence-xvm.ts';
import {
  type FenceCommand,
  type FencingDriver,
  type FenceGuestPair,
  type FencePathTestResult,
  formatFenceCommand,
} from './fencing-driver.ts';

/** Pairs the guests in a ring: each must be able to fence the next, wrapping around to the first. */
export const listFenceGuestPairs = ({ guests }: NodesOnlyLab): readonly FenceGuestPair[] =>
  guests.map((from, n) => ({ from, at: guests[(n + 1) % guests.length] ?? from }));

/** Builds a `null` fence request. `diagnoseNullRequest` relies on the debug output from `-ddd`. */
const nullRequestArgv = (lab: Lab, { at }: FenceGuestPair) => fenceXvmArgv(lab, '-H', at.name, '-ddd', '-o', 'null');

/** Formats a command, its output and its exit code as the lines of a shell session. */
export const formatCommandTranscript = (
  host: HostName,
  { argv, code, stdout, stderr }: CommandResult,
  input?: string,
): readonly string[] => [
  `${host}# ${formatFenceCommand({ argv, input })}`,
  ...`${stdout}${stderr}`.trimEnd().split('\n'),
  `(exit code ${code})`,
];

/**
 * Runs the cookbook's fence test (Setting up the cluster 4), in which one guest sends a `null` request for another.
 * @param readLog - reads the daemon's log since the start of the test; omitted if the daemon does not log requests
 */
export async function runNullFenceTest(
  daemon: FenceDaemonInfo,
  lab: LabOnHost,
  on: (name: HostName) => Host,
  pair: FenceGuestPair,
  request: FenceCommand = { argv: nullRequestArgv(lab, pair) },
  readLog?: () => Promise<readonly string[]>,
): Promise<FencePathTestResult> {
  const { from } = pair;
  const result = await runFenceXvm(on(from.name), request);
  const output = `${result.stdout}${result.stderr}`;
  let log: readonly string[] | undefined;
  const isLogComplete = async () => {
    log = await readLog?.();
    return !log || !hasDaemonResponded({ output, code: result.code }) || isRequestLogged(log.join('\n'), pair.at.name);
  };
  // On a busy host, the daemon's response may arrive before its log lines reach journald.
  await poll(isLogComplete, { timeoutMs: 5000 });
  // `runFenceXvm` has already waited for the TCP port, so a fence_xvm that still holds it has had no response.
  const listener = output.includes(addressInUseMessage)
    ? await readTcpListener(on(from.name), lab.fencing.port)
    : undefined;
  const isUnanswered = output.includes('Timed out waiting for response') || listener?.program === 'fence_xvm';
  const onHost = isUnanswered ? await traceFenceRequestOnHost(on(lab.host.name), lab) : undefined;
  const attempt = { ...pair, output, code: result.code, log: log?.join('\n'), onHost };
  return {
    cause: diagnoseNullRequest(daemon, lab, attempt),
    transcript: [...formatCommandTranscript(from.name, result), ...(log ? [`log from ${daemon.name}:`, ...log] : [])],
  };
}

/**
 * Creates a step that verifies that one guest can fence another.
 * @param request - the command to run on the guest
 * @param device - the device name for the step title; omitted for fence_xvm
 */
export function verifyFencePath(
  lab: LabOnHost,
  pair: FenceGuestPair,
  request: CommandChange,
  { files, test, device }: Pick<FencingDriver, 'files' | 'test'> & { device?: string },
): Verification {
  const { from, at } = pair;
  return {
    title: `Test that ${from.name} can fence ${at.name}${device ? ` (${device})` : ''}`,
    purpose: 'fencing-test',
    changes: [{ ...request, why: request.why ?? `${request.argv.join(' ')}  (test only; no node is fenced)` }],
    async basis(readers) {
      const host = readers.on(lab.host.name);
      const digests = await Promise.all([
        ...[lab.fencing.key, ...files(lab)].map((path) => host.digest(path)),
        readers.on(from.name).digest(lab.fencing.key),
      ]);
      const basis = [lab.fencing, lab.network.bridge, from.mac, from.address, at.name, at.uuid, ...digests];
      return createHash('sha256').update(JSON.stringify(basis)).digest('hex');
    },
    async run(on) {
      const { cause, transcript } = await test(lab, on, pair, request);
      if (!cause) return { passed: true, message: `${from.name} can fence ${at.name}`, transcript };
      return { passed: false, layer: cause.name, message: cause.message, hint: formatFixHint(cause.fix), transcript };
    },
  };
}
