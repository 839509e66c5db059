import { missingGuestAddressCause } from '../checks/addresses.ts';
import { type Problem, createRerunChaptersFix, type Fix } from '../checks/check.ts';
import {
  type FenceRequestFate,
  guestInboundFirewallCause,
  guestOutboundFirewallCause,
  hostFirewallCause,
  fencePortInUseCause,
} from '../checks/firewall-checks.ts';
import { keyMissingInGuestCause, keyMismatchCause } from '../checks/keys.ts';
import { noRouteCause } from '../checks/routes.ts';
import type { Guest, Lab, LabOnHost } from '../../config/lab.ts';
import { chapterIds } from '../../model/ids.ts';
import type { FenceGuestPair } from './fencing-driver.ts';
import { advise, labCommand } from '../../model/hint.ts';

/** The outcome of a `null` fence request, which exercises the fencing path without fencing a guest. */
export interface NullRequestResult extends FenceGuestPair {
  /** stdout and stderr of fence_xvm -ddd. */
  readonly output: string;
  readonly code: number;
  /** What the daemon logged during the request. Undefined if it does not log requests. */
  readonly log?: string;
  /**
   * What happened to an unanswered request on the host. Undefined if the guest received a response. The request may
   * have come from the cluster's own fence_xvm, if that process was holding the TCP port.
   */
  readonly onHost?: FenceRequestFate;
}

const reinstallFenceXvm = 'apt-get update && apt-get install --reinstall fence-virt';

/** The details of a fence daemon that are needed to diagnose a failed request. */
export interface FenceDaemonInfo {
  readonly name: string;
  /** The command that reinstalls fence_xvm on a guest. Defaults to the Debian command. */
  readonly reinstallCommand?: string;
  /** Returns the fix that restarts the daemon. */
  restartFix(lab: Lab): Fix;
  /** The cause to report if a request fails and the daemon does not log requests. Default: `noResponseCause`. */
  readonly causeWithoutLog?: Problem;
}

/**
 * Returns whether the daemon responded to a `null` request. The response is always `Operation failed`. The exit
 * code alone is not enough, because most other failures also exit with 1.
 */
export const hasDaemonResponded = ({ output, code }: Pick<NullRequestResult, 'output' | 'code'>): boolean =>
  code === 1 && /Waiting for return value from XVM host[^]*Operation failed/.test(output);

/** Returns whether the daemon's log contains a request for this domain. */
export const isRequestLogged = (log: string, domain: string): boolean =>
  log.split(/\r?\n/).some((line) => line.startsWith('Request') && line.endsWith(` ${domain}`));

/**
 * Diagnoses a `null` request from the messages of fence-agents 4.12 (agents/virt).
 * @returns the cause of the failure, or undefined if the request succeeded
 */
export function diagnoseNullRequest(
  daemon: FenceDaemonInfo,
  lab: LabOnHost,
  attempt: NullRequestResult,
): Problem | undefined {
  const { from, at, log } = attempt;
  if (!hasDaemonResponded(attempt)) {
    const cause = findClientCause(daemon, lab, attempt);
    if (cause) return cause;
    if (log === undefined) return daemon.causeWithoutLog ?? noResponseCause;
    return findLogCause(lab, from, log) ?? diagnoseUnloggedRequest(daemon, lab, attempt);
  }
  // If the request is missing from the log, the response came from a host outside the lab.
  if (log === undefined || isRequestLogged(log, at.name)) return undefined;
  return {
    name: 'another-host-answers',
    message:
      `another host on this network responded to ${from.name}'s fence request; ` +
      `${lab.host.name} never received the request`,
    fix: {
      message: 'look for a second fence daemon on this network or change fencing.address in lab.yaml, then retest',
      command: labCommand('fence-test'),
    },
  };
}

