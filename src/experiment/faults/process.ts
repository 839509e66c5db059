import {
  type Fault,
  buildGuestFaultCommands,
  getTargetGuest,
  parseFaultArgument,
  type FaultRequest,
  type FaultCommands,
} from './fault.ts';
import { quoteArgv } from '../../model/quote.ts';
import { sh } from '../../model/sh.ts';
import signalScript from './signal.sh';
import type { HostName } from '../../model/host.ts';

/**
 * Returns the process name that follows the guest argument, truncated to the kernel's 15-character limit.
 * @throws InvalidInputError
 */
const parseProcessNameArgument = ({ args }: FaultRequest): string =>
  parseFaultArgument(args[1], /^\w[\w.-]*$/, 'a process name').slice(0, 15);

/**
 * Builds fault commands that repeatedly suspend and resume a process on each host.
 * @param pidScript - a shell command that prints the PID
 */
export const buildProcessThrottleCommands = (
  on: readonly HostName[],
  pidScript: string,
  stopSeconds: number,
  runSeconds: number,
): FaultCommands => ({
  on,
  // `kill -0` only checks that the process exists.
  inject: ['sh', '-c', `kill -0 $(${pidScript})`],
  whileActive: [
    'sh',
    '-c',
    `pid=$(${pidScript}); while kill -STOP $pid && ` +
      `sleep ${stopSeconds} && kill -CONT $pid; do sleep ${runSeconds}; done`,
  ],
  clear: ['sh', '-c', `kill -CONT $(${pidScript})`],
});

/** The faults that affect a guest's processes, or the CPU time and clock that they depend on. */
export const processFaults = {
  'stop-process': {
    usage: '<guest> <process>',
    description: 'suspend processes by name, e.g. `stop-process molly corosync`',
    expectedEffect:
      'the cluster restarts the affected resource, or fences the guest if corosync or Pacemaker stops responding',
    reaction: 'moves',
    randomArgs: ['corosync'],
    buildCommands: (request) =>
      buildGuestFaultCommands(
        request,
        quoteArgv(sh(signalScript, 'STOP', 'TZ', parseProcessNameArgument(request))),
        `pkill -CONT -x ${parseProcessNameArgument(request)}`,
      ),
  },
  'kill-process': {
    usage: '<guest> <process>',
    isPermanent: true,
    description: 'kill processes by name, e.g. `kill-process molly pacemakerd`',
    expectedEffect:
      'systemd or the cluster restarts the processes; if corosync is killed, the cluster fences the guest',
    reaction: 'moves',
    randomArgs: ['corosync'],
    buildCommands: (request) =>
      buildGuestFaultCommands(request, quoteArgv(sh(signalScript, 'KILL', 'Z', parseProcessNameArgument(request)))),
  },
  starve: {
    usage: '<guest>',
    requiresVm: true,
    description: 'limit a guest to 10% of its CPU time, as on an overloaded host',
    expectedEffect: 'everything in the guest slows down; corosync warns that it was not scheduled',
    requires: 'a KVM host',
    buildCommands(request) {
      const guest = getTargetGuest(request);
      return buildProcessThrottleCommands(
        [guest.host],
        `cat ${request.lab.firstHost.runDirectory}/libvirt/qemu/${guest.name}.pid`,
        0.9,
        0.1,
      );
    },
  },
  clock: {
    usage: '<guest> <seconds>',
    requiresVm: true,
    options: { '--back': 'shift the clock backwards' },
    description: "shift a guest's clock, e.g. `clock molly 3600`",
    expectedEffect: "the guests' clocks disagree; corosync and Pacemaker tolerate this, but databases may not",
    buildCommands(request) {
      const seconds = parseFaultArgument(request.args[1], /^\d+$/, 'a number of seconds');
      const jumpSign = request.options.back ? '-' : '';
      const undoSign = request.options.back ? '' : '-';
      const jump = (sign = '') => `date -s "${sign}${seconds} seconds"`;
      // A reboot corrects the clock and empties /run. `rm` then fails, so clearing the fault does not shift the clock
      // a second time.
      const markerFile = '/run/lab-clock';
      return buildGuestFaultCommands(
        request,
        `touch ${markerFile} && ${jump(jumpSign)}`,
        `rm ${markerFile} && ${jump(undoSign)}`,
      );
    },
  },
} satisfies Readonly<Record<string, Fault>>;
