import { type Fault, getTargetGuest } from './fault.ts';
import { getDrivers } from '../../drivers/index.ts';
import { invalidInput } from '../../model/errors.ts';
import { buildPacketDropCommands, renderNftMacSet } from './network.ts';
import { buildProcessThrottleCommands } from './process.ts';
import type { Lab } from '../../config/lab.ts';
import { advise, labCommand } from '../../model/hint.ts';

/**
 * Returns a shell command that prints the fence daemon's PID.
 * @throws InvalidInputError if the lab uses a different fence device
 */
function fenceDaemonPidScript(lab: Lab): string {
  const pid = getDrivers(lab).fencing.daemonPid?.(lab);
  if (pid !== undefined) return pid;
  const message = `this fault requires the "xvm" fence device, but the lab uses "${lab.fencing.device.join(', ')}"`;
  throw invalidInput(
    'lab fault',
    message,
    advise('to slow down an emulated fence device instead, run: ', labCommand('fault', 'device', 'GUEST', 'slow')),
  );
}

/** The faults that affect the fence daemon or a fence device. */
export const fencingFaults = {
  'silent-fencing': {
    usage: '[guest]',
    description: 'drop the requests to the fence daemon from one guest (by default, from all guests)',
    expectedEffect:
      '`lab fence-test` fails; the cluster keeps retrying any fencing operation, ' +
      'and I/O on shared storage blocks until fencing succeeds',
    requires: 'the xvm fence device, and nftables on the host',
    buildCommands(request) {
      const { lab, args } = request;
      // Throws unless the lab uses the xvm fence device.
      fenceDaemonPidScript(lab);
      const sender = args.length > 0 ? `ether saddr ${renderNftMacSet(lab, [getTargetGuest(request)])} ` : '';
      return buildPacketDropCommands(request, 'inet input', [`${sender}udp dport ${lab.fencing.port}`]);
    },
  },
  'slow-fencing': {
    usage: '',
    description: "delay the fence daemon's responses by up to 10 s",
    expectedEffect: '`fence_xvm` and `lab fence-test` take longer; fencing is delayed',
    requires: 'the xvm fence device',
    buildCommands({ lab }) {
      // Throttle the daemon on every host, since any of them may handle a request.
      const hosts = lab.hosts.map(({ name }) => name);
      return buildProcessThrottleCommands(hosts, fenceDaemonPidScript(lab), 10, 1);
    },
  },
  device: {
    usage: '<guest> <how>',
    description:
      "make a guest's fence device misbehave; " +
      'the modes are `late`, `slow`, `stuck`, `lies`, `stays-off`, `dead` and `locked`',
    expectedEffect:
      'fencing is delayed or fails; to see how the fence agent and the cluster react, ' +
      'run `lab fence-test --real` (see docs/guides/fencing.md)',
    requires: 'an emulated fence device (for example, set `fencing.device` to `ipmi` in lab.yaml)',
    buildCommands(request) {
      const { lab, args } = request;
      const guest = getTargetGuest(request);
      const { misbehaviour } = getDrivers(lab).fencing;
      if (!misbehaviour) {
        const deviceNames = lab.fencing.device.join(', ');
        const message = `this fault requires an emulated fence device, but the lab uses "${deviceNames}"`;
        const hint = advise(
          'set fencing.device to an emulated device such as "ipmi" in lab.yaml, or run: ',
          labCommand('fault', 'silent-fencing'),
        );
        throw invalidInput('lab fault device', message, hint);
      }
      const { kinds, argv } = misbehaviour;
      const mode = args[1] ?? '';
      if (!Object.hasOwn(kinds, mode))
        throw invalidInput(
          'lab fault device',
          `unknown failure mode "${mode}"; available modes: ${Object.keys(kinds).join(', ')}`,
        );
      // Omitting the mode restores normal behaviour.
      return { on: [lab.firstHost.name], inject: argv(lab, guest, mode), clear: argv(lab, guest) };
    },
  },
} satisfies Readonly<Record<string, Fault>>;
