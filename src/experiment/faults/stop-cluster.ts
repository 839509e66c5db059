import { getAdminOperation, type Fault, buildGuestFaultCommands } from './fault.ts';

export const stopClusterFault: Fault = {
  usage: '<guest>',
  description: 'gracefully stop the cluster stack on a guest',
  expectedEffect: 'resources move to other guests and no node is fenced',
  requires: 'Pacemaker or `cluster.units`',
  recoversWithoutFencing: true,
  reaction: 'moves',
  randomArgs: [],
  buildCommands: (request) => buildGuestFaultCommands(request, ...getAdminOperation(request, 'leave')),
};
