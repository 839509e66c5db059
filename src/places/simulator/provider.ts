import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { getDefaultHypervisorName, getDrivers } from '../../drivers/index.ts';
import { parseDom0State, readXenToolstack } from '../../facts/dom0.ts';
import { readOtherBridgeSubnet } from '../../facts/host-address.ts';
import { type Lab, scopeLabToHost } from '../../config/lab.ts';
import { LabError, getErrorMessage } from '../../model/errors.ts';
import { parseHostLocation } from '../../labs/host-location.ts';
import { getHostPaths } from '../../config/paths.ts';
import { isDomainAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { getCookbookDirectory, getCookbookFile, getCookbookHost } from '../../labs/cookbook.ts';
import { loadLabConfig } from '../../labs/lab-file.ts';
import type { ListedLab } from '../../labs/list.ts';
import type { PlaceProvider } from '../../labs/place.ts';
import { listApprovalAndSshPaths } from '../../labs/registry.ts';
import type { HostAccessOptions } from '../../labs/session.ts';
import { assertNeedsNoSandbox, createExistingHostsPlace, removeFromHosts } from '../existing-hosts.ts';
import { assertSimulatorCanBuild } from './limits.ts';

/** Loads the simulator on demand because it is large. */
const loadSimulator = () => import('#simulator');

/** Returns DIR from `--host simulated:DIR`. Never empty in practice, as only simulated hosts use this provider. */
function getSimulatorDirectory({ firstHost: host }: Lab): string {
  const where = parseHostLocation(host.at, host.name);
  return where.is === 'directory' ? where.directory : '';
}

/** No sandbox has xm, so a simulated xm dom0 gets the same checks as the user's own. */
const getOwnership = (toolstack: string | undefined) => (toolstack === 'xm' ? { hasSharedHosts: true as const } : {});

/** Provides a simulated host whose state is stored in a directory: `--host simulated:DIR`. */
export const simulatorProvider: PlaceProvider = {
  async discover(lab, session) {
    if (session.cookbook) await removeOutdatedCookbookHost(lab, session);
    const { openSimulatedHosts, readXenCapabilities } = await loadSimulator();
    const capabilities = readXenCapabilities(getSimulatorDirectory(lab));
    // A new simulated host is created with whichever hypervisor lab.yaml requires.
    if (capabilities === undefined) return { ...getOwnership(lab.toolstack), unreachableHosts: new Map() };
    const { hosts } = await openSimulatedHosts(getSimulatorDirectory(lab), lab);
    const toolstack = await readXenToolstack(hosts.host('dom0'));
    return {
      ...getOwnership(toolstack),
      toolstack,
      hypervisor: getDefaultHypervisorName(parseDom0State(capabilities) !== 'no dom0'),
      unreachableHosts: new Map(),
    };
  },
  async open(lab, session) {
    assertNeedsNoSandbox(lab, session);
    const { openSimulatedHosts } = await loadSimulator();
    const connections = await openSimulatedHosts(getSimulatorDirectory(lab), lab, session.observe);
    return {
      ...createExistingHostsPlace(lab, session, connections),
      capabilities: { hasRealGuests: false },
      timeoutScale: async () => 1,
      // Simulated time advances with each read, so there is no need to sleep between polls.
      pause: 1,
      async prepare(context, { dryRun }) {
        if (!dryRun) assertSimulatorCanBuild(context.lab);
        return context;
      },
      // Without a registry entry, later commands cannot mistake this for the real lab.
      register: async () => {},
      buildProxyCommand: () => Promise.reject(new LabError('simulated guests are not reachable over SSH')),
      async remove(context, options) {
        await removeFromHosts(context, options);
        if (options.dryRun) return;
        for (const path of listApprovalAndSshPaths(context.journal.path))
          await rm(path, { force: true, recursive: true });
      },
    };
  },
  listLabs: async (access) => ({ labs: await readSimulatedCookbookLab(access), others: [] }),
};

/**
 * The cookbook's own dom0 is created to suit the cookbook's definition. Once it has no lab, a dom0 that suits an
 * earlier definition makes way for a new one (labs/shipped-definitions.ts).
 */
async function removeOutdatedCookbookHost(lab: Lab, { env }: HostAccessOptions): Promise<void> {
  const directory = getSimulatorDirectory(lab);
  if (directory !== getCookbookDirectory(env) || !existsSync(join(directory, 'state.json'))) return;
  const { hosts } = await (await loadSimulator()).openSimulatedHosts(directory, lab);
  const dom0 = hosts.host(lab.firstHost.name);
  if (await dom0.stat(getHostPaths(lab).state)) return;
  if (await readOtherBridgeSubnet(dom0, scopeLabToHost(lab), lab.network)) await rm(directory, { recursive: true });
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
    const { hosts } = await (await loadSimulator()).openSimulatedHosts(directory, lab);
    const dom0 = hosts.host(lab.firstHost.name);
    if (!(await dom0.stat(getHostPaths(lab).state))) return [];
    const states = await Promise.all(lab.guests.map((guest) => getDrivers(lab).hypervisor.readState(dom0, guest)));
    return [{ ...row, state: states.some(isDomainAlive) ? 'running' : 'off' }];
  } catch (error) {
    // A damaged simulation must not hide the real labs.
    return [{ ...row, state: 'unknown', why: `cannot read ${directory}: ${getErrorMessage(error)}` }];
  }
}
