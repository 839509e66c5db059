import type { Lab } from '../../config/lab.ts';
import { getDrivers } from '../../drivers/index.ts';
import { parseLab } from '../../labs/parse-lab.ts';
import { getXenVmMemoryMiB } from './dom0/domain.ts';

/**
 * Returns the lab that runs directly on the sandbox hosts. With Xen, this is an outer KVM lab whose only guest is
 * the dom0. Otherwise it is `lab` itself.
 */
export function getOuterSandboxLab(lab: Lab): Lab {
  if (getDrivers(lab).hypervisor.sandbox !== 'vm') return lab;
  const text = `name: "${lab.name}"
hypervisor: kvm
guests: { xen: { vcpus: 2 } }
disks: { guests: { size: 200G } }
network: { internet: false }
cluster: { stack: none }
`;
  const outer = parseLab(text, 'the lab of dom0');
  // Set the name and memory after parsing because lab.yaml validation would reject them.
  const guests = outer.guests.map((guest) => ({
    ...guest,
    name: lab.firstHost.name,
    memoryMiB: getXenVmMemoryMiB(lab),
  }));
  // List the dom0 in `existing` because kvm/snapshots.ts rejects a lab with a missing guest.
  const { machine, ownsHosts, archive } = lab;
  return { ...outer, guests, machine, ownsHosts, archive, existing: [lab.firstHost.name] };
}
