import type { Lab } from '../../../config/lab.ts';
import { Foreign } from '../../../model/errors.ts';
import type { Reader } from '../../../model/host.ts';
import { type HypervisorDriver, isStopped } from '../hypervisor-driver.ts';
import { libvirtChecks } from '../libvirt/checks.ts';
import { libvirtOfXen as libvirt } from '../libvirt/connection.ts';
import { hostPackages, libvirtDriver, libvirtHost } from '../libvirt/driver.ts';
import { dom0Answers, freeMemoryOf, xenDriver, xenHost } from '../xen.ts';

/** Xen with libvirt. lab does not start guests with xl, because fence_virtd does not see domains that xl started. */
export const xenLibvirt: HypervisorDriver = {
  ...libvirtDriver(libvirt, {
    freeMemory: (host) => freeMemoryOf(host, ['xl', 'info']),
    refuseUnknown: refuseDomainsOfXl,
  }),
  ...xenDriver('xl'),
  host: (spec) => ({ ...xenHost, ...libvirtHost(spec) }),
  sandbox: 'machine',
  packages: (lab) => [
    'xen-system-amd64',
    'libvirt-daemon-system',
    'libvirt-clients',
    'libvirt-daemon-driver-xen',
    'qemu-system-xen',
    ...hostPackages(lab),
  ],
  checks: (lab) => [dom0Answers(lab), ...libvirtChecks(lab, libvirt, 'libvirt-daemon-driver-xen', xenLibvirt)],

  /**
   * With `mode='native'`, a guest reads the processor's clock directly.
   * Otherwise Xen may trap each read, and a boot takes an eighth longer.
   */
  defaultDomainFile: async (_readers, { image, network }) => `<domain type='xen'>
  <name>Default</name>
  <uuid>${image.uuid}</uuid>
  <memory unit='MiB'>256</memory>
  <vcpu>1</vcpu>
  <bootloader>pygrub</bootloader>
  <os>
    <type arch='x86_64' machine='xenpv'>linux</type>
  </os>
  <clock offset='utc'>
    <timer name='tsc' mode='native'/>
  </clock>
  <on_poweroff>destroy</on_poweroff>
  <on_reboot>restart</on_reboot>
  <on_crash>restart</on_crash>
  <devices>
    <interface type='bridge'>
      <mac address='${network.mac}'/>
      <source bridge='${network.bridge}'/>
    </interface>
    <console type='pty'>
      <target type='xen' port='0'/>
    </console>
  </devices>
</domain>
`,
};

/**
 * libvirt does not list a domain that somebody started with `xl create`, and cannot start a guest with the same name.
 * @throws Foreign if there is such a domain
 */
async function refuseDomainsOfXl(dom0: Reader, lab: Lab): Promise<void> {
  // `cards` reads `xl list`, which shows all running domains. `states` has the domains that libvirt knows.
  const [running, states] = await Promise.all([xenLibvirt.cards(dom0), libvirt.states(dom0)]);
  const startedByXl = lab.guests.find(({ name }) => running.has(name) && isStopped(states.get(name)));
  if (!startedByXl) return;
  throw new Foreign(
    `${startedByXl.name} was started with xl, and has the name of a guest: ` +
      'libvirt does not see it, so it cannot be fenced',
    `stop it, then run lab up again: xl shutdown ${startedByXl.name}`,
  );
}
