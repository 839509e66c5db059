import { succeed, type ProgramResult } from '../call.ts';
import type { SimulatedMachine } from '../world.ts';
import { getCmanState } from './cman.ts';
import { readRhelMajorVersion } from './release.ts';
import { InitScriptOutput } from './init-script-output.ts';
import { stopXvmd } from './xvmd.ts';

/** `service cman start` creates this file as its last step. */
export const cmanLockPath = '/var/lock/subsys/cman';

/**
 * `service cman stop`. Fails while rgmanager, clvmd, qdiskd or a GFS2 mount is using the cluster. With cman 3, a
 * GFS2 mount also keeps the node in the fence domain (fence/fence_tool: check_controlled_systems).
 */
export function stopCman(machine: SimulatedMachine): ProgramResult {
  const { state, tree } = machine;
  const major = readRhelMajorVersion(tree) ?? 5;
  const stages = new InitScriptOutput('Stopping cluster', major);
  const mounted = machine.running?.mounts?.length ?? 0;
  // In cman 2, qdiskd is a separate service, which stops before cman at shutdown (K78, K79).
  const dependents = ['rgmanager', 'clvmd', ...(major < 6 ? ['qdiskd'] : [])];
  const isInUse = mounted > 0 || dependents.some((name) => state.services[name] !== undefined);
  const busy = 'cman_tool: Error leaving cluster: Device or resource busy';
  if (major < 6 && state.services.fence_xvmd) {
    stages.addStage('Stopping virtual machine fencing host');
    stopXvmd(machine);
  }
  const earlyStages =
    major < 6
      ? ['Stopping fencing']
      : ['Leaving fence domain', 'Stopping gfs_controld', 'Stopping dlm_controld', 'Stopping fenced'];
  const leaveError = major < 6 || mounted === 0 ? undefined : 'fence_tool: cannot leave due to active systems';
  for (const name of earlyStages)
    if (!stages.addStage(name, name === earlyStages[0] ? leaveError : undefined)) return stages.toResult();
  if (major === 6 && state.services.qdiskd) {
    stages.addStage('Stopping qdiskd');
    delete state.services.qdiskd;
  }
  if (!stages.addStage('Stopping cman', isInUse && state.services.cman ? busy : undefined)) return stages.toResult();
  delete state.services.cman;
  const lateStages =
    major < 6
      ? ['Stopping ccsd', 'Unmounting configfs']
      : ['Waiting for corosync to shutdown', 'Unloading kernel modules', 'Unmounting configfs'];
  for (const name of lateStages) stages.addStage(name);
  tree.remove(cmanLockPath);
  return stages.toResult();
}

/**
 * `service cman status`. Exits with 0 if cman is running. Otherwise it exits with 1 on RHEL 5 (measured), and on
 * RHEL 6 with 3, or 2 if there is a stale lock file.
 */
export function reportCmanStatus(machine: SimulatedMachine): ProgramResult {
  const isCman3 = readRhelMajorVersion(machine.tree) === 6;
  if (getCmanState(machine)?.isFencedDead) return { code: 1, stdout: 'fenced dead but pid file exists\n' };
  if (getCmanState(machine)) return succeed(isCman3 ? 'cluster is running.\n' : 'cman is running.\n');
  if (isCman3 && machine.tree.has(cmanLockPath)) return { code: 2, stdout: 'Found stale lock file\n' };
  return isCman3 ? { code: 3, stdout: 'corosync is stopped\n' } : { code: 1, stdout: 'ccsd is stopped\n' };
}
