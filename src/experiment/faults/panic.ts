import { type Fault, getTargetGuest, buildGuestFaultCommands } from './fault.ts';
import { sh } from '../../model/sh.ts';
import waitForPingLossScript from './wait-for-ping-loss.sh';

export const kernelPanicFault: Fault = {
  usage: '<guest>',
  requiresVm: true,
  isPermanent: true,
  description: 'trigger a kernel panic in a guest',
  expectedEffect:
    'the guest stops responding and the cluster fences it; on Xen, the host restarts the guest before it is fenced',
  reaction: 'moves',
  randomArgs: [],
  // Delay the panic by three seconds so that ssh can return first. Redirect the output, or ssh would wait for it to
  // close.
  buildCommands(request) {
    const { host, address } = getTargetGuest(request);
    const effectCheck = {
      on: host,
      argv: sh(waitForPingLossScript, address),
      otherwise: 'the guest is still responding',
    };
    return {
      ...buildGuestFaultCommands(request, '(sleep 3; echo c > /proc/sysrq-trigger) > /dev/null 2>&1 &'),
      effectCheck,
    };
  },
};
