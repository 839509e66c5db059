import type { LabOnHost } from '../../config/lab.ts';
import { filterLabToNodes } from '../../config/nodes.ts';
import { isClusterManaged, readLabWithActualNodes } from '../../drivers/manual-cluster.ts';
import { listFenceGuestPairs } from '../../drivers/fencing/null-test.ts';
import { duplicateDomainsCheck } from '../../drivers/hypervisors/guest-checks.ts';
import { getDrivers } from '../../drivers/index.ts';
import type { Host, HostName } from '../../model/host.ts';
import type { HostReaders } from '../../model/step.ts';
import { guestsReachableCheck } from '../../drivers/checks/addresses.ts';
import {
  brokenResult,
  type Problem,
  type DoctorCheck,
  createDoctorCheck,
  type DoctorFinding,
  okResult,
  unknownResult,
} from '../../drivers/checks/check.ts';
import { clusterHealthCheck, healthLayer } from './health-check.ts';
import { clockSkewCheck } from '../../drivers/checks/clocks.ts';
import { guestMemoryCheck } from '../../drivers/checks/memory.ts';

/** Lists the checks for every layer that a fence request passes through, in causal order. */
export function listFencingPathChecks(lab: LabOnHost): readonly DoctorCheck[] {
  const { hypervisor, fencing } = getDrivers(lab);
  const guestsOnHost = ({ guests, host }: LabOnHost) => guests.filter((guest) => guest.host === host.name);
  return [
    ...listChecksPerHost(lab, (view) => hypervisor.checks({ ...view, guests: guestsOnHost(view) })),
    ...(lab.hosts.length > 1 ? [duplicateDomainsCheck(lab, hypervisor)] : []),
    guestsReachableCheck(lab, hypervisor),
    ...listChecksPerHost(filterLabToNodes(lab), fencing.checks),
  ];
}

/** Repeats checks for each host. After the first, layer names include the host: `bridge on host2`. */
function listChecksPerHost<L extends LabOnHost>(
  lab: L,
  listChecks: (view: L) => readonly DoctorCheck[],
): readonly DoctorCheck[] {
  const otherHostChecks = lab.hosts.slice(1).flatMap((host) =>
    listChecks({ ...lab, host }).map(({ layer, isExpensive, run }) => {
      const layerOnHost = `${layer} on ${host.name}`;
      return {
        layer: layerOnHost,
        isExpensive,
        run: async (readers: HostReaders) => ({ ...(await run(readers)), layer: layerOnHost }),
      };
    }),
  );
  return [...listChecks(lab), ...otherHostChecks];
}

/** Lists the memory, cluster stack and clock checks. A manually built cluster's membership determines the nodes. */
async function listClusterChecks(lab: LabOnHost, readers: HostReaders): Promise<readonly DoctorCheck[]> {
  const { cluster, fencing, hypervisor, system } = getDrivers(lab);
  // RHEL 5, the only system without systemd, has no OOM kill counter (added in Linux 4.13).
  const memory = system.lacksSystemd ? [] : [guestMemoryCheck(lab, hypervisor.hasOomKill)];
  const actualLab = isClusterManaged(lab) ? lab : await readLabWithActualNodes(lab, readers);
  const nodes = filterLabToNodes(cluster.service ? lab : actualLab);
  const health = nodes.guests.length > 0 ? [clusterHealthCheck(nodes)] : [];
  return [...memory, ...cluster.checks(nodes, fencing.agents(lab)), clockSkewCheck(lab), ...health];
}

/** Lists all read-only checks in causal order. */
export async function listDoctorChecks(lab: LabOnHost, readers: HostReaders): Promise<readonly DoctorCheck[]> {
  return [...listFencingPathChecks(lab), ...(await listClusterChecks(lab, readers))];
}

/**
 * Runs all checks in parallel, then runs the fence test unless a fencing path check failed. Failed cluster checks
 * do not skip the test, because broken fencing may be their cause.
 * @param host - used only by the fence test, which runs commands in the guests
 */
