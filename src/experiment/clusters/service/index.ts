import type { Guest } from '../../../config/lab.ts';
import type { SelfManagedService } from '../../../drivers/clusters/cluster-driver.ts';
import { startUnitsArgv } from '../../../drivers/clusters/service/steps.ts';
import { quoteArgv } from '../../../model/quote.ts';
import { assertDefined } from '../../../util/assert-defined.ts';
import { sh } from '../../../model/sh.ts';
import { pluralize } from '../../../util/text.ts';
import type { ClusterTestAdapter } from '../cluster-tools.ts';
import type { GuestReading, ClusterInspector, TopLevelResource } from '../inspection.ts';
import { showUnitScript, parseUnitProperties, toFullUnitName } from '../../../drivers/clusters/units.ts';
import type { ServiceNodeHealth } from '../../../drivers/clusters/view.ts';
import { healthCheckArgv, parseHealthResult } from '../../../drivers/clusters/service/health.ts';
import { isServiceLeader, buildServiceClusterView } from '../../../drivers/clusters/service/view.ts';
import { parseHealthLogLine } from './events.ts';
import killUnits from './kill-units.sh';
import type { ResourceActivity, ReportedClusterState } from '../../history/cluster-state.ts';

/** With default settings, a Patroni election takes up to 40 s. */
const electionTimeoutMs = 60_000;
/** How long a service may take to become healthy after a fault. A replica may need a full resync. */
const recoveryTimeoutMs = 180_000;

/** keepalived reclaims its virtual IP after one run of its check script and three advertisements. */
const stabilityWindowMs = 7000;

/** `ClusterInspector.inherentSplitBrain`, keyed by a unit that identifies the software. */
const inherentSplitBrainByUnit: Readonly<Record<string, ClusterInspector['inherentSplitBrain']>> = {
  // RFC 5798, section 6.4.2: a backup becomes master as soon as advertisements stop arriving.
  'keepalived.service': {
    scenarios: ['killed', 'partition'],
    why:
      'VRRP has no quorum or fencing, ' +
      'so a keepalived crash or network partition leaves the virtual IP on two guests',
  },
  // "High availability with Redis Sentinel", section "Consistency under partitions".
  'redis-sentinel.service': {
    scenarios: ['stop-cluster', 'unit-stops', 'killed', 'power', 'failback', 'pause', 'partition'],
    why:
      'an isolated or restarted Redis master accepts writes until Sentinel demotes it; ' +
      'set min-replicas-to-write to limit how many writes are lost',
  },
};

/** Creates the adapter that lets experiments observe and disrupt a service that runs without Pacemaker. */
export function createServiceTestAdapter(
  { name, units }: SelfManagedService,
  nodes: readonly Guest[],
): ClusterTestAdapter {
  // systemd refuses to start a unit that has failed several times within seconds.
  const start = (unitNames: readonly string[]) =>
    `${quoteArgv(['systemctl', 'reset-failed', ...unitNames])}; ${quoteArgv(startUnitsArgv(unitNames))}`;
  const stop = (unitNames: readonly string[]) =>
    [quoteArgv(['systemctl', 'stop', ...unitNames]), start(unitNames)] as const;
  return {
    parseEvent: (line, guest) => parseHealthLogLine(name, line, guest),
    administration: {
      leave: stop(units),
      stopUnit: (unit) => stop([unit]),
      kill: (_, unit) => [quoteArgv(sh(killUnits, ...(unit === undefined ? units : [unit]))), start(units)],
    },
    inspection: createServiceInspector(name, units, nodes),
  };
}

/** Models the service as a single resource that is active on the leader. */
function createServiceInspector(name: string, units: readonly string[], nodes: readonly Guest[]): ClusterInspector {
  const resource: TopLevelResource = {
    id: name,
    primitives: [{ id: name }],
    isPromotable: true,
    isSingle: true,
    state: 'has a leader',
    units: units.map(toFullUnitName),
    partners: [],
    colocatedWith: [],
    orderedWith: [],
    banned: [],
    reactsWithinMs: electionTimeoutMs,
  };
  return {
    fences: false,
    recoversWithinMs: recoveryTimeoutMs,
    stabilityWindowMs,
    inherentSplitBrain: resource.units.map((unit) => inherentSplitBrainByUnit[unit]).find(Boolean),
    resources: () => Promise.resolve([resource]),
    async read(guest) {
      const [healthResult, ...unitResults] = await guest.run([
        quoteArgv(healthCheckArgv),
        ...units.map(showUnitScript),
      ]);
      const health = parseHealthResult(assertDefined(healthResult, 'the health check result'), guest.name, nodes);
      const unitStates = unitResults.map((result, n) => ({
        ...parseUnitProperties(result),
        unit: `the unit ${assertDefined(units[n], 'a unit')}`,
      }));
      const off = unitStates.flatMap(({ unit, isOff, isEnabled, state }) => {
        if (!isOff) return [];
        return isEnabled
          ? `${unit} is ${state} on ${guest.name}`
          : `${unit} is not running on ${guest.name} and is not enabled at boot`;
      });
      const changing = unitStates.flatMap(({ unit, state }) =>
        state.endsWith('activating') ? `${unit} is ${state} on ${guest.name}` : [],
      );
      const restarted = unitStates.flatMap(({ unit, restarts }) =>
        restarts > 0 ? `${unit} has restarted ${pluralize(restarts, 'time')} on ${guest.name}` : [],
      );
      const out = off.join('; ') || undefined;
      return { activity: { [name]: toActivity(health) }, health, out, units: { changing, restarted } };
    },
    mergeReadings: (readings) => mergeServiceReadings(name, readings),
  };
}

function toActivity(health: ServiceNodeHealth): ResourceActivity {
  if (health.is === 'unclear') return { is: 'unknown', why: health.message };
  return { is: isServiceLeader(health) ? 'active' : 'inactive' };
}

function mergeServiceReadings(name: string, readings: ReadonlyMap<string, GuestReading>): ReportedClusterState {
  const healthResults = [...readings.values()].flatMap(({ health }) =>
    health && health.is !== 'unclear' ? health : [],
  );
  const units = [...readings.values()].flatMap((reading) => reading.units ?? []);
  const { quorate, troubles = [] } = buildServiceClusterView(name, healthResults);
  const unhealthy = healthResults.filter(({ is }) => is === 'unhealthy').map(({ message }) => message);
  return {
    active: { [name]: healthResults.filter(isServiceLeader).map(({ guest }) => guest) },
    lost: [],
    unclean: [],
    isBusy: false,
    out: Object.fromEntries([...readings].flatMap(([guest, { out }]) => (out === undefined ? [] : [[guest, out]]))),
    failed: units.flatMap(({ restarted }) => restarted),
    obstacles: unhealthy,
    // The split-brain checker counts the leaders itself.
    troubles: [...(quorate ? troubles : unhealthy), ...units.flatMap(({ changing }) => changing)],
  };
}
