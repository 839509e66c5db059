import type { SandboxMachine } from '../../config/lab.ts';
import { findDefaultToolstackDriver } from '../../drivers/index.ts';
import { parseCreatorDirectory } from '../../labs/creator-file.ts';
import { type InaccessibleLab, type LabListing, type ListedLab, toListedLab, toUnknownLabs } from '../../labs/list.ts';
import {
  type LabRegistryEntry,
  type MachineRegistryEntry,
  readLabRegistry,
  readMachineRegistry,
} from '../../labs/registry.ts';
import type { HostAccessOptions } from '../../labs/session.ts';
import { LabError } from '../../model/errors.ts';
import type { Host, HostPool } from '../../model/host.ts';
import { getSandboxPaths, sandboxCreatorFilePath } from './host/paths.ts';
import { ignoreFileReadError, readLabDiskUsage, readSandboxDomainSummary, readSandboxLabNames } from './labs.ts';
import {
  deduplicateMachines,
  isSameMachine,
  localMachineEntry,
  readSandboxHypervisor,
  withMachineConnection,
} from './machine-connection.ts';
import { type RunningSandbox, formatSandboxAccessHint, readRunningSandboxes } from './running-sandboxes.ts';
import { decodeText } from '../../model/change.ts';

/** Finds the labs in the sandboxes of this machine and of every server that has had one. */
export async function listSandboxLabs(
  access: HostAccessOptions,
  deadline: AbortSignal,
  servers: readonly MachineRegistryEntry[],
): Promise<LabListing> {
  const entries = readLabRegistry(access.env).filter(({ isSandbox }) => isSandbox);
  const directories = readMachineRegistry(access.env).filter(({ where }) => where === localMachineEntry.where);
  const machines = deduplicateMachines([localMachineEntry, ...directories, ...entries, ...servers]);
  const entriesOn = (location: MachineRegistryEntry) => entries.filter((entry) => isSameMachine(entry, location));
  const readMachine = (location: MachineRegistryEntry) =>
    withMachineConnection(
      location,
      access,
      (hosts, machine) => readLabsOnMachine(hosts, machine, entriesOn(location)),
      deadline,
    ).catch((error: unknown) => {
      if (entriesOn(location).length === 0) throw error;
      return { labs: toUnknownLabs(entriesOn(location), error, deadline), others: [], state: undefined };
    });
  const found = await Promise.all(machines.map(readMachine));
  // Scanning one state directory also finds the running sandboxes from the machine's other state directories.
  const isListed = ({ paths, owner }: RunningSandbox) =>
    !owner && found.some(({ state }) => state === paths.machine.state);
  const sandboxes = found.flatMap(({ others }) => others).filter((sandbox) => !isListed(sandbox));
  const others = [...new Map(sandboxes.map((sandbox) => [formatSandboxAccessHint(sandbox), sandbox])).values()];
  const rootLabs = others.filter(({ owner }) => owner === 'root').map(toRootOwnedLab);
  return { labs: [...found.flatMap(({ labs }) => labs), ...rootLabs], others: others.map(toInaccessibleLab) };
}

const toInaccessibleLab = (sandbox: RunningSandbox): InaccessibleLab => ({
  name: sandbox.name,
  owner: sandbox.owner,
  formatAccessHint: (sudoCommand) => formatSandboxAccessHint(sandbox, sudoCommand),
});

const formatMachine = ({ login }: SandboxMachine) => login?.at ?? 'here';

/** Lists one of root's labs as running because its sandbox is. Only root can see the guests' states. */
const toRootOwnedLab = ({ name, paths }: RunningSandbox): ListedLab => ({
  name,
  state: 'running',
  host: formatMachine(paths.machine),
  owner: 'root',
});

/** Reads the sandboxes in the user's state directory on a machine, and any others that are running there. */
async function readLabsOnMachine(hosts: HostPool, machine: SandboxMachine, entries: readonly LabRegistryEntry[]) {
  const host = hosts.host(machine.name);
  const [names, running] = await Promise.all([readSandboxLabNames(host, machine), readRunningSandboxes(host, machine)]);
  const userSandboxes = running.filter(({ paths, owner }) => !owner && paths.machine.state === machine.state);
  const sandboxes = names.map((name) => getSandboxPaths(name, machine));
  const read = (name: string) =>
    readSandboxLab(
      host,
      name,
      machine,
      entries.find((entry) => entry.name === name),
    );
  const [labs, disks] = await Promise.all([
    Promise.all(names.map(read)),
    // Report the states even if measuring disk usage times out.
    readLabDiskUsage(host, machine, sandboxes).catch((error: unknown) => {
      if (!(error instanceof LabError)) throw error;
    }),
  ]);
  // These sandboxes are still running although their directories have been deleted.
  const withoutFiles = userSandboxes
    .filter(({ name }) => !names.includes(name))
    .map(({ name }): ListedLab => ({ name, state: 'running', host: formatMachine(machine) }));
  return {
    labs: [...labs.map((lab, n) => ({ ...lab, disk: disks?.[n] })), ...withoutFiles],
    others: running.filter((sandbox) => !userSandboxes.includes(sandbox)),
    state: machine.state,
  };
}

async function readSandboxLab(
  host: Host,
  name: string,
  machine: SandboxMachine,
  entry: LabRegistryEntry | undefined,
): Promise<ListedLab> {
  const sandbox = getSandboxPaths(name, machine);
  const [domains, hypervisor = entry?.hypervisor, creator] = await Promise.all([
    ignoreFileReadError(readSandboxDomainSummary(host, sandbox)),
    ignoreFileReadError(readSandboxHypervisor(host, sandbox)),
    ignoreFileReadError(host.readFile(sandboxCreatorFilePath(sandbox))),
  ]);
  const directory = entry ? toListedLab(entry).directory : parseCreatorDirectory(decodeText(creator) ?? '');
  const found = { name, hypervisor, host: formatMachine(machine), directory };
  if (!domains) return { ...found, state: 'unknown', why: `${sandbox.state} belongs to another user` };
  // With Xen, the sandbox host's only domain is the dom0.
  const guests = findDefaultToolstackDriver(hypervisor)?.sandbox === 'vm' ? entry?.guests : domains.count;
  return { ...found, state: domains.isRunning ? 'running' : 'off', guests };
}
