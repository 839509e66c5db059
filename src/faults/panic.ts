import { type Fault, inGuest } from './fault.ts';

export const panic: Fault = {
  takes: '<guest>',
  ofMachines: true,
  does: 'the kernel of a guest panics',
  see: 'the guest does not answer, and the cluster fences it; a Xen host restarts it even before',
  atRandom: [],
  // The kernel panics after three seconds, so that ssh can return before. ssh would also wait for output that is not closed.
  harm: (asked) => inGuest(asked, '(sleep 3; echo c > /proc/sysrq-trigger) > /dev/null 2>&1 &'),
};
