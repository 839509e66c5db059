import type { Lab, LabHost } from '../../config/lab.ts';
import type { Place } from '../../labs/place.ts';
import { NotReadyError, readIfReachable } from '../../model/errors.ts';
import type { HostName, HostPool } from '../../model/host.ts';
import { filterAsync, flatMapAsync } from '../../util/async-arrays.ts';
import { readSandboxExitReason } from './host/exit-reason.ts';
import { type SandboxHost, listSandboxHosts } from './host/paths.ts';
import { readRunningPid } from './running-pid.ts';
import { findOtherUserSandboxHint, readRunningSandboxes } from './running-sandboxes.ts';
import { advise, labUp } from '../../model/hint.ts';

/** Creates the methods of `Place` that read whether a sandbox exists and runs. Most ask only its machine. */
export function createStateReaders(lab: Lab, hosts: HostPool) {
  const sandboxHosts = listSandboxHosts(lab);
  const [sandbox] = sandboxHosts;
  const machine = () => hosts.host(sandbox.machine.name);
  const hasBuiltHosts = async () => (await machine().stat(sandbox.changes)) !== undefined;
  return {
    hasBuiltHosts,
    isUnprovisioned: async () => false,
    async isAbsent() {
      if (await machine().stat(sandbox.state)) return false;
      // A sandbox keeps running if its directory is deleted.
      const running = await readRunningSandboxes(machine(), sandbox.machine);
      return !running.some(({ paths }) => paths.state === sandbox.state);
    },
    async findPoweredOffHosts({ builds }) {
      // Other commands find out soon enough that their only host is off.
      if ((!builds && lab.hosts.length === 1) || !(await hasBuiltHosts())) return new Map();
      const isOff = async ({ name }: LabHost) => !(await readIfReachable(() => hosts.host(name).stat('/')));
      const createError = (name: HostName) =>
        new NotReadyError(name, `${name} is powered off`, advise('to start it, run: ', labUp));
      return new Map((await filterAsync(lab.hosts, isOff)).map(({ name }) => [name, createError(name)]));
    },
    async readStoppedHosts() {
      const isStopped = async (host: SandboxHost) => (await readRunningPid(machine(), host)) === undefined;
      return (await filterAsync(sandboxHosts, isStopped)).map(({ name }) => name);
    },
    async readExitReasons() {
      const read = async (host: SandboxHost) => {
        const reason = await readSandboxExitReason(machine(), host);
        return reason === undefined ? [] : [[host.name, reason] as const];
      };
      return new Map(await flatMapAsync(sandboxHosts, read));
    },
    findOtherOwnerHint: () => findOtherUserSandboxHint(machine(), sandbox),
    async readLogs() {
      const { stdout } = await machine().read(['tail', '-n', '500', sandbox.consoleLog]);
      return new Map([['sandbox-console.log', stdout]]);
    },
  } satisfies Partial<Place>;
}
