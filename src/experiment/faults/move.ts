import { getAdminOperation, type Fault, buildGuestFaultCommands, getTargetInstance } from './fault.ts';

export const moveResourceFault: Fault = {
  usage: '<resource>',
  description: 'move a resource, or its promoted role, off its current guest, e.g. `move db`',
  expectedEffect: 'the cluster stops or demotes the resource, then starts or promotes it on another guest',
  requires: 'Pacemaker',
  recoversWithoutFencing: true,
  reaction: 'moves',
  randomArgs: [],
  buildCommands: (request) =>
    buildGuestFaultCommands(request, ...getAdminOperation(request, 'ban')(getTargetInstance(request))),
};
