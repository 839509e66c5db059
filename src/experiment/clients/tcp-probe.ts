import type { LabContext } from '../../context/context.ts';
import { followProgramOutput } from '../../hosts/follow-output.ts';
import type { Argv } from '../../model/host.ts';
import { toInlineScript } from '../../model/sh.ts';
import { poll } from '../../util/poll.ts';
import probeProgram from './tcp-probe.pl';
import type { ProbeHistory, TimedRequest } from '../history/requests.ts';

/** Measures the availability of a service that has no clients. It opens connections but sends nothing. */
export interface TcpProbe {
  /**
   * Waits for the result of a new attempt, so that the end of a recent outage is included.
   * @returns undefined if the probe has stopped, as its attempts would then be incomplete
   */
  readonly read: () => Promise<Omit<ProbeHistory, 'maxDowntimeMs'> | undefined>;
  readonly stop: () => void;
}

/** How long to wait for the probe's next line. It prints ten per second. */
const responseTimeoutMs = 30_000;

/**
 * Starts probing from the lab's first host, which no guest fault can isolate.
 * @param endpoints - each is `ADDRESS:PORT`
 * @throws LabError if the host is unreachable
 */
export async function startTcpProbe({ lab, hosts, session }: LabContext, endpoints: readonly string[]) {
  const argv = await hosts.argv(lab.firstHost.name, buildTcpProbeArgv(endpoints), false);
  const probe = followTcpProbe(argv, endpoints, session.signal);
  // The first attempt must precede the fault.
  await probe.read();
  return probe;
}

/** Returns the command that probes endpoints until its stdin closes. */
export const buildTcpProbeArgv = (endpoints: readonly string[]): Argv => [
  'perl',
  '-e',
  toInlineScript(probeProgram),
  ...endpoints,
];

/** Runs a command that wraps `buildTcpProbeArgv`, and records its attempts. */
export function followTcpProbe(argv: Argv, endpoints: readonly string[], signal?: AbortSignal): TcpProbe {
  const attempts: TimedRequest[] = [];
  let began = Infinity;
  let hasEnded = false;
  const onLine = (line: string) => {
    const [, from, to, result] = /^(\d+) (\d+) (ok|failed)$/.exec(line) ?? [];
    if (result === undefined) return;
    attempts.push({ from: Number(from), to: Number(to), answered: result === 'ok' });
    // The line that arrived fastest gives the best estimate of the offset between the two clocks.
    began = Math.min(began, Date.now() - Number(to));
  };
  const stop = followProgramOutput(argv, onLine, () => (hasEnded = true));

  async function read() {
    const since = attempts.at(-1)?.to ?? -1;
    const hasNewResult = () => Promise.resolve(hasEnded || (attempts.at(-1)?.from ?? -1) > since);
    const isAlive = await poll(hasNewResult, { timeoutMs: responseTimeoutMs, intervalMs: 20, signal });
    return isAlive && !hasEnded ? { endpoints, attempts: [...attempts], began } : undefined;
  }
  return { read, stop };
}
