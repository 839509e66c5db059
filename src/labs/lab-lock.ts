import { hash } from 'node:crypto';
import { hostname, userInfo } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { createLockHeldError, formatLockOwner, type LockOwner, parseLockOwner } from '../hosts/lock.ts';
import { getInnerLockPath } from '../hosts/work-lock.ts';
import { LockHeldError } from '../model/errors.ts';
import type { HostName, Lock } from '../model/host.ts';
import { registerOptionSecrets } from '../model/secrets.ts';
import { assertNotInterrupted, awaitWithProgress, emitNotice, type Session } from './session.ts';
import type { LabContext, OpenContextOptions, ExperimentClaim } from './context.ts';

/*
 * A run holds the lab's lock while it changes the lab. An experiment, such as `lab check`, consists of many runs and
 * holds the lock from start to finish (hold-lab-lock.ts). Its own runs, clients and tests know its token, with which
 * they take turns on an inner lock instead (hosts/lock.sh). The host sees only the token's digest, called its key.
 */

/** Passes the tokens to the user's clients and tests, separated by spaces. */
export const lockTokenVariable = 'LAB_LOCK_TOKEN';

/** The key of a recording for an external test runner, whose tests lab does not start and so cannot give a token. */
export const publicKey = 'anyone';

type LockContext = Pick<LabContext, 'session' | 'place' | 'unreachableHosts'>;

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

const listLockMachines = ({ place, unreachableHosts }: LockContext) =>
  place.machines.filter((name) => !unreachableHosts.has(name));

/** Creates `LabContext.takeLock`. */
export function createLockTaker(context: LockContext, { yes, experiment }: OpenContextOptions): () => Promise<Lock> {
  let held: Promise<Lock> | undefined;
  async function acquire(): Promise<Lock> {
    await context.place.approveWrites({ yes });
    const acquired = await lockMachines(context, experiment);
    const release: Lock['release'] = (gone) => {
      held = undefined;
      return acquired.release(gone);
    };
    return { ...acquired, release };
  }
  return () => (held ??= acquire());
}

/**
 * Acquires the lock on each reachable machine.
 * @throws LockHeldError if another run holds it
 * @throws LabError if the session's experiment has lost the lock
 */
async function lockMachines(context: LockContext, experiment?: ExperimentClaim): Promise<Lock> {
  const { session, place } = context;
  session.heldLock?.lost.throwIfAborted();
  const user = `${userInfo().username}@${hostname()}, pid ${process.pid}, since ${new Date().toISOString()}`;
  const who = experiment ? `${experiment.command} by ${user}` : user;
  const owner = formatLockOwner({ who, admits: experiment?.admits ?? [] });
  const keys = [...listLockKeys(session), ...(experiment?.kind ? [] : [publicKey])];
  const onWait = (message: string) => emitNotice(session, message);
  const lockHost = (name: HostName) => place.hosts.lock(name, place.lockPath, owner, onWait, keys);
  const waitForHost = (name: HostName) => retryWhileHeld(session, () => lockHost(name));
  const acquiring = Promise.all(
    listLockMachines(context).map(experiment?.kind === 'external-test' ? waitForHost : lockHost),
  );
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
export async function readLockHolders(
  context: LockContext,
  path = context.place.lockPath,
): Promise<readonly LockOwner[]> {
  const [machine = context.place.machines[0]] = listLockMachines(context);
  const text = await context.place.hosts.lockHolder(machine, path);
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
