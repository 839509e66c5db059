import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Lab, LabHost, SandboxMachine } from '../config/lab.ts';
import { getHostPaths } from '../config/paths.ts';
import { isDomainAlive } from '../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers, findDefaultToolstackDriver } from '../drivers/index.ts';
import { localChannel } from '../hosts/channel.ts';
import { HostConnectionPool } from '../hosts/connection-pool.ts';
import { openSshWithDeadline } from '../hosts/ssh.ts';
import { decodeText } from '../model/change.ts';
import { getErrorMessage, LabError } from '../model/errors.ts';
import type { Host, HostPool } from '../model/host.ts';
import { getSandboxPaths } from '../places/sandbox/host/paths.ts';
import {
  readLabDiskUsage,
  readDiskUsage,
  readSandboxDomainSummary,
  ignoreFileReadError,
  readSandboxLabNames,
} from '../places/sandbox/labs.ts';
import {
  formatSandboxAccessHint,
  type RunningSandbox,
  readRunningSandboxes,
} from '../places/sandbox/running-sandboxes.ts';
import { getStoredLabConfig } from './find-lab.ts';
import { parseSelectedLabFile, loadLabConfig } from './lab-file.ts';
import {
  type HostAccessOptions,
  runThenCloseHosts,
  deduplicateMachines,
  localMachineEntry,
  readSandboxHypervisor,
  isSameMachine,
  withMachineConnection,
} from '../places/sandbox/machine-connection.ts';
import { parseCreatorDirectory, sandboxCreatorFilePath } from './creator-file.ts';
import { type LabRegistryEntry, readLabRegistry, type MachineRegistryEntry, readMachineRegistry } from './registry.ts';
import { getSshLogin, parseHostLocation } from './host-location.ts';
import { getCookbookDirectory, getCookbookFile, getCookbookHost } from './cookbook.ts';

/** A row of `lab list`. Its keys are public through `lab list --json` and must not be renamed. */
export interface ListedLab {
  readonly name: string;
  /** "running": at least one guest is running. "unknown": the host did not respond in time. */
  readonly state: 'running' | 'off' | 'unknown';
  /** How many guests the lab has. */
  readonly guests?: number;
  readonly hypervisor?: string;
  /** `here`, or the value of `--host`. */
  readonly host: string;
  /** The directory containing lab.yaml, which may no longer exist. Undefined for the default lab. */
  readonly directory?: string;
  /** Disk usage in bytes, excluding images shared between labs. */
  readonly disk?: number;
  /** Set if the lab belongs to another user. */
  readonly owner?: string;
  /** Set for the simulated lab, which `--cookbook` selects. */
  readonly simulated?: true;
  /** Why the state is unknown. */
  readonly why?: string;
}

export interface LabListing {
  /** Sorted by name. */
  readonly labs: readonly ListedLab[];
  /** Running sandboxes that belong to root or other users, or that use a different state directory. */
  readonly others: readonly RunningSandbox[];
}

/** `lab list` must finish within 3 s, including Node's startup time. */
const responseTimeoutMs = 2200;

/**
 * Finds the user's labs and reads their states. Hosts are queried in parallel, and ssh never prompts.
 * @param servers - additional servers to query
 */
export async function listLabs(
  access: HostAccessOptions,
  servers: readonly MachineRegistryEntry[] = [],
): Promise<LabListing> {
  const entries = readLabRegistry(access.env);
  const inSandbox = entries.filter(({ isSandbox }) => isSandbox);
  const directories = readMachineRegistry(access.env).filter(({ where }) => where === localMachineEntry.where);
  const machines = deduplicateMachines([localMachineEntry, ...directories, ...inSandbox, ...servers]);
  const deadline = AbortSignal.timeout(responseTimeoutMs);
  const entriesOn = (location: MachineRegistryEntry) => inSandbox.filter((entry) => isSameMachine(entry, location));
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
  const readUserHosts = (entry: LabRegistryEntry) =>
    readLabOnUserHosts(entry, access, deadline).catch((error: unknown) => toUnknownLabs([entry], error, deadline));
  const [found, userHostLabs, simulatedLabs] = await Promise.all([
    Promise.all(machines.map(readMachine)),
    Promise.all(entries.filter(({ isSandbox }) => !isSandbox).map(readUserHosts)),
    readSimulatedCookbookLab(access),
  ]);
  // Scanning one state directory also finds the running sandboxes from the machine's other state directories.
  const isListed = ({ paths, owner }: RunningSandbox) =>
    !owner && found.some(({ state }) => state === paths.machine.state);
  const sandboxes = found.flatMap(({ others }) => others).filter((sandbox) => !isListed(sandbox));
  const others = [...new Map(sandboxes.map((sandbox) => [formatSandboxAccessHint(sandbox), sandbox])).values()];
  const rootLabs = others.filter(({ owner }) => owner === 'root').map(toRootOwnedLab);
  const labs = [...found.flatMap((listing) => listing.labs), ...userHostLabs.flat(), ...rootLabs, ...simulatedLabs];
  return { labs: labs.toSorted((a, b) => a.name.localeCompare(b.name)), others };
}

