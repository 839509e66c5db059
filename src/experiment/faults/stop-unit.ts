import { toFullUnitName } from '../../drivers/clusters/units.ts';
import { invalidInput } from '../../model/errors.ts';
import { getAdminOperation, type Fault, buildGuestFaultCommands } from './fault.ts';

export const stopUnitFault: Fault = {
  usage: '<guest> <unit>',
  description: 'stop one systemd unit of a non-Pacemaker service and keep it stopped, e.g. `stop-unit k1 haproxy`',
  expectedEffect: 'the service recovers, usually on another guest',
  requires: '`cluster.units`',
  recoversWithoutFencing: true,
  idArgCount: 2,
  reaction: 'restarts',
  buildCommands(request) {
    const { units = [] } = request.lab.cluster;
    const [, unit = ''] = request.args;
    if (!units.map(toFullUnitName).includes(toFullUnitName(unit)))
      throw invalidInput(
        'lab fault stop-unit',
        `unknown unit "${unit}"; cluster.units in lab.yaml lists ${units.join(', ') || 'no units'}`,
      );
    return buildGuestFaultCommands(request, ...getAdminOperation(request, 'stopUnit')(unit));
  },
};
