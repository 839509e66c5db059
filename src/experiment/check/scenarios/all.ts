import { getDrivers } from '../../../drivers/index.ts';
import type { Lab } from '../../../config/lab.ts';
import type { AgentScenario, ClusterScenario } from '../scenario.ts';
import { metaDataScenario } from './agent/meta-data.ts';
import { missingFilesScenario } from './agent/missing-files.ts';
import { hungServerScenario } from './agent/hangs.ts';
import { undetectedCrashScenario } from './agent/undetected-crash.ts';
import { serverKilledScenario } from './agent/killed.ts';
import { mainProcessDiesScenario } from './agent/main-process-dies.ts';
import { mountBusyScenario } from './agent/mount-busy.ts';
import { inactiveResourceScenario } from './agent/inactive-resource.ts';
import { pidReusedScenario } from './agent/pid-reused.ts';
import { portInUseScenario } from './agent/port-in-use.ts';
import { promoteDemoteScenario } from './agent/promote-demote.ts';
import { promotedDiesScenario } from './agent/promoted-dies.ts';
import { manualRemovalScenario } from './agent/manual-removal.ts';
import { startStopScenario } from './agent/start-stop.ts';
import { startTwiceScenario } from './agent/start-twice.ts';
import { stopPromotedScenario } from './agent/stop-promoted.ts';
import { stopTwiceScenario } from './agent/stop-twice.ts';
import { workerDiesScenario } from './agent/worker-dies.ts';
import { corosyncDiesScenario } from './cluster/corosync-dies.ts';
import { diskErrorsScenario } from './cluster/disk-errors.ts';
import { failoverToEachGuestScenario } from './cluster/each-guest.ts';
import { manualMoveScenario } from './cluster/move.ts';
import { frozenGuestScenario } from './cluster/pause.ts';
import { nodePowerLossScenario } from './cluster/power.ts';
import { networkPartitionScenario } from './cluster/partition.ts';
import { standbyScenario } from './cluster/standby.ts';
import { stopClusterScenario } from './cluster/stop-cluster.ts';
import { failbackScenario } from './cluster/failback.ts';
import { serviceKilledScenario } from './service/killed.ts';
import { leaderPauseScenario } from './service/pause.ts';
import { leaderPowerLossScenario } from './service/power.ts';
import { leaderPartitionScenario } from './service/partition.ts';
import { stopServiceScenario } from './service/stop-cluster.ts';
import { leaderFailbackScenario } from './service/failback.ts';
import { resourceCrashScenario } from './cluster/crash.ts';
import { repeatedCrashScenario } from './cluster/repeated-crash.ts';
import { unplugCableScenario } from './cluster/unplug.ts';
import { stopSingleUnitScenario } from './service/unit-stops.ts';

/** The agent scenarios in run order, keyed by `--only` name. To add one, create its file and list it here. */
export const agentScenarios: Readonly<Record<string, AgentScenario>> = {
  'meta-data': metaDataScenario,
  'inactive-resource': inactiveResourceScenario,
  'start-stop': startStopScenario,
  'stop-twice': stopTwiceScenario,
  'start-twice': startTwiceScenario,
  killed: serverKilledScenario,
  'undetected-crash': undetectedCrashScenario,
  'main-process-dies': mainProcessDiesScenario,
  'worker-dies': workerDiesScenario,
  'manual-removal': manualRemovalScenario,
  'mount-busy': mountBusyScenario,
  'missing-files': missingFilesScenario,
  'pid-reused': pidReusedScenario,
  'port-in-use': portInUseScenario,
  hangs: hungServerScenario,
  'promote-demote': promoteDemoteScenario,
  'stop-promoted': stopPromotedScenario,
  'promoted-dies': promotedDiesScenario,
};

/** The Pacemaker cluster scenarios. This order fences each node of a two-node cluster at least once. */
export const clusterScenarios: Readonly<Record<string, ClusterScenario>> = {
  standby: standbyScenario,
  move: manualMoveScenario,
  'each-guest': failoverToEachGuestScenario,
  crash: resourceCrashScenario,
  'repeated-crash': repeatedCrashScenario,
  unplug: unplugCableScenario,
  power: nodePowerLossScenario,
  failback: failbackScenario,
  pause: frozenGuestScenario,
  'corosync-dies': corosyncDiesScenario,
  'stop-cluster': stopClusterScenario,
  partition: networkPartitionScenario,
  'disk-errors': diskErrorsScenario,
};

/** The scenarios for a service that runs without Pacemaker. */
export const serviceScenarios: Readonly<Record<string, ClusterScenario>> = {
  'stop-cluster': stopServiceScenario,
  'unit-stops': stopSingleUnitScenario,
  killed: serviceKilledScenario,
  unplug: {
    ...unplugCableScenario,
    message: (guest, _, network) => `fails over when ${guest} is disconnected from network ${network}`,
    buildsOn: ['stop-cluster'],
    hint: undefined,
  },
  power: leaderPowerLossScenario,
  failback: leaderFailbackScenario,
  pause: leaderPauseScenario,
  partition: leaderPartitionScenario,
};

/** The pseudo-scenario that predicts failovers and warns about configuration risks. */
export const risksScenarioName = 'risks';

/** The `--only` name that selects all agent scenarios. */
export const agentScenarioGroupName = 'agents';

/** The pseudo-scenario that reports a cluster as unhealthy before any fault. It is part of every run. */
export const initialHealthScenarioName = 'initial-health';

/** Returns the valid `--only` values for a lab. */
export const listScenarioNames = (lab: Lab): readonly string[] =>
  getDrivers(lab).cluster.service
    ? Object.keys(serviceScenarios)
    : [...Object.keys(agentScenarios), ...Object.keys(clusterScenarios), risksScenarioName, agentScenarioGroupName];