const formatMachine = ({ login }: SandboxMachine) => login?.at ?? 'here';

/** Lists one of root's labs as running because its sandbox is. Only root can see the guests' states. */
const toRootOwnedLab = ({ name, paths }: RunningSandbox): ListedLab => ({
  name,
  state: 'running',
  host: formatMachine(paths.machine),
  owner: 'root',
});

/** Builds a row from the registry entry alone. */
function toListedLab({ name, guests, hypervisor, where, file }: LabRegistryEntry): ListedLab {
  const host = ['sandbox', 'local'].includes(where) ? 'here' : where;
  return { name, state: 'unknown', guests, hypervisor, host, directory: file && dirname(file) };
}

function toUnknownLabs(
  entries: readonly LabRegistryEntry[],
  error: unknown,
  deadline: AbortSignal,
): readonly ListedLab[] {
  if (!(error instanceof LabError)) throw error;
  const why = (where: string) => (deadline.aborted ? `${where} did not respond in time` : error.message);
  return entries.map((entry) => ({ ...toListedLab(entry), why: why(entry.where) }));
}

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

/**
 * Reads a lab's state from user-provided hosts. Returns an empty array if the lab does not exist there.
 * @throws LabError if a host is unreachable
 */
async function readLabOnUserHosts(
  entry: LabRegistryEntry,
  access: HostAccessOptions,
  deadline: AbortSignal,
): Promise<readonly ListedLab[]> {
  const lab = parseSelectedLabFile(getStoredLabConfig(entry), {})({ toolstack: entry.toolstack });
  const { readState, assertReadable } = getDrivers(lab).hypervisor;
  const hosts = connectWithDeadline(lab, access, deadline);
  return runThenCloseHosts(hosts, deadline, async () => {
    await Promise.all(lab.hosts.map(async ({ name }) => assertReadable?.(hosts.host(name))));
    const first = hosts.host(lab.firstHost.name);
    // A guest may have moved to any host.
    const reads = lab.hosts.flatMap(({ name }) => lab.guests.map((guest) => readState(hosts.host(name), guest)));
    const files = [
      getHostPaths(lab).state,
      ...lab.guests.map(({ disk }) => disk),
      ...lab.disks.map(({ path }) => path),
    ];
    const [states, sizes] = await Promise.all([Promise.all(reads), readDiskUsage(first, { isRoot: true }, files)]);
    if (!(await first.stat(getHostPaths(lab).state))) return [];
    const disk = [...sizes.values()].reduce((sum, size) => sum + size, 0);
    return [{ ...toListedLab(entry), state: states.some(isDomainAlive) ? 'running' : 'off', disk }];
  });
}

/** Reads the simulated cookbook lab, which has no registry entry. Returns an empty array if it does not exist. */
async function readSimulatedCookbookLab({ env }: HostAccessOptions): Promise<readonly ListedLab[]> {
  const directory = getCookbookDirectory(env);
  // Avoid loading the simulator, which is large and would create a missing host.
  if (!existsSync(join(directory, 'state.json'))) return [];
  const host = getCookbookHost(env);
  const lab = loadLabConfig({ file: getCookbookFile(), host, env });
  const row = { name: lab.name, guests: lab.guests.length, hypervisor: lab.hypervisor, host, simulated: true } as const;
  try {
    const { hosts } = await (await import('#simulator')).openSimulatedHosts(directory, lab);
    const dom0 = hosts.host(lab.firstHost.name);
    if (!(await dom0.stat(getHostPaths(lab).state))) return [];
    const states = await Promise.all(lab.guests.map((guest) => getDrivers(lab).hypervisor.readState(dom0, guest)));
    return [{ ...row, state: states.some(isDomainAlive) ? 'running' : 'off' }];
  } catch (error) {
    // A damaged simulation must not hide the real labs.
    return [{ ...row, state: 'unknown', why: `cannot read ${directory}: ${getErrorMessage(error)}` }];
  }
}

/** Creates non-interactive connections for a quick read. Logins are aborted at the deadline. */
function connectWithDeadline(lab: Lab, access: HostAccessOptions, deadline: AbortSignal): HostPool {
  const opener = async ({ at, name }: LabHost) => {
    const login = getSshLogin(parseHostLocation(at, name));
    return login ? openSshWithDeadline(login, name, deadline) : localChannel;
  };
  const hosts = new Map(lab.hosts.map((host) => [host.name, () => opener(host)]));
  return new HostConnectionPool({ hosts }, access.observe);
}
