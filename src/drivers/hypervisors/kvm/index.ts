import { HOST_LABS_DIRECTORY } from '../../../config/paths.ts';
import { hostReachableCheck } from '../../checks/addresses.ts';
import { okResult } from '../../checks/check.ts';
import { readCpuArchitecture, findArchitectureProblem } from '../../../facts/cpu-architecture.ts';
import { requireCondition } from '../../../steps/task.ts';
import { listBootFilePaths } from '../boot-files.ts';
import { createDomainLifecycle, type DomainOperations } from '../domains.ts';
import type { HypervisorDriver } from '../hypervisor-driver.ts';
import { listLibvirtChecks } from '../libvirt/checks.ts';
import { libvirtClient } from '../libvirt/connection.ts';
import { listCommonHostPackages } from '../host-packages.ts';
import { libvirtBaseDriver, libvirtDomainOperations } from '../libvirt/driver.ts';
import { ensureLibvirtBridge, planFormerLibvirtBridgeRemoval } from './bridge.ts';
import { renderBaseDomainXml } from './base-domain.ts';
import { isKvmDomainXml } from './emulation.ts';
import { kvmMigrateCommand } from './migrate.ts';
import { createKvmSnapshotter } from './snapshots.ts';
import { kvmUsableCheck, readEmulationReason } from './accelerator.ts';
import { labCommand, type Hint } from '../../../model/hint.ts';

/**
 * Returns the factory for the step that checks the host's CPU.
 * @param containerCommand - creates the lab with containers; undefined if the guests already are containers
 */
export const requireSupportedHostCpu =
  (containerCommand: Hint | undefined): HypervisorDriver['ensureHostReady'] =>
  (on, canUseContainers) =>
    requireCondition('Check that the host can run guests', async ({ host }) => {
      const vms = { containerCommand: canUseContainers ? containerCommand : undefined };
      const problem = findArchitectureProblem(await readCpuArchitecture(host), containerCommand ? vms : undefined);
      return problem && { ...problem, message: `${on} cannot run this lab: ${problem.message}` };
    });

/** Creates a KVM driver, which uses QEMU emulation on hosts without KVM. Containers pass a different `tool`. */
export function createKvmDriver(tool: DomainOperations): HypervisorDriver {
  const driver = { ...createDomainLifecycle(tool), ...libvirtBaseDriver };
  return {
    ...driver,
    host: ({ name }) => ({
      runDirectory: '/run',
      sshKeyType: 'ed25519',
      addressOnBridge: true,
      domainFiles: `${HOST_LABS_DIRECTORY}/${name}/domains`,
      name: 'host',
      consoles: '/var/log/libvirt/qemu',
      disks: 'vd',
      // In milliseconds. Emulated guests stall for longer than corosync's default of 3000 allows. KVM guests use
      // the same value, because a host may gain or lose KVM later.
      token: 5000,
    }),
    sandbox: 'host',
    ensureHostReady: requireSupportedHostCpu(labCommand('up', '--host', 'ssh://HOST', '--hypervisor', 'container')),
    packages: (lab) => [
      'libvirt-daemon-system',
      'libvirt-clients',
      'qemu-system-x86',
      'qemu-utils',
      'perl-base',
      ...listCommonHostPackages(lab),
      // libvirt needs these packages for the bridges that lab creates.
      ...(lab.hasSharedHosts ? [] : ['dnsmasq-base', 'iptables']),
    ],
    checks: (lab) => [
      hostReachableCheck(lab, async (host) =>
        okResult(`reachable, hostname ${(await host.read(['uname', '-n'])).stdout.trim()}`),
      ),
      kvmUsableCheck(lab),
      ...listLibvirtChecks(lab, driver),
    ],
    ensureBridge: ensureLibvirtBridge,
    planFormerBridgeRemoval: planFormerLibvirtBridgeRemoval,

    modules: ['virtio_pci', 'virtio_blk', 'virtio_net', 'virtio_rng', 'button'],
    bootFiles: listBootFilePaths,
    defaultDomainFile: renderBaseDomainXml,

    async accelerator(host, lab) {
      // A guest restored from a snapshot runs as it was saved, whatever its definition says.
      const definitions = await libvirtClient.readDefinitions(host, 'running');
      const domains = lab.guests.flatMap(({ name }) => definitions.get(name)?.xml ?? []);
      if (domains.length === 0) return undefined;
      return domains.every(isKvmDomainXml) ? 'kvm' : 'emulation';
    },
    readEmulationReason,
    migrate: kvmMigrateCommand,
    snapshots: createKvmSnapshotter,
  };
}

export const kvmDriver = createKvmDriver(libvirtDomainOperations);
