import { joinWithAnd } from '../../../util/text.ts';
import type { FailureEvidence } from '../../history/evidence.ts';
import { truncateText } from '../../../model/excerpt.ts';

/** Whether a path is more likely to be configuration than data that the server wrote. */
export const isConfigurationPath = (path: string): boolean => !path.startsWith('/var/');

function describeFiles({ node, workingNode, difference, paths }: Extract<FailureEvidence, { type: 'files' }>): string {
  const configuration = paths.filter(isConfigurationPath);
  const shown = configuration.length > 0 ? configuration.slice(0, 3) : paths.slice(0, 1);
  const files = shown.join(', ') + (paths.length > shown.length ? ` and ${paths.length - shown.length} more` : '');
  if (difference === 'missing') return `${node} lacks ${files}, which ${workingNode} has`;
  if (difference === 'extra') return `${node} has ${files}, which ${workingNode} does not have`;
  return `${node} differs from ${workingNode} in ${files}`;
}

/** In characters. */
const maxLineLength = 300;

const shortenLine = (line: string) => truncateText(line, maxLineLength);

/** Describes a piece of evidence in one sentence. */
export function describeEvidence(evidence: FailureEvidence): string {
  switch (evidence.type) {
    case 'cluster':
      return evidence.detail;
    case 'sockets':
      if (evidence.sockets.length === 0) return `${evidence.server} is not listening on any port on ${evidence.node}`;
      return `${evidence.server} listens only on ${joinWithAnd(evidence.sockets)} on ${evidence.node}`;
    case 'firewall':
      return `the firewall on ${evidence.node} blocks traffic: ${evidence.rules.join('; ')}`;
    case 'files':
      return describeFiles(evidence);
    case 'local-data': {
      const { node, directory, mountPoints } = evidence;
      const write = `data was written to ${directory} on ${node}'s local disk`;
      const unmounted = mountPoints.find((path) => `${directory}/`.startsWith(path.replace(/\/?$/, '/')));
      if (unmounted) return `${write}, while ${unmounted} was not mounted`;
      const moved = mountPoints.length > 0 ? `only ${joinWithAnd(mountPoints)}` : 'no filesystem';
      return `${write}, but ${moved} moves with the service`;
    }
    case 'wrapper-unit':
      return `${evidence.unit} has no process for the cluster to monitor; it only wraps ${joinWithAnd(evidence.parts)}`;
    case 'log':
      return `${evidence.node} logged${evidence.file ? ` in ${evidence.file}` : ''}: ${shortenLine(evidence.line)}`;
    case 'repeated-error': {
      const { node, line, count, isOngoing } = evidence;
      return `${node} ${isOngoing ? 'keeps logging' : 'logged'} (${count} times): ${shortenLine(line)}`;
    }
    case 'unavailable':
      return `(cannot read ${evidence.source}: ${evidence.reason})`;
  }
}
