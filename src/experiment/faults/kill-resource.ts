import { getClusterTestAdapter } from '../clusters/index.ts';
import { getAdminOperation, type Fault, buildGuestFaultCommands, getTargetInstance } from './fault.ts';

export const killResourceFault: Fault = {
  usage: '<resource>',
  description: "kill a resource's processes",
  expectedEffect: 'the next monitor operation fails and the cluster restarts the resource',
  requires: 'Pacemaker or `cluster.units`',
  recoversWithoutFencing: true,
  breaksResource: true,
  reaction: 'restarts',
  randomArgs: [],
  buildCommands(request) {
    const instance = getTargetInstance(request);
    const isDead = getClusterTestAdapter(request.lab).administration?.isDead?.(instance);
    const otherwise = `the agent still reports ${instance.resource} as running after its processes were killed`;
    return buildGuestFaultCommands(
      request,
      ...getAdminOperation(request, 'kill')(instance),
      isDead === undefined ? undefined : [isDead, otherwise],
    );
  },
};
