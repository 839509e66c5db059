import { type Guest, type Lab, scopeLabToHost } from '../../src/config/lab.ts';
import { ensureAcceleratorChosen } from '../../src/drivers/hypervisors/kvm/accelerator.ts';
import { libvirtClient } from '../../src/drivers/hypervisors/libvirt/connection.ts';
import { ensureLibvirtDomainDefined } from '../../src/drivers/hypervisors/libvirt/driver.ts';
import { getXlGuestUnitName, xlGuestUnitTimeoutMs } from '../../src/drivers/hypervisors/xen-xl/guest-unit.ts';
import { ensureXlGuestUnit } from '../../src/drivers/hypervisors/xen-xl/index.ts';
import { $ } from '../../src/model/change.ts';
import type { Step } from '../../src/model/step.ts';
import { chapter, type RecipeBuilder } from '../../src/steps/chapter.ts';
import { createGuestFileLister } from '../5-guest-configuration.ts';
import { addGuestSetupSteps } from '../guests/setup.ts';
import { ensureGuestBooted, isBootStepFor } from '../guests/start.ts';
import { ensureGuestMatchesConfig } from '../guests/config-drift.ts';

/** Boots each guest with xl or libvirt, then checks its MAC address, hostname, IP address and files. */
export const bootChapter = chapter('6', 'Boot', (lines, lab: Lab) => {
  const { on, forEach } = lines;

  // "Boot each domain one at a time"
  // The guests are already configured, so they can boot in parallel.
  const boots =
    lab.toolstack === 'xl' ? addXlBootSteps(lines, lab, lab.guests) : addLibvirtBootSteps(lines, lab, lab.guests);

  // "make sure /etc/sysconfig/network-scripts/ifcfg-eth0 has a MAC address matching"
  // Each check depends only on its guest's boot, so a mismatched running guest is rejected before anything changes.
  const listFiles = createGuestFileLister(lab);
  const checks = forEach(lab.guests, (guest) =>
    on(guest.name).step('verify', ensureGuestMatchesConfig(lab, guest, listFiles(guest)), {
      after: boots.filter(isBootStepFor(guest)),
    }),
  );

  // Not in the cookbook: apply `mounts` and `setup` from lab.yaml.
  addGuestSetupSteps(lines, lab, [...boots, ...checks]);
});

/** Boots guests with xl. Each runs in a systemd unit so that it outlives the login session that started it. */
export function addXlBootSteps({ on, forEach }: RecipeBuilder, lab: Lab, guests: readonly Guest[]): readonly Step[] {
  forEach(guests, (guest) =>
    on(guest.host).step('define', ensureXlGuestUnit(lab, guest, $`xl create ${guest.domainFile}`)),
  );
  return forEach(guests, (guest) => {
    const start = { ...$`systemctl start ${getXlGuestUnitName(guest)}`, timeoutMs: xlGuestUnitTimeoutMs };
    return on(guest.host).step('boot', ensureGuestBooted(lab, guest, start, guests));
  });
}

/** Boots VMs or containers with libvirt, which reads a domain config file only during `virsh define`. */
export function addLibvirtBootSteps(
  { on, onEach, forEach }: RecipeBuilder,
  lab: Lab,
  guests: readonly Guest[],
): readonly Step[] {
  // Not in the cookbook: use KVM if it works at this moment, and QEMU emulation otherwise.
  const hosts = lab.hosts.filter(({ name }) => guests.some(({ host }) => host === name));
  if (lab.hypervisor === 'kvm')
    onEach(hosts).step('kvm', ({ name }) => ensureAcceleratorChosen(scopeLabToHost(lab, name), guests));
  forEach(guests, (guest) => on(guest.host).step('define', ensureLibvirtDomainDefined(lab, guest)));
  return forEach(guests, (guest) =>
    on(guest.host).step(
      'boot',
      ensureGuestBooted(lab, guest, $`${libvirtClient.virshArgv('start', guest.name)}`, guests),
    ),
  );
}
