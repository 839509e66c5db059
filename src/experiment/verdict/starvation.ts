import type { Violation } from '../history/violation.ts';

/** The CPU pressure, as a fraction of the time, of a machine with about twice as many runnable tasks as CPUs. */
const starvedPressure = 0.85;

/** Checks whether the machine was too busy for a measured duration to say much about the cluster. */
export const isStarved = (cpuPressure = 0): boolean => cpuPressure >= starvedPressure;

/** Checks whether a violation only says that outages took too long, which starvation could explain. */
export const isSlowRecovery = ({ type, persists }: Violation): boolean =>
  ['downtime', 'failing-requests', 'flapping'].includes(type) && !persists;
