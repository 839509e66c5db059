import type { ServiceNodeHealth } from '../../../drivers/clusters/view.ts';
import { isServiceLeader } from '../../../drivers/clusters/service/view.ts';
import type { ClusterEvent } from '../../history/events.ts';

/*
 * The journal does not show which guests are healthy or which is leader, so `lab` adds lines to the report's log.
 */

const guestStates = {
  healthy: 'in the cluster',
  unhealthy: 'running',
  unclear: 'running',
  halted: 'lost',
  silent: 'lost',
} as const;

const roles = { leader: 'promoted', follower: 'started', none: 'stopped' } as const;

/** Returns a guest's role in the service. An unhealthy guest has none. */
export function getServiceRole(health: ServiceNodeHealth): keyof typeof roles {
  if (isServiceLeader(health)) return 'leader';
  return health.is === 'healthy' ? 'follower' : 'none';
}

/** Returns two log lines: one for the guest's health and one for its role. */
export function formatHealthLogLines(health: ServiceNodeHealth): readonly string[] {
  const role = getServiceRole(health);
  return [`lab-health: ${health.is}: ${health.message}`, `lab-health: role: ${role}`];
}

/**
 * Parses a line from `formatHealthLogLines`. Returns undefined for any other line.
 * @param name - the service name
 */
export function parseHealthLogLine(name: string, line: string, guest: string): ClusterEvent | undefined {
  const role = Object.entries(roles).find(([word]) => line === `lab-health: role: ${word}`);
  if (role) return { guest, resource: name, state: role[1] };
  const state = Object.entries(guestStates).find(([word]) => line.startsWith(`lab-health: ${word}: `));
  return state && { guest, state: state[1] };
}
