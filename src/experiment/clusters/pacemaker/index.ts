import { sh } from '../../../model/sh.ts';
import type { ClusterTestAdapter } from '../cluster-tools.ts';
import type { ClusterInspector } from '../inspection.ts';
import { parsePacemakerActionLine } from './actions.ts';
import { pacemakerAdminScripts, banByAttributeScripts } from './administration.ts';
import { parsePacemakerEvent } from './events.ts';
import { readNodeHealth } from './health.ts';
import { readFencingFailure } from './failed-fencing.ts';
import { readFailoverSettings } from './failover-settings.ts';
import { forecastFailovers } from './forecast.ts';
import { mergePacemakerReadings, readPacemakerGuestState } from './probes.ts';
import { readCibWithStatus, listUserResources } from './resources.ts';
import { readPacemakerRisks } from './risks.ts';
import { explainInactiveResource } from './scheduler.ts';

const inspection: ClusterInspector = {
  fences: true,
  recoversWithinMs: 10_000,
  // Pacemaker reports when it is idle.
  stabilityWindowMs: 0,
  resources: async (node) => listUserResources(await readCibWithStatus(node)),
  read: readPacemakerGuestState,
  mergeReadings: mergePacemakerReadings,
  readRisks: readPacemakerRisks,
  forecast: forecastFailovers,
  explain: explainInactiveResource,
  readFencingFailure,
  readFailoverSettings,
  readNodeHealth,
  cleanUp: sh('crm_resource --cleanup && crm_resource --wait'),
  // Every node has the #uname attribute.
  banEverywhere: ({ id }) => banByAttributeScripts('#uname', { id: `lab-check-${id}`, rsc: id }),
};

/** Lets experiments observe and disrupt a Pacemaker cluster, whether or not `lab` created it. */
export const pacemakerTestAdapter: ClusterTestAdapter = {
  parseEvent: parsePacemakerEvent,
  parseAction: parsePacemakerActionLine,
  administration: pacemakerAdminScripts,
  inspection,
  hasLostLinks: async (guest) => /\sdisconnected$/m.test((await guest.read(['corosync-cfgtool', '-s'])).stdout),

  // `stonith_admin --fence` powers a node off.
  // The default timeout of two minutes is too short for a slow host, so `-t` sets 600 s.
  fence: (node, operation) => ['stonith_admin', operation === 'off' ? '--fence' : '--reboot', node, '-t', '600'],
};
