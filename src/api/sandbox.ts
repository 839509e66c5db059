import { rm, rmdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { destroySandboxRun } from '../../recipes/runs/destroy.ts';
import { downRun, sandboxDownRun } from '../../recipes/runs/down.ts';
import { hostsRun } from '../../recipes/runs/up.ts';
import { badInput, ifReachable } from '../model/errors.ts';
import { mustRun } from '../model/must-run.ts';
import { sh } from '../model/sh.ts';
import type { BoxPaths } from '../sandbox/box/paths.ts';
import { boxElsewhere } from '../sandbox/elsewhere.ts';
import { guestsWithoutLogin } from './without-login.ts';
import { runningPid } from '../sandbox/running-pid.ts';
import { type Context, type Opening, withContext } from './context.ts';
import { answersPath, askForOutsideFiles } from './outside-files.ts';
import { type RunChoices, runChapters } from './run.ts';
import { notify, type Session } from './session.ts';
import { sshDirectory } from './ssh-config.ts';
import { showHosts } from './where.ts';

/** As `withContext`. @throws BadInput if lab makes no host for this lab */
export function withSandbox<T>(
  session: Session,
  work: (context: Context, sandbox: BoxPaths) => Promise<T>,
  opening?: Opening,
): Promise<T> {
  const inSandbox = (context: Context) => {
    if (context.sandbox) return work(context, context.sandbox);
    const found = `found the host ${showHosts(context.lab)}, which lab did not make`;
    throw badInput('lab sandbox', found, 'to use a sandbox: --host sandbox');
  };
  return withContext(session, inSandbox, opening);
}

/** Builds and starts the hosts. */
export function sandboxUp(session: Session, choices: RunChoices): Promise<void> {
  const work = async (context: Context) => {
    await askForOutsideFiles(context, choices);
    await runChapters(context, hostsRun(context.chapters()), { ...choices, command: 'lab sandbox up' });
  };
  return withSandbox(session, work, { builds: !choices.dryRun });
}

/** Stops the guests, then the hosts. */
export const sandboxDown = (session: Session): Promise<void> =>
  withSandbox(session, async (context, sandbox) => {
    const pid = await runningPid(context.hosts.host(sandbox.machine.name), sandbox);
    const guests = pid === undefined ? [] : downRun(context.lab, await guestsWithoutLogin(context));
    await runChapters(context, sandboxDownRun(context.lab, guests), { command: 'lab sandbox down' });
  });

/** Deletes the sandbox with all its guests, without a question. */
export function sandboxDestroy(session: Session): Promise<void> {
  const run = { command: 'lab sandbox destroy' };
  return withSandbox(session, (context, sandbox) => removeSandbox(context, sandbox, run), { destroys: true });
}

/** Whether the first box runs, and where its files are. `lab sandbox status --json` prints it. */
export const sandboxStatus = (session: Session) =>
  withSandbox(session, async ({ lab, hosts }, sandbox) => {
    const { state, serial, cache } = sandbox;
    const pid = await runningPid(hosts.host(sandbox.machine.name), sandbox);
    const host = hosts.host(lab.firstHost.name);
    const uname = pid === undefined ? undefined : await ifReachable(() => host.read(['uname', '-n']));
    const whileRunning = pid !== undefined && { pid, answers: uname?.code === 0 };
    return { lab: lab.name, running: pid !== undefined, ...whileRunning, state, serial, cache };
  });

/** Tells the user if a sandbox with this lab's name runs with other directories. */
export async function tellIfElsewhere({ session, hosts }: Context, sandbox: BoxPaths): Promise<void> {
  const elsewhere = await boxElsewhere(hosts.host(sandbox.machine.name), sandbox);
  if (elsewhere !== undefined) notify(session, elsewhere);
}

/** Deletes a sandbox, and what lab remembers of it on this machine. */
export async function removeSandbox(context: Context, sandbox: BoxPaths, run: Parameters<typeof runChapters>[2]) {
  const { journal, lock, lab, maker, hosts } = context;
  await runChapters(context, destroySandboxRun(lab), run);
  if (run.dryRun) return;
  // The results in the journal do not apply to the next sandbox.
  for (const path of [journal.path, answersPath(context), sshDirectory(context)])
    await rm(path, { force: true, recursive: true });
  // One command removes all these files, because each command makes the file of the work lock again (hosts/lock.ts).
  // A directory stays if it still contains journals for other hosts of this lab.
  const forget = 'rm -f "$@" && { [ ! -d "${1%/*}" ] || rmdir --ignore-fail-on-non-empty "${1%/*}"; }';
  await mustRun(hosts.host(sandbox.machine.name), sh(forget, maker.path, lock, `${lock}.work`));
  await rmdir(dirname(journal.path)).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ENOTEMPTY') throw error;
  });
}
