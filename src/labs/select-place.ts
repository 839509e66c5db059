import { hasContainerGuests, type Lab } from '../config/lab.ts';
import { getDrivers, getDefaultHypervisorName } from '../drivers/index.ts';
import { getLabFilePath } from './find-lab.ts';
import { parseHostLocation, type HostLocation } from './host-location.ts';
import { invalidInput } from '../model/errors.ts';
import { isWithin, uplinkSubnet } from '../places/sandbox/host/routes.ts';
import type { ResolvedSession } from './session.ts';
import type { HostDiscoveryResult, HostProvider } from './place.ts';
import { createHypervisorMismatchError, sandboxHostProvider } from '../places/sandbox/provider.ts';
import { simulatedHostProvider } from '../places/simulator/provider.ts';
import { hasDom0Hosts, userHostProvider } from '../places/user-hosts/provider.ts';

/**
 * Selects the provider for a lab's hosts. An `ssh://` target is used directly if it is a Xen dom0; any other server
 * runs a sandbox.
 */
export async function selectHostProvider(
  lab: Lab,
  session: ResolvedSession,
): Promise<{ where: HostLocation; provider: HostProvider }> {
  const where = parseHostLocation(
    lab.firstHost.at,
    session.host === undefined ? getLabFilePath(session.chosen) : '--host',
  );
  if (where.is === 'ssh')
    return { where, provider: (await hasDom0Hosts(lab, session)) ? userHostProvider : sandboxHostProvider };
  return {
    where,
    provider: {
      local: userHostProvider,
      libvirt: userHostProvider,
      sandbox: sandboxHostProvider,
      simulated: simulatedHostProvider,
    }[where.is],
  };
}

/**
 * Checks that the lab's hypervisor and options are supported on its hosts.
 * @param destroys - whether the lab is being destroyed, in which case a hypervisor mismatch is allowed
 * @throws InvalidInputError
 */
export function assertHostsSupportLab(
  lab: Lab,
  discovery: HostDiscoveryResult,
  session: ResolvedSession,
  destroys: boolean,
): void {
  const { hypervisor = lab.hypervisor, isHypervisorFixed } = discovery;
  if (isHypervisorFixed && hypervisor !== lab.hypervisor && !destroys)
    throw createHypervisorMismatchError(lab, hypervisor, session);
  // Never use libvirt on a dom0. On Debian, starting libvirtd makes systemd stop xendomains, which then suspends
  // all of the host's guests to disk. A single virsh call is enough to trigger this.
  if (discovery.hasDom0 && lab.hypervisor !== getDefaultHypervisorName(true))
    throw invalidInput(
      session.hypervisor ? '--hypervisor' : getLabFilePath(session.chosen),
      `cannot use the "${lab.hypervisor}" hypervisor because the host is a Xen dom0`,
      'to create the guests in a sandbox instead, run: lab up --host sandbox',
    );
  const isSandbox = lab.machine !== undefined;
  // `host`: guests run directly on a sandbox host. `vm` (Xen): their host is a VM inside the sandbox host.
  const kind = getDrivers(lab).hypervisor.sandbox;
  if (isSandbox && !kind)
    throw invalidInput(
      getLabFilePath(session.chosen),
      `cannot use the "${lab.toolstack}" toolstack in a sandbox; Xen sandboxes support only "xl"`,
      `use a host that has ${lab.toolstack} (--host ssh://root@HOST) or the simulator (--host simulated:DIR)`,
    );
  if (!isSandbox && hasContainerGuests(lab))
    throw invalidInput(
      '--hypervisor',
      'container guests are supported only in a sandbox',
      'omit --host to use a local sandbox, or pass --host ssh://HOST for a remote sandbox',
    );
  if (kind === 'vm' && lab.machine?.login)
    throw invalidInput(
      '--hypervisor',
      'cannot create a Xen sandbox on a remote server',
      'log in to the server and run lab there',
    );
  const clash = lab.networks.find(({ subnet }) => isWithin([uplinkSubnet], subnet));
  if (clash && isSandbox && kind === 'host' && !destroys)
    throw invalidInput(
      getLabFilePath(session.chosen),
      `cannot use the subnet ${clash.subnet} in a sandbox, whose uplink uses ${uplinkSubnet}`,
      'choose another subnet in lab.yaml',
    );
  if (session.hosts !== undefined && !(isSandbox && kind === 'host'))
    throw invalidInput('--hosts', 'this option requires a KVM sandbox', 'omit --host and --hypervisor');
}
