import { stopSandboxChapter } from '../../../recipes/runs/down.ts';
import { selectChaptersById } from '../../../recipes/runs/up.ts';
import { buildUpChapters, type LabContext, type OpenContextOptions, withLabContext } from '../../labs/open.ts';
import { notifyIfLabAbsent, notifyIfOwnedByOtherUser } from '../../labs/lab-not-found.ts';
import { runChapters, type CommonRunOptions } from '../../api/run-chapters.ts';
import { isDirectoryInUse } from './directory.ts';
import type { Session } from '../../labs/session.ts';
import { getWorkLockPath } from '../../hosts/work-lock.ts';
import { removeLocalLabState, readLabRegistry, findLabRegistryEntry } from '../../labs/registry.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { invalidInput, readIfReachable } from '../../model/errors.ts';
import { runOrThrow } from '../../util/run-or-throw.ts';
import { sh } from '../../model/sh.ts';
import { listChapterSteps } from '../../model/step.ts';
import type { SandboxPaths } from './host/paths.ts';
import { destroySandboxChapter } from './host/stop.ts';
import { readRunningPid } from './running-pid.ts';
import { buildStopGuestsChapter } from '../../api/down.ts';
import { prepareProvisioning } from '../../api/up.ts';
import { checkMachineAfterPlan } from './machine-checks.ts';

/**
 * Like `withLabContext`, but also passes the sandbox to `work`.
 * @throws InvalidInputError if the lab does not use a sandbox
 */
export function withSandboxContext<T>(
  session: Session,
  work: (context: LabContext, sandbox: SandboxPaths) => Promise<T>,
  openOptions?: OpenContextOptions,
): Promise<T> {
  const inSandbox = (context: LabContext) => {
    if (context.sandbox) return work(context, context.sandbox);
    const message = `the host ${formatLabLocation(context.lab)} is not a sandbox`;
    throw invalidInput('lab sandbox', message, 'to use a sandbox, pass --host sandbox');
  };
  return withLabContext(session, inSandbox, openOptions);
}

/** Builds and starts the sandbox hosts. */
export function startSandbox(session: Session, options: CommonRunOptions): Promise<void> {
  const work = async (opened: LabContext) => {
    const context = await prepareProvisioning(opened, options);
    const running = runChapters(context, selectChaptersById(buildUpChapters(context), ['sandbox']), {
      ...options,
      command: 'lab sandbox up',
      mayBeAbsent: true,
    });
    await (options.dryRun ? checkMachineAfterPlan(context, running) : running);
  };
  return withSandboxContext(session, work, { builds: !options.dryRun, yes: options.yes });
}

/** Stops the guests, then the sandbox hosts. */
export const stopSandbox = (session: Session): Promise<void> =>
  withSandboxContext(session, async (context, sandbox) => {
    if (await notifyIfLabAbsent(context)) return;
    const pid = await readRunningPid(context.hosts.host(sandbox.machine.name), sandbox);
    const guests = pid === undefined ? [] : [await buildStopGuestsChapter(context)];
    await runChapters(context, [...guests, stopSandboxChapter(listChapterSteps(guests), context.lab)], {
      command: 'lab sandbox down',
    });
  });

/** Deletes the sandbox and all its guests after asking for approval. */
export function destroySandbox(session: Session, { yes }: CommonRunOptions = {}): Promise<void> {
  const runOptions = { yes, command: 'lab sandbox destroy', destructionHeading: 'lab sandbox destroy will remove' };
  return withSandboxContext(session, (context, sandbox) => removeSandbox(context, sandbox, runOptions), {
    destroys: true,
  });
}

/** Reads the first sandbox host's state and file locations, as printed by `lab sandbox status --json`. */
export const readSandboxStatus = (session: Session) =>
  withSandboxContext(session, async (context, sandbox) => {
    await notifyIfLabAbsent(context);
    const { lab, hosts } = context;
    const { state, consoleLog, cache } = sandbox;
    const pid = await readRunningPid(hosts.host(sandbox.machine.name), sandbox);
    const host = hosts.host(lab.firstHost.name);
    const uname = pid === undefined ? undefined : await readIfReachable(() => host.read(['uname', '-n']));
    const whileRunning = pid !== undefined && { pid, answers: uname?.code === 0 };
    return { lab: lab.name, running: pid !== undefined, ...whileRunning, state, serial: consoleLog, cache };
  });

/** Deletes a sandbox and its local records, using an open context. */
export async function removeSandbox(
  context: LabContext,
  sandbox: SandboxPaths,
  runOptions: Parameters<typeof runChapters>[2],
) {
  const { session, lock, lab, creatorFile, hosts } = context;
  // A `lab up` that was interrupted early leaves only local records and a lock file.
  const isRegistered = findLabRegistryEntry(lab, readLabRegistry(session.env)) !== undefined;
  if (!isRegistered && !isDirectoryInUse(context) && (await notifyIfLabAbsent(context))) return;
  await notifyIfOwnedByOtherUser(context, sandbox);
  await runChapters(context, [destroySandboxChapter(lab)], { ...runOptions, mayBeAbsent: true });
  if (runOptions.dryRun) return;
  // Remove all these files in one command, because every command recreates the work lock file (work-lock.ts).
  // The directory is kept if it still contains journals for this lab's other hosts.
  const cleanupScript = 'rm -f "$@" && { [ ! -d "${1%/*}" ] || rmdir --ignore-fail-on-non-empty "${1%/*}"; }';
  await runOrThrow(hosts.host(sandbox.machine.name), sh(cleanupScript, creatorFile.path, lock, getWorkLockPath(lock)));
  await removeLocalLabState({ name: lab.name, where: formatLabLocation(lab) }, session.env);
}
