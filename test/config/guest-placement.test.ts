import { expect, test } from 'vitest';
import { createResolver } from '../lab-resolver.ts';

test("a guest is always placed on one of the lab's hosts, whatever a host reports", () => {
  // Guest locations come from the hosts' Pacemaker configuration. `local` is the machine that runs lab.
  const places = new Map([
    ['molly', 'local'],
    ['frederick', 'host2'],
  ]);
  const lab = createResolver('hypervisor: kvm\nguests: {molly: {}, frederick: {}}', 'lab.yaml')({ hosts: 2, places });
  expect(lab.guests.map(({ host }) => host)).toEqual(['host1', 'host2']);
});
