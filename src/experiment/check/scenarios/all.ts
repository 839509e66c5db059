import { getDrivers } from '../../../drivers/index.ts';
import type { Lab } from '../../../config/lab.ts';
import type { AgentScenario } from '../scenario.ts';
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
import { serviceScenarios } from './service.ts';
import { clusterScenarios } from './cluster.ts';
import { agentScenarioGroupName } from '../../history/scenario-names.ts';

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

/** The pseudo-scenario that predicts failovers and warns about configuration risks. */
export const risksScenarioName = 'risks';

/** The pseudo-scenario that reports a cluster as unhealthy before any fault. It is part of every run. */
export const initialHealthScenarioName = 'initial-health';

/** Returns the valid `--only` values for a lab. */
export const listScenarioNames = (lab: Lab): readonly string[] =>
  getDrivers(lab).cluster.service
    ? Object.keys(serviceScenarios)
    : [...Object.keys(agentScenarios), ...Object.keys(clusterScenarios), risksScenarioName, agentScenarioGroupName];
