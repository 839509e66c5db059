import { type Fault, buildGuestFaultCommands, parseProcessNameArgument } from './fault.ts';
import { quoteArgv } from '../../util/quote.ts';
import { sh } from '../../model/sh.ts';
import signalScript from './signal.sh';

export const killProcessFault: Fault = {
  usage: '<guest> <process>',
  isPermanent: true,
  description: 'kill processes by name, e.g. `kill-process molly pacemakerd`',
  expectedEffect: 'systemd or the cluster restarts the processes; if corosync is killed, the cluster fences the guest',
  reaction: 'moves',
  randomArgs: ['corosync'],
  buildCommands: (request) =>
    buildGuestFaultCommands(request, quoteArgv(sh(signalScript, 'KILL', 'Z', parseProcessNameArgument(request)))),
};
