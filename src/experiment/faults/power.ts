import { invalidInput } from '../../model/errors.ts';
import { type Fault, getTargetGuest, buildGuestFaultCommands, type FaultRequest, type FaultCommands } from './fault.ts';
import { sh } from '../../model/sh.ts';
import waitForPingLossScript from './wait-for-ping-loss.sh';
import { getDrivers } from '../../drivers/index.ts';

/** Builds fault commands that change the state of the target guest's domain, such as `pause` and `resume`. */
function buildDomainFaultCommands(
  request: FaultRequest,
  inject: 'pause' | 'destroy',
  clear: 'resume' | 'start',
): FaultCommands {
  const guest = getTargetGuest(request);
  const { argv } = getDrivers(request.lab).hypervisor;
  return { on: [guest.host], inject: argv(inject, guest), clear: argv(clear, guest) };
}

/** The faults that stop a whole guest. */
export const powerFaults = {
  power: {
    usage: '<guest>',
    description: 'power off a guest or a sandbox host, e.g. `power host2`',
    expectedEffect: 'the cluster fences the guest and moves its resources',
    halts: true,
    reaction: 'moves',
    randomArgs: [],
    buildCommands(request) {
      const { lab, args, cutHostPower } = request;
      const host = lab.hosts.find(({ name }) => name === args[0]);
      // If a guest and a host share the name, the guest takes precedence.
      if (!host || lab.guests.some(({ name }) => name === host.name))
        return buildDomainFaultCommands(request, 'destroy', 'start');
      const message = `cannot power off host ${args.join(' ')}, because it is not a sandbox host`;
      if (!cutHostPower) throw invalidInput('lab fault', message, 'power it off manually');
      const { on, argv } = cutHostPower(host.name);
      // There is no `clear` command because only `lab up` can restart the host.
      return { on: [on], inject: argv };
    },
  },
  pause: {
    usage: '<guest>',
    description: 'freeze a guest so that it stops responding without releasing any locks it holds',
    expectedEffect: 'the cluster fences the guest',
    halts: true,
    reaction: 'moves',
    randomArgs: [],
    buildCommands: (request) => buildDomainFaultCommands(request, 'pause', 'resume'),
  },
  panic: {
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
  },
} satisfies Readonly<Record<string, Fault>>;
