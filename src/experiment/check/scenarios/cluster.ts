import type { ClusterScenario } from '../scenario.ts';
import { listGuestsWhereActive } from '../../clusters/instances.ts';
import { listCrashablePrimitives } from '../../clusters/services.ts';
import { isInSubnet, parseSubnet } from '../../../config/addresses.ts';
import { assertDefined } from '../../../util/assert-defined.ts';

/** The highest migration-threshold to test, since each crash has to wait for a monitor. */
const maxCrashes = 5;

/** The Pacemaker cluster scenarios. This order fences each node of a two-node cluster at least once. */
export const clusterScenarios: Readonly<Record<string, ClusterScenario>> = {
  standby: {
    title: 'standby',
    message: (guest, moves) => `${moves} when ${guest} is put in standby`,
    source: 'Pacemaker Explained, "Moving Resources Manually"',
    fault: (guest) => ['standby', guest],
  },
  // Bans only the main server, which shows whether the rest of the service follows it.
  move: {
    title: 'manual move',
    message: (guest, moves) => `${moves} when an administrator bans it from ${guest}`,
    source: 'Pacemaker Explained, "Moving Resources Manually"',
    buildsOn: ['standby'],
    fault: (_, { id }) => ['move', id],
  },
  // The other scenarios let the cluster pick the destination, so a third node might never run the resource.
  'each-guest': {
    title: 'failover to each guest',
    message: (_guest, _moves, target) => `runs on ${target} when all other nodes are in standby`,
    source: 'Pacemaker Explained, "Moving Resources Manually"',
    targets({ anchor: resource }, { nodes, resources, initialView }) {
      const colocated = resources.filter(({ id }) => id === resource.id || resource.partners.includes(id));
      const excluded = [
        ...colocated.flatMap(({ banned }) => banned),
        ...(initialView.standby ?? []),
        ...listGuestsWhereActive(initialView, resource),
      ];
      const others = nodes.filter((node) => !excluded.includes(node));
      // With only one other node, this would duplicate `standby`.
      return resource.isSingle && others.length > 1 ? others : [];
    },
    victims: (target, nodes) => nodes.filter((node) => node !== target),
    buildsOn: ['standby'],
    fault: (guest) => ['standby', guest],
  },
  // The cluster must detect the crash unaided. For a promotable resource, the promoted instance is killed.
  crash: {
    title: 'resource crash',
    message: (guest, _, primitive) => `recovers after ${primitive} crashes on ${guest}`,
    source: 'Pacemaker Explained, "Failure Response"',
    targets: (service) => listCrashablePrimitives(service).map(({ id }) => id),
    fault: (_guest, _service, primitive) => ['kill-resource', primitive],
  },
  'repeated-crash': {
    title: 'repeated crashes',
    message: (guest, moves, primitive) => `${moves} when ${primitive} crashes repeatedly on ${guest}`,
    source: 'Pacemaker Explained, "Moving Resources Due to Failure"',
    targets(service) {
      const limited = listCrashablePrimitives(service).filter(({ threshold }) => threshold !== undefined);
      const ids = limited.flatMap(({ id, threshold = 0 }) => (threshold <= maxCrashes ? id : []));
      // Without a threshold, a crashing resource is not meant to move, so there is nothing to test.
      return ids.length > 0 || limited.length === 0 ? ids : `requires a migration-threshold of ${maxCrashes} or less`;
    },
    buildsOn: ['standby', 'crash'],
    fault: (_guest, _service, primitive) => ['kill-resource', primitive],
    repetitions: (service, primitive) =>
      listCrashablePrimitives(service).find(({ id }) => id === primitive)?.threshold ?? 1,
  },
  // Skips networks that carry a cluster link, since `partition` covers those.
  unplug: {
    title: 'unplugged cable',
    message: (guest, moves, network) => `${moves} when ${guest} is disconnected from network ${network}`,
    source: 'Pacemaker Explained, "Moving Resources Due to Connectivity Changes"',
    hint: 'monitor the network with an ocf:pacemaker:ping clone, and add a location rule based on the ping attribute',
    targets({ resources }, { context: { lab }, observer }) {
      const addresses = observer.addresses.flatMap(({ resource, address }) =>
        resources.some(({ id }) => id === resource) ? address : [],
      );
      const networks = lab.networks.filter(
        ({ subnet, cluster }) =>
          !cluster && addresses.some((address) => isInSubnet(assertDefined(parseSubnet(subnet), 'a subnet'), address)),
      );
      if (networks.includes(lab.networks[0]))
        return 'the virtual IP is on the network that lab needs to reach the guests';
      return networks.length > 0 && lab.hosts.length > 1
        ? 'requires a single-host lab'
        : networks.map(({ name }) => name);
    },
    buildsOn: ['standby'],
    fault: (guest, _, network) => ['unplug', guest, network],
  },
  power: {
    title: 'power loss',
    message: (guest, moves) => `${moves} when ${guest} loses power`,
    source: 'Pacemaker Explained, "Why Is Fencing Necessary?"',
    buildsOn: ['standby'],
    fault: (guest) => ['power', guest],
  },
  // After a power loss, the resource's files are stale and its directories under /run are gone.
  failback: {
    title: 'failback',
    message: (guest) => `can fail back to ${guest} after a power loss`,
    source: 'OCF Resource Agent API 1.1, "start"; file-hierarchy(7): /run is empty after a boot',
    buildsOn: ['standby', 'power'],
    fault: (guest) => ['power', guest],
    followsPrevious: true,
    followUpFaults: (guest, nodes) => nodes.filter((node) => node !== guest).map((node) => ['standby', node]),
  },
  pause: {
    title: 'frozen guest',
    message: (guest, moves) => `${moves} when ${guest} freezes`,
    source: 'Pacemaker Explained, "Why Is Fencing Necessary?"',
    buildsOn: ['standby', 'power'],
    fault: (guest) => ['pause', guest],
  },
  // The guest's servers keep running, with nothing left on the guest to stop them.
  'corosync-dies': {
    title: 'corosync crash',
    message: (guest, moves) => `${moves} when corosync dies on ${guest}`,
    source: 'Pacemaker Explained, "Why Is Fencing Necessary?"',
    buildsOn: ['standby', 'power'],
    fault: (guest) => ['kill-process', guest, 'corosync'],
    // The pause scenario moved the resource, so this one fences the other node.
    followsPrevious: true,
  },
  'stop-cluster': {
    title: 'cluster stack shutdown',
    message: (guest, moves) => `${moves} when the cluster stack stops on ${guest}`,
    source: 'Pacemaker Explained, "Cluster Options": shutdown-lock',
    buildsOn: ['standby'],
    fault: (guest) => ['stop-cluster', guest],
  },
  partition: {
    title: 'network partition',
    message: (_, moves) => `${moves === 'keeps running' ? moves : 'runs on only one guest'} during a network partition`,
    source: 'Pacemaker Explained, "Fencing and Quorum"',
    buildsOn: ['standby', 'power'],
    fault: (guest) => ['cut', guest],
    startsFenceRace: true,
  },
  // Many servers never write and so need not move, but the cluster must not lose the resource.
  'disk-errors': {
    title: 'disk errors',
    message: (guest) => `survives a temporary disk failure on ${guest}`,
    source: 'Pacemaker Explained, "Failure Response"',
    fault: (guest) => ['disk-errors', guest],
    leavesDirty: true,
  },
};