export async function runDoctorChecks(
  lab: LabOnHost,
  readers: HostReaders,
  host: (name: HostName) => Host,
): Promise<readonly DoctorFinding[]> {
  const run = (checks: readonly DoctorCheck[]) => Promise.all(checks.map((layerCheck) => layerCheck.run(readers)));
  const [path, cluster] = await Promise.all([
    run(listFencingPathChecks(lab)),
    listClusterChecks(lab, readers).then(run),
  ]);
  const findings = [...path, await fenceTestCheck(lab, host, path).run(readers), ...cluster];
  return findings.map((finding) => (finding.layer === healthLayer ? omitRepeatedCause(finding, findings) : finding));
}

/** The other checks examine many of the cluster's problems more deeply. */
function omitRepeatedCause(health: DoctorFinding, findings: readonly DoctorFinding[]): DoctorFinding {
  const same = findings.find((other) => other !== health && other.cause && other.cause.name === health.cause?.name);
  return same ? { layer: health.layer, ...unknownResult(`skipped because the ${same.layer} check failed`) } : health;
}

/**
 * Tests whether each guest can fence the next one. It runs last because a failure takes 30 s.
 * @param pathFindings - the results of the fencing path checks
 */
const fenceTestCheck = (
  lab: LabOnHost,
  host: (name: HostName) => Host,
  pathFindings: readonly DoctorFinding[],
): DoctorCheck =>
  createDoctorCheck('path', lab, async () => {
    const firstBroken = pathFindings.find(({ state }) => state === 'broken');
    if (firstBroken) return unknownResult(`skipped because the ${firstBroken.layer} check failed`);
    const pairs = listFenceGuestPairs(filterLabToNodes(lab));
    for (const pair of pairs) {
      const { cause, transcript } = await getDrivers(lab).fencing.test(lab, host, pair);
      const observed = `${pair.from.name} to ${pair.at.name}: ${transcript.slice(-3).join(' / ')}`;
      if (cause) return brokenResult(observed, cause);
    }
    const tested = pairs.map(({ from, at }) => `${from.name} to ${at.name}`).join(', ');
    return okResult(`tested ${tested}`, 'each guest can be fenced by a peer');
  });

export interface Diagnosis {
  readonly layer?: string;
  readonly cause?: Problem;
  /** Whether no check failed and each guest can fence the next one. */
  readonly healthy: boolean;
  readonly message: string;
}

/** The result of `lab doctor`. */
export interface DoctorReport {
  /** The lab's name. */
  readonly lab: string;
  /** A description of where its hosts are. */
  readonly where: string;
  /** One finding per layer, lowest layer first. */
  readonly findings: readonly DoctorFinding[];
  readonly diagnosis: Diagnosis;
}

/** Identifies the root cause. Findings are in causal order, so it is in the first broken layer. */
export function diagnoseFindings(findings: readonly DoctorFinding[]): Diagnosis {
  const first = findings.find(({ state, cause }) => state === 'broken' && cause !== undefined);
  if (first?.cause) return { layer: first.layer, cause: first.cause, healthy: false, message: first.cause.message };
  const path = findings.find(({ layer }) => layer === 'path');
  const health = findings.find(({ layer }) => layer === healthLayer);
  if (path?.state === 'ok' && health?.state !== 'unknown') return { healthy: true, message: 'all checks passed' };
  const unknownLayers = findings.filter(({ state }) => state === 'unknown').map(({ layer }) => layer);
  return {
    healthy: false,
    message: `no problems found, but these checks could not be completed: ${unknownLayers.join(', ')}`,
  };
}

/**
 * The causes that would keep `lab up` waiting forever. Any other cause may resolve itself (`guest-not-booted`), is
 * fixed by a step of `lab up`, or does not block a wait.
 */
const permanentCauses = new Set([
  'guests-isolated',
  'nic-on-wrong-bridge',
  'no-route',
  'guest-without-address',
  'address-taken',
  'boot-failed',
  'guest-without-sshd',
  'guest-without-login',
  'nodes-partitioned',
  'pacemaker-fails',
]);

/** Returns the first cause that waiting will not resolve. */
export const findPermanentCause = (findings: readonly DoctorFinding[]): Problem | undefined =>
  findings.find(({ cause }) => cause && permanentCauses.has(cause.name))?.cause;
