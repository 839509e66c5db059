import { expect, test } from 'vitest';
import { decideRetry, type FailedAttempt } from '../../src/engine/retry-policy.ts';
import { command, wait } from '../../src/model/change.ts';
import {
  CommandFailedError,
  CommandKilledError,
  CommandLostError,
  CommandTimeoutError,
  LabError,
  StepTimeoutError,
  UnreachableError,
} from '../../src/model/errors.ts';

const start = command(['systemctl', 'start', 'corosync']);
const enable = command(['systemctl', 'enable', 'corosync']);
const userCommand = command(['migrate'], { isUserCommand: true });
const booting = wait('molly has not booted');
const waitPolicy = { timeoutMs: 60_000 };
const withLastResort = { ...waitPolicy, lastResort: command(['virsh', 'destroy', 'molly']) };

const failure = { host: 'molly', argv: start.argv, stderr: '' };
const hung = new CommandTimeoutError(failure, 60_000);
const unreachable = new UnreachableError('molly', 'no route');

/** A step's only command has exited with 1, and the step still needs it. */
const baseline: FailedAttempt = {
  number: 1,
  error: new CommandFailedError({ ...failure, code: 1 }),
  changes: [start],
  pending: [start],
  repeats: [start],
  waitPolicy,
};

type Case = readonly [string, Partial<FailedAttempt>];

test.each<Case>([
  ['its only command failed', {}],
  ['its command failed twice', { number: 2 }],
  ['its command was killed', { error: new CommandKilledError(failure, 'SIGKILL') }],
  ['its command timed out early in the step', { error: new CommandTimeoutError(failure, 59_000) }],
  ['a command that is known to hang timed out', { error: hung, changes: [{ ...start, retryAfterTimeout: true }] }],
  ['its command hung but took effect', { error: hung, pending: [] }],
  ['its command took effect at the last attempt', { number: 3, pending: [] }],
  ['only a wait remains after the last attempt', { number: 3, pending: [booting] }],
  ['a retry needed a further command, and failed too', { number: 2, changes: [enable, start] }],
  ['its last resort failed but took effect', { number: 4, hasFallenBack: true, pending: [] }],
  ['its host is back', { error: unreachable, hasReconnected: true, changes: [enable, start], waitPolicy: undefined }],
  ['its host is back and the user’s command has yet to start', { hasReconnected: true, pending: [userCommand] }],
])('a step continues if %s', (_, difference) => {
  expect(decideRetry({ ...baseline, ...difference })).toBe('continue');
});

const outOfOptions: readonly Case[] = [
  ['its command failed three times', { number: 3 }],
  ['one of its several commands failed', { changes: [enable, start] }],
  ['its command hung for as long as the step may take', { error: hung }],
  ['it cannot be reassessed', { pending: undefined }],
  ['its wait timed out', { error: new StepTimeoutError('timed out'), pending: undefined }],
  ['it keeps failing while it waits', { number: 5, pending: [booting] }],
  ['only some of what it needs is a wait', { number: 3, pending: [start, booting] }],
];

test.each(outOfOptions)('a step fails, or applies its last resort once, if %s', (_, difference) => {
  const decide = (more: Partial<FailedAttempt>) => decideRetry({ ...baseline, ...difference, ...more });

  expect(decide({})).toBe('fail');
  expect(decide({ waitPolicy: withLastResort })).toBe('fall-back');
  expect(decide({ waitPolicy: withLastResort, hasFallenBack: true })).toBe('fail');
});

test.each<Case>([
  ['its command may still be running', { error: new CommandLostError(failure, 'cut', async () => false) }],
  ['its host stays unreachable', { error: unreachable }],
  ['its host keeps disconnecting', { error: unreachable, hasReconnected: true, number: 3 }],
  ['its host is back but cannot be read', { error: unreachable, hasReconnected: true, pending: undefined }],
  ['the user’s command would run again', { repeats: [start, userCommand] }],
  ['the user’s command would run again after a reconnect', { repeats: [userCommand], hasReconnected: true }],
  ['the error does not come from a command', { error: new LabError('cannot parse') }],
  ['a read failed before any change was tried', { changes: [], pending: undefined }],
  ['it has no wait policy', { waitPolicy: undefined }],
  ['its last resort failed', { hasFallenBack: true }],
])('a step fails without a last resort if %s', (_, difference) => {
  expect(decideRetry({ ...baseline, waitPolicy: withLastResort, ...difference })).toBe('fail');
});
