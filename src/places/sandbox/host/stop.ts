import { join } from 'node:path';
import type { Lab, SandboxMachine } from '../../../config/lab.ts';
import { filterAsync } from '../../../util/async-arrays.ts';
import { command } from '../../../model/change.ts';
import type { CommandResult } from '../../../model/host.ts';
import { sh } from '../../../model/sh.ts';
import type { Chapter, Task } from '../../../model/step.ts';
import { chapter } from '../../../steps/chapter.ts';
import { task } from '../../../steps/task.ts';
import { getLocalMachine } from '../machines.ts';
import { removeSandboxDirArgv } from '../namespaces.ts';
import { readRunningPid } from '../running-pid.ts';
import cutPower from './cut-power.sh';
import { readUserNamespaceHint } from './allow-namespaces.ts';
import { listSandboxHosts, type SandboxPaths, getWorkerSandboxPaths } from './paths.ts';
import { getLabStateDirectory } from '../../../labs/user-directories.ts';
import removeImagesInParallelScript from './remove-images-in-parallel.sh';

/** Returns the command that kills a sandbox host immediately. Its guests experience a power loss. */
export const killSandboxHostCommand = ({ state }: Pick<SandboxPaths, 'state'>) =>
  command(sh(cutPower, `${state}/`), {
    why: `power off the sandbox host (state directory: ${state})`,
    stops: 'the sandbox',
  });

/** Kills all of a lab's sandbox hosts, including its worker clusters. Running guests experience a power loss. */
export function ensureSandboxStopped(lab: Lab): Task {
  const [first, ...others] = listSandboxHosts(lab);
  return task({ title: 'Stop the sandbox' }, async ({ host }) => {
    const [switchPid, workers = []] = await Promise.all([
      readRunningPid(host, { pid: first.powerPid }),
      host.list(first.jobs),
    ]);
    const sandboxHosts = [first, ...others, ...workers.map((worker) => getWorkerSandboxPaths(lab.name, first, worker))];
    // If a sandbox host's directory has been deleted, there is no PID file and it can be found only by its command
    // line. Special characters are replaced with dots in the pgrep(1) pattern.
    const toPgrepPattern = (state: string) => ` ${state.replace(/[^\w/-]/g, '.')}/ `;
    const isStarted = async ({ pid, state }: SandboxPaths) =>
      (await host.stat(pid)) !== undefined || (await host.read(['pgrep', '-f', toPgrepPattern(state)])).code === 0;
    const started = await Promise.all(sandboxHosts.map(isStarted));
    const stopPowerSwitch = command(['kill', String(switchPid)], { why: "stop the sandbox's emulated power switch" });
    return [
      ...(switchPid === undefined ? [] : [stopPowerSwitch]),
      ...sandboxHosts.filter((_, n) => started[n]).map(killSandboxHostCommand),
    ];
  });
}

/** Returns the chapter that removes a lab's sandbox. Completed images stay in the cache for other sandboxes. */
export function destroySandboxChapter(lab: Lab): Chapter {
  const [{ state, systems, jobs, stagingSuffix, machine }] = listSandboxHosts(lab);
  const destroys = `the sandbox for ${lab.name}${machine.login ? ` on ${machine.name}` : ''}, including all its guests`;
  // If the server cannot build images, there may be incomplete ones on the local machine too (steps.ts).
  const localMachine = machine.login && getLocalMachine();
  const removeFiles = task({ title: `Remove ${state}` }, async ({ host, on }) => {
    const listIncompleteImages = async (target: SandboxMachine, directory: string) => {
      const names = (await on(target.name).list(directory)) ?? [];
      return names
        .filter((name) => name.includes(stagingSuffix))
        .map((name) => [target, join(directory, name)] as const);
    };
    const [directories, namespaceHint, ...images] = await Promise.all([
      filterAsync([state, jobs], (path) => host.stat(path)),
      readUserNamespaceHint(host, machine),
      listIncompleteImages(machine, machine.cache),
      ...(localMachine
        ? [
            listIncompleteImages(localMachine, localMachine.cache),
            listIncompleteImages(localMachine, getLabStateDirectory(lab.name)),
          ]
        : []),
    ]);
    // AppArmor may let unshare(1) create the namespace but deny rm(1) any capabilities in it.
    const explain = ({ stderr }: CommandResult) =>
      /^unshare: |Permission denied|not permitted/m.test(stderr) ? namespaceHint : undefined;
    const removalArgv = (target: SandboxMachine, path: string) =>
      path === state
        ? sh(removeImagesInParallelScript, systems, ...removeSandboxDirArgv(target, path))
        : removeSandboxDirArgv(target, path);
    const locations = [...directories.map((path) => [machine, path] as const), ...images.flat()];
    return locations.map(([target, path]) =>
      command(removalArgv(target, path), { on: target.name, why: `rm -rf ${path}`, destroys, explain }),
    );
  });
  return chapter('sandbox', 'Destroy the sandbox', ({ on }) => {
    on(machine.name).step('stop', ensureSandboxStopped(lab));
    on(machine.name).step('destroy', removeFiles);
  })([]);
}
