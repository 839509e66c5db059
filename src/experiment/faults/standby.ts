import { getAdminOperation, type Fault, buildGuestFaultCommands } from './fault.ts';

export const standbyFault: Fault = {
  usage: '<guest>',
  description: 'put a node in standby',
  expectedEffect: "the cluster moves the node's resources to other nodes",
  requires: 'Pacemaker',
  recoversWithoutFencing: true,
  reaction: 'moves',
  randomArgs: [],
  buildCommands: (request) => buildGuestFaultCommands(request, ...getAdminOperation(request, 'standby')),
};
