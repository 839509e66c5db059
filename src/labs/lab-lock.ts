import { hash } from 'node:crypto';
import { hostname, userInfo } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { createLockHeldError, formatLockOwner, type LockOwner, parseLockOwner } from '../hosts/lock.ts';
import { getInnerLockPath } from '../hosts/work-lock.ts';
import { LockHeldError } from '../model/errors.ts';
import type { HostName, HostPool, Lock } from '../model/host.ts';
import { registerOptionSecrets } from '../model/secrets.ts';
import type { LookupContext } from './lab-not-found.ts';
import type { UnreachableHosts } from './place.ts';
import { assertNotInterrupted, awaitWithProgress, emitNotice, type Session } from './session.ts';

/*
 * A run holds the lab's lock while it changes the lab. An experiment, such as `lab check`, consists of many runs and
 * holds the lock from start to finish (hold-lab-lock.ts). Its own runs, clients and tests know its token, with which
 * they take turns on an inner lock instead (hosts/lock.sh). The host sees only the token's digest, called its key.
 */

/** Passes the tokens to the user's clients and tests, separated by spaces. */
export const lockTokenVariable = 'LAB_LOCK_TOKEN';

/** The key of a recording for an external test runner, whose tests lab does not start and so cannot give a token. */
export const publicKey = 'anyone';

/** The experiment on whose behalf the lock is acquired. */
export interface ExperimentClaim {
  /** Identifies the experiment to other commands: `lab check`. */
  readonly command: string;
  /**
   * - `test-run`: `lab check` or `lab test`.
   * - `external-test`: a test that another program runs. It waits for the lock, because runners start tests in
   *   parallel. It then keeps out only these two kinds, since its own commands look like anyone else's.
   */
  readonly kind?: 'test-run' | 'external-test';
  /** The keys of the runs that may still change the lab. */
  readonly admits: readonly string[];
}

/** The parts of a context needed to read who holds the lock. */
interface LockContext extends LookupContext {
  readonly unreachableHosts: UnreachableHosts;
  /** The path of the lock file. */
  readonly lock: string;
}

/** Lists the tokens of the experiments that a session is part of, outermost first. */
export function listLockTokens({ heldLock }: Session): readonly string[] {
  const tokens = heldLock?.tokens ?? process.env[lockTokenVariable]?.split(' ').filter(Boolean) ?? [];
  // A test may print its environment.
  for (const token of tokens) registerOptionSecrets(lockTokenVariable, token);
  return tokens;
}

export const toLockKey = (token: string): string => hash('sha256', token).slice(0, 16);

/** Lists the keys of the experiments that a session is part of, outermost first. */
export const listLockKeys = (session: Session): readonly string[] => listLockTokens(session).map(toLockKey);

/**
 * Acquires the lock on each of the named hosts.
 * @throws LockHeldError if another run holds it
 * @throws LabError if the session's experiment has lost the lock
 */
export async function lockHosts(
  session: Session,
  { hosts, names, path }: { readonly hosts: HostPool; readonly names: readonly HostName[]; readonly path: string },
  experiment?: ExperimentClaim,
): Promise<Lock> {
  session.heldLock?.lost.throwIfAborted();
  const user = `${userInfo().username}@${hostname()}, pid ${process.pid}, since ${new Date().toISOString()}`;
  const who = experiment ? `${experiment.command} by ${user}` : user;
  const owner = formatLockOwner({ who, admits: experiment?.admits ?? [] });
  const keys = [...listLockKeys(session), ...(experiment?.kind ? [] : [publicKey])];
  const onWait = (message: string) => emitNotice(session, message);
  const lockHost = (name: HostName) => hosts.lock(name, path, owner, onWait, keys);
  const waitForHost = (name: HostName) => retryWhileHeld(session, () => lockHost(name));
  const acquiring = Promise.all(names.map(experiment?.kind === 'external-test' ? waitForHost : lockHost));
  const locks = await awaitWithProgress(session, () => 'acquiring the lab lock', acquiring);
  return {
    onLost: (lost) => locks.forEach((lock) => lock.onLost(lost)),
    async release(gone) {
      await Promise.all(locks.map((lock) => lock.release(gone)));
    },
  };
}

const retryIntervalMs = 500;

/** @throws InterruptedError */
async function retryWhileHeld(session: Session, acquire: () => Promise<Lock>): Promise<Lock> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await acquire();
    } catch (error) {
      if (!(error instanceof LockHeldError)) throw error;
      if (attempt === 0) emitNotice(session, `${error.message}; waiting for it to finish`);
    }
    await setTimeout(retryIntervalMs);
    assertNotInterrupted(session);
  }
}

/** Reads who holds the lab's lock, followed by the holders of its inner locks. */
export async function readLockHolders(context: LockContext, path = context.lock): Promise<readonly LockOwner[]> {
  const { lab, sandbox, unreachableHosts, hosts } = context;
  const host = lab.hosts.find(({ name }) => !unreachableHosts.has(name)) ?? lab.firstHost;
  const text = await hosts.lockHolder(sandbox ? sandbox.machine.name : host.name, path);
  if (text === undefined) return [];
  const owner = parseLockOwner(text);
  return [owner, ...(owner.admits.length > 0 ? await readLockHolders(context, getInnerLockPath(path)) : [])];
}

/** Returns the run or experiment that would keep this session from taking the lock, if any. */
export async function findBlockingHolder(context: LockContext): Promise<LockOwner | undefined> {
  const keys = [...listLockKeys(context.session), publicKey];
  return (await readLockHolders(context)).find(({ admits }) => !admits.some((key) => keys.includes(key)));
}

/**
 * Guards a change that takes no lock because it may overlap with a run, such as a fault.
 * @throws LockHeldError if the lock is held by an experiment that this session is not part of
 * @throws LabError if the session's own experiment has lost the lock
 */
export async function assertNoOtherExperiment(context: LockContext): Promise<void> {
  const { heldLock } = context.session;
  heldLock?.lost.throwIfAborted();
  const holder = heldLock ? undefined : await findBlockingHolder(context);
  if (holder && holder.admits.length > 0) throw createLockHeldError(holder.who);
}
