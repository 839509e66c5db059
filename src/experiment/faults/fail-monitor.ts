import { getAdminOperation, type Fault, buildGuestFaultCommands, getTargetInstance } from './fault.ts';

export const failMonitorFault: Fault = {
  usage: '<resource>',
  description: 'mark a running resource as failed',
  expectedEffect: 'the cluster restarts the resource',
  requires: 'Pacemaker',
  recoversWithoutFencing: true,
  breaksResource: true,
  reaction: 'restarts',
  randomArgs: [],
  buildCommands: (request) =>
    buildGuestFaultCommands(request, ...getAdminOperation(request, 'fail')(getTargetInstance(request))),
};
