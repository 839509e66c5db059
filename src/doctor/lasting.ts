import type { Cause, Finding } from './checks/check.ts';

/**
 * The causes that keep `lab up` waiting for ever. Any other cause may go away by itself, as `guest-not-booted` does,
 * or a step of `lab up` removes it, or it hinders no wait.
 */
const lasting = new Set([
  'guests-apart',
  'card-on-another-bridge',
  'no-route',
  'guest-without-address',
  'address-taken',
  'boot-failed',
  'guest-without-sshd',
  'guest-without-login',
  'nodes-apart',
  'pacemaker-fails',
]);

/** The first cause for which it is no use to wait. */
export const lastingCauseIn = (findings: readonly Finding[]): Cause | undefined =>
  findings.find(({ cause }) => cause && lasting.has(cause.name))?.cause;
