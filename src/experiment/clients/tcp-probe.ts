import { followProgramOutput } from '../../hosts/follow-output.ts';
import type { Argv } from '../../model/host.ts';
import { toInlineScript } from '../../model/sh.ts';
import { poll } from '../../util/poll.ts';
import probeProgram from './tcp-probe.pl';
import { type RequestSource, waitForRequests } from './request-source.ts';
import type { ProbeAttempt } from '../history/requests.ts';
import type { LabContext } from '../../labs/context.ts';

/** How long to wait for the probe's first line. It prints ten per second. */
const startTimeoutMs = 30_000;

/**
 * Starts measuring a service that has no clients. The probe opens connections from the lab's first host, which no
 * guest fault can isolate, and sends nothing.
 * @param endpoints - each is `ADDRESS:PORT`
 * @throws LabError if the host is unreachable
 */
export async function startTcpProbe(
  { lab, hosts, session }: LabContext,
  endpoints: readonly string[],
  maxDowntimeMs: number,
): Promise<RequestSource> {
  const argv = await hosts.argv(lab.firstHost.name, buildTcpProbeArgv(endpoints), false);
  return followTcpProbe(argv, maxDowntimeMs, session.signal);
}

/** Returns the command that probes endpoints until its stdin closes. */
export const buildTcpProbeArgv = (endpoints: readonly string[]): Argv => [
  'perl',
  '-e',
  toInlineScript(probeProgram),
  ...endpoints,
];

/** Runs a command that wraps `buildTcpProbeArgv`, and waits for its first attempt, which must precede the fault. */
export async function followTcpProbe(argv: Argv, maxDowntimeMs: number, signal?: AbortSignal): Promise<RequestSource> {
  const attempts: ProbeAttempt[] = [];
  let began = Infinity;
  let hasEnded = false;
  const onLine = (line: string) => {
    const [, endpoint, from, to, result] = /^(\S+) (\d+) (\d+) (ok|failed)$/.exec(line) ?? [];
    if (endpoint === undefined) return;
    attempts.push({ endpoint, from: Number(from), to: Number(to), answered: result === 'ok' });
    // The line that arrived fastest gives the best estimate of the offset between the two clocks.
    began = Math.min(began, Date.now() - Number(to));
  };
  const stop = followProgramOutput(argv, onLine, () => (hasEnded = true));
  const hasStarted = () => Promise.resolve(hasEnded || attempts.length > 0);
  await poll(hasStarted, { timeoutMs: startTimeoutMs, intervalMs: 20, signal });

  return {
    async measure(isEnough) {
      const seen = attempts.length;
      const isDone = () =>
        hasEnded || (attempts.length > seen && isEnough({ probe: { attempts, began, maxDowntimeMs } }));
      await waitForRequests(isDone, maxDowntimeMs, signal);
      const hasStopped = hasEnded || attempts.length === seen || undefined;
      return { probe: { attempts: [...attempts], began, maxDowntimeMs, hasStopped } };
    },
    stop: () => Promise.resolve().then(stop),
  };
}
