import { getDefaultHypervisorName } from '../../drivers/index.ts';
import { parseDom0State, readXenToolstack } from '../../facts/dom0.ts';
import type { Lab } from '../../config/lab.ts';
import { LabError } from '../../model/errors.ts';
import { parseHostLocation } from '../../labs/host-location.ts';
import type { HostProvider } from '../../labs/place.ts';

/** Loads the simulator on demand because it is large. */
const loadSimulator = () => import('#simulator');

/** Returns DIR from `--host simulated:DIR`. Never empty in practice, as only simulated hosts use this provider. */
function getSimulatorDirectory({ firstHost: host }: Lab): string {
  const where = parseHostLocation(host.at, host.name);
  return where.is === 'simulated' ? where.directory : '';
}

/** Whether a `--host` value names a simulated host that already exists. Opening one that does not would create it. */
export async function isExistingSimulatedHost(at: string | undefined): Promise<boolean> {
  const where = parseHostLocation(at, '--host');
  return where.is === 'simulated' && (await loadSimulator()).readXenCapabilities(where.directory) !== undefined;
}

/** No sandbox has xm, so a simulated xm dom0 gets the same checks as the user's own. */
// eslint-disable-next-line no-restricted-syntax -- see above
const getOwnership = (toolstack: string | undefined) => (toolstack === 'xm' ? { usersHosts: true as const } : {});

/** Provides a simulated host whose state is stored in a directory: `--host simulated:DIR`. */
export const simulatedHostProvider: HostProvider = {
  async find(lab) {
    const { openSimulatedHosts, readXenCapabilities } = await loadSimulator();
    const capabilities = readXenCapabilities(getSimulatorDirectory(lab));
    // A new simulated host is created with whichever hypervisor lab.yaml requires.
    if (capabilities === undefined) return { ...getOwnership(lab.toolstack), unreachableHosts: new Map() };
    const { hosts } = await openSimulatedHosts(getSimulatorDirectory(lab), lab);
    // eslint-disable-next-line no-restricted-syntax -- the simulator always knows its host by this name
    const toolstack = await readXenToolstack(hosts.host('dom0'));
    return {
      ...getOwnership(toolstack),
      toolstack,
      hypervisor: getDefaultHypervisorName(parseDom0State(capabilities) !== 'no dom0'),
      unreachableHosts: new Map(),
    };
  },
  open: async (lab, { observe }) =>
    (await loadSimulator()).openSimulatedHosts(getSimulatorDirectory(lab), lab, observe),
  buildProxyCommand() {
    throw new LabError('simulated guests are not reachable over SSH');
  },
};