/** Looks for a known cause in the output of fence_xvm on the guest. */
function findClientCause(daemon: FenceDaemonInfo, lab: LabOnHost, attempt: NullRequestResult): Problem | undefined {
  const { from, output, code, log = '', onHost } = attempt;
  // The shell could not run fence_xvm (126, 127), or a signal killed it (128 and above).
  // fence_xvm uses 255 for its own errors.
  if (code >= 126 && code < 255)
    return {
      name: 'fence_xvm-missing',
      message: `cannot run fence_xvm on ${from.name}: ${output.trim().split('\n').at(-1) ?? ''}`,
      fix: {
        message: 'reinstall the package',
        command: daemon.reinstallCommand ?? reinstallFenceXvm,
        where: from.name,
      },
    };
  if (/Invalid key file|trying without authentication/.test(output)) return keyMissingInGuestCause(lab, from);
  // If `onHost` is set, the cluster's fence_xvm is holding the port while it waits, so the root cause is on the
  // host.
  if (/Failed to listen|Address already in use/.test(output))
    return onHost ? undefined : fencePortInUseCause(lab, from.name);
  // The source addresses that fence_xvm sent the request from.
  const sources = output.match(/(?<=Sending to \S+ via )\S+/g);
  if (sources?.every((source) => source.startsWith('127.'))) return missingGuestAddressCause(from);
  // fence_xvm sends the request from every address on the guest, but only the one known to the host matters.
  if (new RegExp(`Unable to send packet to \\S+ via ${RegExp.escape(from.address)}$`, 'm').test(output))
    return guestOutboundFirewallCause(lab, from.name);
  if (isFenceRequestDenied({ output, code })) return requestDeniedCause(daemon, from);
  if (output.includes('TCP Exchange + Authentication done')) return noResponseCause;
  // The daemon accepted the signed request, so the keys match and only the challenge's hash algorithm can differ.
  if (/Issuing TCP challenge|Unknown response \(-1\)/.test(output) && !log.includes('Key mismatch'))
    return hashMismatchCause(
      `authentication between ${lab.host.name} and ${from.name} failed: they use different hash algorithms`,
    );
  return undefined;
}

/** Looks for a known cause in the daemon's log. */
function findLogCause(lab: LabOnHost, from: Guest, log: string): Problem | undefined {
  const weakHash = /Hash type not strong enough \((\d+) < (\d+)\)/.exec(log);
  // Hash type 0 means that the request is unsigned because the guest has no key.
  if (weakHash?.[1] === '0') return keyMissingInGuestCause(lab, from);
  if (weakHash)
    return hashMismatchCause(`${lab.host.name} requires a stronger hash algorithm than the one ${from.name} uses`);
  if (/Key mismatch; dropping packet|Hash mismatch/.test(log)) return keyMismatchCause(lab, from);
  if (log.includes('wrong family')) {
    const message = 'the fence requests and the fence daemon use different address families';
    return { name: 'wrong-family', message, fix: reconfigureDaemonFix };
  }
  if (log.includes('Network is unreachable'))
    return noRouteCause(lab, from, `${lab.host.name} has no route to ${from.address}`);
  // The request arrived, but the daemon could not connect back to the guest to respond.
  return /Failed to call back|Request/.test(log) ? guestInboundFirewallCause(lab, from.name) : undefined;
}

/** Determines why a request never appeared in the daemon's log. */
function diagnoseUnloggedRequest(
  daemon: FenceDaemonInfo,
  lab: LabOnHost,
  { from, onHost }: NullRequestResult,
): Problem {
  if (onHost === 'waits')
    return {
      name: 'fence_virtd-unresponsive',
      message: `fence requests reach ${lab.host.name}, but ${daemon.name} is not reading them`,
      fix: daemon.restartFix(lab),
    };
  if (onHost === 'firewall') return hostFirewallCause(lab);
  return {
    name: 'request-lost',
    message:
      `fence requests from ${from.name} are not reaching ${daemon.name}, ` +
      `although the firewall on ${lab.host.name} has dropped no packets`,
    fix: {
      message: advise('capture the traffic while running ', labCommand('fence-test')),
      command: `tcpdump -ni ${lab.network.bridge} udp port ${lab.fencing.port}`,
      where: lab.host.name,
    },
  };
}

/**
 * Returns whether the daemon denied the sender permission to fence the target, in which case fence_xvm exits with
 * 3. `null` requests are never denied, so only the other operations can reveal this.
 */
export const isFenceRequestDenied = ({ output, code }: Pick<NullRequestResult, 'output' | 'code'>): boolean =>
  code === 3 || output.includes('Permission denied');

export const reconfigureDaemonFix = createRerunChaptersFix(
  'reconfigure and restart the fence daemon',
  chapterIds.fenceDaemon,
);

export const requestDeniedCause = (daemon: FenceDaemonInfo, { name }: Guest): Problem => ({
  name: 'denied-by-groups',
  message: `${daemon.name} denied the request because ${name} is not authorised to fence the target`,
  fix: reconfigureDaemonFix,
});

const hashMismatchCause = (message: string): Problem => ({ name: 'hash-differs', message, fix: reconfigureDaemonFix });

/** The guest received something other than the response to its request, or nothing, for no known reason. */
export const noResponseCause: Problem = {
  name: 'no-answer',
  message: 'fencing failed: the guest did not receive a valid response from the fence daemon',
  fix: { message: 'see what the guest sent and what the host received', command: labCommand('fence-test') },
};
