import { statfsSync } from 'node:fs';
import type { Lab } from '../../config/lab.ts';
import { getHostPaths } from '../../config/paths.ts';
import type { WorkerSupport } from '../../labs/place.ts';
import type { Host, HostPool } from '../../model/host.ts';
import { sh } from '../../model/sh.ts';
import { getParentDirectory } from '../../steps/ownership.ts';
import { runOrThrow, runToExit } from '../../util/run-or-throw.ts';
import { getWorkerSandboxPaths, getWorkerStateHome, listSandboxHosts } from './host/paths.ts';
import { getSandboxMemoryMiB } from './host/requirements.ts';
import { readSandboxInitPid } from './host/start.ts';
import { countSandboxesWithinLimits } from './host/user-limits.ts';
import { inMountNamespaceArgv } from './namespaces.ts';
import { getOuterSandboxLab } from './outer-lab.ts';
import copySandboxScript from './host/copy-sandbox.sh';
import killWorkerScript from './kill-worker.sh';

/*
 * A worker cluster is the same lab with a different XDG_STATE_HOME, which gives it its own sandbox. Sandboxes are
 * isolated from each other, so all clusters use the same names and addresses.
 */

/** Creates the support for worker clusters in a local sandbox. */
export function createWorkerSupport(lab: Lab, hosts: HostPool): WorkerSupport {
  const [sandbox] = listSandboxHosts(lab);
  const { state, machine } = sandbox;
  const cloning: WorkerSupport['cloning'] = {
    async clone({ directory }, snapshot) {
      const copy = sh(copySandboxScript, state, directory, getHostPaths(lab).snapshots, snapshot);
      await runOrThrow(hosts.host(machine.name), inMountNamespaceArgv(machine, copy));
    },
    async countClonesThatFit(snapshot, desired) {
      const host = hosts.host(lab.firstHost.name);
      const capacities = await Promise.all([
        countSandboxesWithinLimits(host, lab.guests.length, desired + 1),
        countCopiesOnDisk(lab, host, snapshot),
      ]);
      // Leave one copy's worth of headroom for the main cluster and the user's programs.
      return Math.max(0, Math.min(desired, ...capacities.map((capacity) => capacity - 1)));
    },
    async locateCpuPressure() {
      // The sandbox's own cgroup is the root of its cgroup namespace.
      const initPid = await readSandboxInitPid(hosts.host(machine.name), sandbox);
      return initPid === undefined ? undefined : `/proc/${initPid}/root/sys/fs/cgroup/cpu.pressure`;
    },
  };
  return {
    getMemoryMiB: () => getSandboxMemoryMiB(getOuterSandboxLab(lab)),
    locate(name) {
      const directory = getWorkerSandboxPaths(lab.name, sandbox, name).state;
      return { stateHome: getWorkerStateHome(sandbox, name), directory, killArgv: sh(killWorkerScript, directory) };
    },
    cloning: !lab.guestCapabilities.hasDisks && lab.hosts.length === 1 ? cloning : undefined,
  };
}

/** Counts the copies of the lab that fit on disk. Each holds the snapshot, and two sets of files during a restore. */
async function countCopiesOnDisk(lab: Lab, host: Host, snapshot: string): Promise<number> {
  const paths = [`${getHostPaths(lab).snapshots}/${snapshot}`, getParentDirectory(lab.image.path)];
  // Ignore the exit code: du(1) still prints a total if a file disappears while it is running.
  const { stdout } = await runToExit(host, ['du', '-scx', '--block-size=1', ...paths]);
  const { bavail, bsize } = statfsSync(listSandboxHosts(lab)[0].state);
  const bytes = Number.parseInt(stdout.trim().split('\n').at(-1) ?? '');
  return bytes > 0 ? Math.floor((bavail * bsize) / (2 * bytes)) : 0;
}
