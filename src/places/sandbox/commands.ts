import { selectChaptersById } from '../../../recipes/runs/up.ts';
import { withLabContext } from '../../labs/open.ts';
import { notifyIfLabAbsent } from '../../labs/lab-not-found.ts';
import { runChapters, type CommonRunOptions } from '../../api/run-chapters.ts';
import type { Session } from '../../labs/session.ts';
import { formatLabLocation } from '../../labs/host-location.ts';
import { invalidInput, readIfReachable } from '../../model/errors.ts';
import { listChapterSteps } from '../../model/step.ts';
import { type SandboxPaths, listSandboxHosts } from './host/paths.ts';
import { readRunningPid } from './running-pid.ts';
import { buildStopGuestsChapter } from '../../api/down.ts';
import { prepareProvisioning, checkMachineAfterPlan } from '../../api/up.ts';
import { buildUpChapters } from '../../api/up-chapters.ts';
import type { LabContext, OpenContextOptions } from '../../labs/context.ts';
import type { Lab } from '../../config/lab.ts';
import { chapter } from '../../steps/chapter.ts';
import { ensureSandboxStopped } from './host/stop.ts';
import { removeSandbox } from './remove.ts';
import { labCommand } from '../../model/hint.ts';
import { hostsChapterId } from '../../model/ids.ts';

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
    if (context.lab.machine) return work(context, listSandboxHosts(context.lab)[0]);
    const message = `the host ${formatLabLocation(context.lab)} is not a sandbox`;
    throw invalidInput('lab sandbox', message, 'to use a sandbox, pass --host sandbox');
  };
  return withLabContext(session, inSandbox, openOptions);
}

/** Builds and starts the sandbox hosts. */
export function startSandbox(session: Session, options: CommonRunOptions): Promise<void> {
  const work = async (opened: LabContext) => {
    const context = await prepareProvisioning(opened, options);
    const running = runChapters(context, selectChaptersById(buildUpChapters(context), [hostsChapterId]), {
      ...options,
      command: labCommand('sandbox', 'up'),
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
      command: labCommand('sandbox', 'down'),
    });
  });

/** Deletes the sandbox and all its guests after asking for approval. */
export function destroySandbox(session: Session, { yes }: CommonRunOptions = {}): Promise<void> {
  const runOptions = {
    yes,
    command: labCommand('sandbox', 'destroy'),
    destructionHeading: 'lab sandbox destroy will remove',
  };
  return withSandboxContext(session, (context) => removeSandbox(context, runOptions), {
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

/** Implements `lab sandbox down`, which stops the sandbox hosts. */
const stopSandboxChapter = chapter('sandbox', 'Stop the sandbox', ({ on }, lab: Lab) => {
  on(listSandboxHosts(lab)[0].machine.name).step('stop', ensureSandboxStopped(lab));
});
