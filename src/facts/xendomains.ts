import { LabError } from '../model/errors.ts';
import type { Reader } from '../model/host.ts';
import { dom0StateOf } from './dom0.ts';

/**
 * Checks that lab can call virsh on a host without stopping the guests of others. libvirtd.service has
 * `Conflicts=xendomains.service` (Debian 12 and 13), and any virsh starts libvirtd through its socket. systemd then
 * stops xendomains, which saves or shuts down every domain of the host.
 * @throws LabError if the host is a dom0 on which xendomains is active and libvirtd is not, or if systemd does not tell
 */
export async function assertLibvirtIsSafe(host: Reader): Promise<void> {
  const [dom0, systemd, units] = await Promise.all([
    dom0StateOf(host),
    host.stat('/run/systemd/system'),
    host.read(['systemctl', 'is-active', 'xendomains.service', 'libvirtd.service']),
  ]);
  if (dom0 === 'no dom0' || !systemd) return;
  const [xendomains, libvirtd] = units.stdout.trim().split('\n');
  if (xendomains === undefined || libvirtd === undefined)
    throw new LabError(
      `systemd on ${host.name} does not tell whether xendomains is active: ${units.stderr.trim()}`,
      'lab must know this, because libvirt would stop the guests of xendomains; try there: systemctl status xendomains',
    );
  if (['inactive', 'failed', 'unknown'].includes(xendomains) || libvirtd === 'active') return;
  throw new LabError(
    `xendomains is active on ${host.name}, and libvirtd is not. lab needs libvirt, but when libvirtd starts, ` +
      'systemd stops xendomains, and this takes all guests of the host down. lab has touched nothing',
    'do not install libvirt or call virsh there; run lab on another machine, with: lab up --hypervisor xen',
  );
}
