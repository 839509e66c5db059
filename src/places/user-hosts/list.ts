import type { Lab, LabHost } from '../../config/lab.ts';
import { getHostPaths } from '../../config/paths.ts';
import { isDomainAlive } from '../../drivers/hypervisors/hypervisor-driver.ts';
import { getDrivers } from '../../drivers/index.ts';
import { readDiskUsage } from '../../facts/disk-usage.ts';
import { localChannel } from '../../hosts/channel.ts';
import { HostConnectionPool } from '../../hosts/connection-pool.ts';
import { openSshWithDeadline } from '../../hosts/ssh.ts';
import { getStoredLabConfig } from '../../labs/find-lab.ts';
import { getSshLogin, parseHostLocation } from '../../labs/host-location.ts';
import { parseSelectedLabFile } from '../../labs/lab-file.ts';
import { type LabListing, type ListedLab, toListedLab, toUnknownLabs } from '../../labs/list.ts';
import { type LabRegistryEntry, readLabRegistry } from '../../labs/registry.ts';
import type { HostAccessOptions } from '../../labs/session.ts';
import type { HostPool } from '../../model/host.ts';
import { flatMapAsync } from '../../util/async-arrays.ts';
import { runThenCloseHosts } from '../run-then-close.ts';

/** Reads the labs that the registry has on the user's hosts. */
export async function listLabsOnUserHosts(access: HostAccessOptions, deadline: AbortSignal): Promise<LabListing> {
  const entries = readLabRegistry(access.env).filter(({ isSandbox }) => !isSandbox);
  const read = (entry: LabRegistryEntry) =>
    readLabOnUserHosts(entry, access, deadline).catch((error: unknown) => toUnknownLabs([entry], error, deadline));
  return { labs: await flatMapAsync(entries, read), others: [] };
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
    const [states, sizes] = await Promise.all([Promise.all(reads), readDiskUsage(first, files)]);
    if (!(await first.stat(getHostPaths(lab).state))) return [];
    const disk = [...sizes.values()].reduce((sum, size) => sum + size, 0);
    return [{ ...toListedLab(entry), state: states.some(isDomainAlive) ? 'running' : 'off', disk }];
  });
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
