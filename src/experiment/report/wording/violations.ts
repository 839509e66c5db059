import { formatElapsed, joinWithAnd, pluralize } from '../../../util/text.ts';
import type { Violation, WriteLoss } from '../../history/violation.ts';
import type { ActiveState } from '../../history/cluster-state.ts';
import { qualifyDuration } from './figures.ts';

const stateAdjectives: Readonly<Record<ActiveState, string>> = {
  runs: 'running',
  'is promoted': 'promoted',
  'has a leader': 'the leader',
};

type Placement = Pick<Violation<'not-moved'>, 'resource' | 'state' | 'nodes'>;

const describePlacement = ({ resource, state, nodes }: Placement, verb = 'is') =>
  `${resource} ${verb} ${stateAdjectives[state]} on ${joinWithAnd(nodes)}`;

/** What became of a write that a read lacked. The verdict and the chart use the same words. */
export const missingWriteFates = { lost: 'lost', late: 'temporarily missing from reads' } as const;

function describeMissingWrites({ type, count, acknowledged }: Violation<'lost-writes' | 'stale-reads'>): string {
  const fate = missingWriteFates[type === 'lost-writes' ? 'lost' : 'late'];
  return `${pluralize(count, 'acknowledged write')} ${fate} (${acknowledged} acknowledged in total)`;
}

function describeUnexpectedFencing({ node, expected }: Violation<'unexpected-fencing'>): string {
  if (expected.length === 0) return `${node} was fenced unnecessarily`;
  if (expected.includes(node)) return `${node} was also fenced, but only one node should have been`;
  return `${node} was fenced, but only ${expected.join(' or ')} should have been`;
}

function describeMismatch(violation: Violation<'state-mismatch'>): string {
  const { reportedNodes } = violation;
  if (reportedNodes.length === 0) return `${describePlacement(violation)} outside cluster control`;
  return `the cluster reports that ${describePlacement({ ...violation, nodes: reportedNodes })}, but it is not`;
}

function describeDowntime({ ms, neverRecovered, limitMs, stream, endpoints }: Violation<'downtime'>): string {
  const ofClients = stream ? `clients could not ${stream === 'reads' ? 'read' : 'write'}` : 'clients got no response';
  const problem = endpoints ? `${joinWithAnd(endpoints)} accepted no connection` : ofClients;
  return `${problem} for ${qualifyDuration(formatElapsed(ms), neverRecovered)} (limit: ${formatElapsed(limitMs)})`;
}

const describeStream = (stream = 'requests') => (stream.includes(':') ? `connections to ${stream}` : stream);

function describeFlapping(violation: Violation<'flapping'>): string {
  const { stream, outages, ms, downtimeMs, allowanceMs, neverRecovered } = violation;
  const total = qualifyDuration(formatElapsed(downtimeMs), neverRecovered);
  const extent = `${outages} outages in ${formatElapsed(ms)}, ${total} in total`;
  const limit = `one fault may disrupt it for ${formatElapsed(allowanceMs)}`;
  return `the service is flapping: ${describeStream(stream)} had ${extent} (${limit})`;
}

function describeFailingRequests(violation: Violation<'failing-requests' | 'faulty-node-errors'>): string {
  const { type, phase, stream, failed, requests, ms, neverRecovered } = violation;
  const afterFailover = phase === 'fault' ? ' after the failover' : '';
  const when = type === 'faulty-node-errors' ? ' while clients could choose the faulty node' : afterFailover;
  const rate = `${failed} of ${requests} (${Math.round((100 * failed) / requests)} %)`;
  const duration = qualifyDuration(formatElapsed(ms), neverRecovered);
  return `${describeStream(stream)} kept failing${when}: ${rate} over ${duration}`;
}

/** Says which node acknowledged missing writes, and which lacked them. */
export function describeWriteLoss({ count, acknowledgedBy, missingFrom }: WriteLoss): string {
  const acknowledged = `${acknowledgedBy} acknowledged ${pluralize(count, 'write')}`;
  if (missingFrom === undefined) return `${acknowledged} that a later read lacked`;
  return `${acknowledged} that ${missingFrom === acknowledgedBy ? 'it later' : missingFrom} lacked`;
}

function describeStaleLeader({ resource, node, ms, writes }: Violation<'stale-leader'>): string {
  const outcome =
    writes === undefined
      ? 'only a write client could show whether that does harm'
      : `none of ${pluralize(writes, 'acknowledged write')} was lost`;
  return `${node} claimed to lead ${resource} for ${formatElapsed(ms)} after it had been replaced; ${outcome}`;
}

/** Describes a violation in one sentence. */
export function describeViolation(violation: Violation): string {
  switch (violation.type) {
    case 'split-brain':
      return `split-brain: ${describePlacement(violation)} at the same time`;
    case 'not-running':
      if (violation.state === 'has a leader') return `${violation.resource} has no leader`;
      return `${violation.resource} is not ${stateAdjectives[violation.state]} on any node`;
    case 'not-moved':
      return describePlacement(violation, 'is still');
    case 'not-colocated':
      return `${describePlacement(violation)}, but ${describePlacement(violation.server)}`;
    case 'missing-instances':
      return describePlacement(violation, 'is only');
    case 'state-mismatch':
      return describeMismatch(violation);
    case 'unreachable': {
      const { server, endpoint, hasMoved, node } = violation;
      return `${server} is unreachable at ${endpoint} ${hasMoved ? 'after failover to' : 'on'} ${node}`;
    }
    case 'replica-disconnected':
      return `the ${violation.resource} replica on ${violation.node} is not connected to primary ${violation.primary}`;
    case 'no-promotable-replica':
      return `no ${violation.resource} replica has a promotion score`;
    case 'undetected':
      return `the cluster did not detect the fault within ${formatElapsed(violation.ms)}`;
    case 'unexpected-fencing':
      return describeUnexpectedFencing(violation);
    case 'unstable':
      return 'the cluster did not reach a stable state';
    case 'lost-writes':
    case 'stale-reads':
      return describeMissingWrites(violation);
    case 'duplicate-writes':
      return `${pluralize(violation.count, 'write')} stored more than once`;
    case 'read-failed':
      return `the read client keeps failing${violation.movedTo ? ` after failover to ${violation.movedTo}` : ''}`;
    case 'downtime':
      return describeDowntime(violation);
    case 'failing-requests':
    case 'faulty-node-errors':
      return describeFailingRequests(violation);
    case 'flapping':
      return describeFlapping(violation);
    case 'stale-leader':
      return describeStaleLeader(violation);
    case 'concurrent-writers':
      return `${joinWithAnd(violation.instances)} acknowledged writes at the same time`;
    case 'former-primary':
      return `the crashed ${violation.resource} primary on ${violation.node} did not rejoin as a replica`;
    case 'failback':
      return `failback from ${violation.successor} to the rebooted ${violation.node} caused a second outage`;
    default:
      return violation.detail;
  }
}
