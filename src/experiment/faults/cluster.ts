import { type Fault, buildGuestFaultCommands, type FaultRequest, getTargetGuest } from './fault.ts';
import { toFullUnitName } from '../../drivers/clusters/units.ts';
import { invalidInput } from '../../model/errors.ts';
import { getClusterTestAdapter } from '../clusters/index.ts';
import type { ResourceInstance, ClusterAdminScripts } from '../clusters/cluster-tools.ts';
import { assertDefined } from '../../util/assert-defined.ts';
import { getDrivers } from '../../drivers/index.ts';
import { advise, labCommand } from '../../model/hint.ts';

/** Returns the targeted resource instance. Only valid for a resource fault. */
const getTargetInstance = ({ instance }: FaultRequest): ResourceInstance =>
  assertDefined(instance, 'the resource instance');

/** @throws InvalidInputError unless `cluster.units` lists the unit */
function assertUnitListed({ lab }: FaultRequest, fault: string, unit: string): void {
  const { units = [] } = lab.cluster;
  if (!units.map(toFullUnitName).includes(toFullUnitName(unit)))
    throw invalidInput(
      `lab fault ${fault}`,
      `unknown unit "${unit}"; cluster.units in lab.yaml lists ${units.join(', ') || 'no units'}`,
    );
}

/**
 * Returns the cluster stack's implementation of an administrative operation.
 * @throws InvalidInputError if the stack does not support it or the guest is not a cluster node
 */
function getAdminOperation<Key extends keyof ClusterAdminScripts>(request: FaultRequest, key: Key) {
  const { service } = getDrivers(request.lab).cluster;
  const { administration } = getClusterTestAdapter(request.lab);
  if (!administration)
    throw invalidInput(
      'lab fault',
      `this fault requires Pacemaker, but the lab's cluster stack is "${request.lab.cluster.stack}"`,
    );
  const operation = administration[key];
  if (operation === undefined) {
    const message = `this fault requires Pacemaker, but ${service?.name ?? 'the service'} runs as plain systemd units`;
    throw invalidInput(
      'lab fault',
      message,
      advise('to stop the units on one guest, run: ', labCommand('fault', 'stop-cluster', 'GUEST')),
    );
  }
  const { name, cluster } = getTargetGuest(request);
  if (!cluster) throw invalidInput('lab fault', `${name} is not a cluster node`);
  return operation;
}

/** The faults that act on resources and nodes through the cluster stack. */
export const clusterFaults = {
  move: {
    usage: '<resource>',
    description: 'move a resource, or its promoted role, off its current guest, e.g. `move db`',
    expectedEffect: 'the cluster stops or demotes the resource, then starts or promotes it on another guest',
    requires: 'Pacemaker',
    recoversWithoutFencing: true,
    reaction: 'moves',
    randomArgs: [],
    buildCommands: (request) =>
      buildGuestFaultCommands(request, ...getAdminOperation(request, 'ban')(getTargetInstance(request))),
  },
  standby: {
    usage: '<guest>',
    description: 'put a node in standby',
    expectedEffect: "the cluster moves the node's resources to other nodes",
    requires: 'Pacemaker',
    recoversWithoutFencing: true,
    reaction: 'moves',
    randomArgs: [],
    buildCommands: (request) => buildGuestFaultCommands(request, ...getAdminOperation(request, 'standby')),
  },
  'stop-cluster': {
    usage: '<guest>',
    description: 'gracefully stop the cluster stack on a guest',
    expectedEffect: 'resources move to other guests and no node is fenced',
    requires: 'Pacemaker or `cluster.units`',
    recoversWithoutFencing: true,
    reaction: 'moves',
    randomArgs: [],
    buildCommands: (request) => buildGuestFaultCommands(request, ...getAdminOperation(request, 'leave')),
  },
  'stop-unit': {
    usage: '<guest> <unit>',
    description: 'stop one systemd unit of a non-Pacemaker service and keep it stopped, e.g. `stop-unit k1 haproxy`',
    expectedEffect: 'the service recovers, usually on another guest',
    requires: '`cluster.units`',
    recoversWithoutFencing: true,
    idArgCount: 2,
    reaction: 'restarts',
    buildCommands(request) {
      const [, unit = ''] = request.args;
      assertUnitListed(request, 'stop-unit', unit);
      return buildGuestFaultCommands(request, ...getAdminOperation(request, 'stopUnit')(unit));
    },
  },
  'fail-monitor': {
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
  },
  'kill-resource': {
    usage: '<resource> [unit]',
    description: "kill a resource's processes, or only those of one unit in `cluster.units`",
    expectedEffect: 'the next monitor operation fails and the cluster restarts the resource',
    requires: 'Pacemaker or `cluster.units`',
    recoversWithoutFencing: true,
    breaksResource: true,
    reaction: 'restarts',
    randomArgs: [],
    buildCommands(request) {
      const instance = getTargetInstance(request);
      const [, unit] = request.args;
      if (unit !== undefined) assertUnitListed(request, 'kill-resource', unit);
      const isDead = getClusterTestAdapter(request.lab).administration?.isDead?.(instance);
      const otherwise = `the agent still reports ${instance.resource} as running after its processes were killed`;
      return buildGuestFaultCommands(
        request,
        ...getAdminOperation(request, 'kill')(instance, unit),
        isDead === undefined ? undefined : [isDead, otherwise],
      );
    },
  },
} satisfies Readonly<Record<string, Fault>>;
