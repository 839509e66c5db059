import { isIP } from 'node:net';
import { basename, resolve } from 'node:path/posix';
import { sh } from '../../../model/sh.ts';
import type { OcfAction, AgentInvocation, ResourceAgent } from '../inspection.ts';
import { listActionsForNode, type PlannedAction } from './planned-actions.ts';
import initAction from './init-action.sh';
import unitAction from './unit-action.sh';
import { toFullUnitName } from '../../../drivers/clusters/units.ts';
import { assertDefined } from '../../../util/assert-defined.ts';

/** Pacemaker's default operation timeout (Pacemaker Explained, "Operation Properties"). */
export const pacemakerOpTimeoutMs = 20_000;

/** The reason why the agent for a remote node connection cannot be called directly. */
export const builtInAgentReason = 'the agent is built into Pacemaker';

/** Whether an action is a recurring monitor for the promoted role. Pacemaker called that role Master before 2.1. */
export const isPromotedMonitor = ({ meta }: PlannedAction): boolean =>
  /^(promoted|master)$/i.test(meta.get('role') ?? '');

/** Lists the recurring monitors of a primitive while it runs. */
export const listRunningMonitors = (actions: readonly PlannedAction[], guest?: string): readonly PlannedAction[] =>
  listActionsForNode(
    actions.filter(({ meta }) => meta.get('role')?.toLowerCase() !== 'stopped'),
    'monitor',
    guest,
  );

/** Picks the action whose values a direct call uses. One that Pacemaker would never run gets those of a probe. */
function selectAction(actions: readonly PlannedAction[], action: OcfAction, guest?: string): PlannedAction {
  const monitors = listRunningMonitors(actions, guest).toSorted(
    (a, b) => Number(isPromotedMonitor(a)) - Number(isPromotedMonitor(b)),
  );
  const [planned] = action === 'monitor' ? monitors : listActionsForNode(actions, action, guest);
  return assertDefined(planned ?? listActionsForNode(actions, 'probe', guest)[0] ?? actions[0], 'an action');
}

/**
 * Returns a way to call a primitive's agent as Pacemaker would, or the reason why that is not possible.
 * @param actions - the primitive's planned actions
 * @param featureSet - the CIB's crm_feature_set
 */
export function buildResourceAgent(actions: readonly PlannedAction[], featureSet: string): ResourceAgent | string {
  if (actions.length === 0) return 'Pacemaker would run it on no node';
  const { resource, standard, provider, type, meta } = selectAction(actions, 'start');
  const parameters = (guest?: string) => selectAction(actions, 'start', guest).parameters;
  const callViaScript = (script: string, target: string) => (action: OcfAction, guest: string) => {
    const { timeoutMs } = selectAction(actions, action, guest);
    return { argv: sh(script, action, target), env: {}, timeoutMs };
  };
  const unit = toFullUnitName(type);
  if (standard === 'systemd' || standard === 'service')
    return { call: callViaScript(unitAction, unit), parameters, unit };
  const file = standard === 'lsb' ? resolve('/etc/init.d', type) : `/usr/lib/ocf/resource.d/${provider}/${type}`;
  if (standard === 'lsb')
    return { call: callViaScript(initAction, file), parameters, file, initScriptUnit: basename(unit) };
  if (standard !== 'ocf') return `agent class "${standard}" is not supported`;
  if (provider === 'pacemaker' && type === 'remote') return builtInAgentReason;
  if (actions.some((action) => [...action.parameters.values()].includes('lrm://')))
    return 'resource parameters that are set with cibsecret are not supported';

  const call = (action: OcfAction, guest: string, agentTimeoutMs?: number): AgentInvocation => {
    const planned = selectAction(actions, action, guest);
    const level = planned.parameters.get('OCF_CHECK_LEVEL');
    const env = {
      ...toEnvVariables('OCF_RESKEY_', planned.parameters),
      ...toEnvVariables('OCF_RESKEY_CRM_meta_', getDirectCallMeta(planned, action, guest)),
      OCF_RESKEY_CRM_meta_timeout: String(agentTimeoutMs ?? planned.timeoutMs),
      OCF_RESKEY_crm_feature_set: featureSet,
      OCF_RESOURCE_INSTANCE: meta.get('globally_unique') === 'true' ? `${resource}:0` : resource,
      OCF_RESOURCE_PROVIDER: provider,
      OCF_RESOURCE_TYPE: type,
      ...commonAgentEnv,
      ...(level === undefined ? {} : { OCF_CHECK_LEVEL: level }),
    };
    return { argv: [file, action === 'probe' ? 'monitor' : action], env, timeoutMs: planned.timeoutMs };
  };
  const agent = { call, parameters, file, getsNotifications: meta.get('notify') === 'true' };
  if (!meta.has('clone_max')) {
    const starts = actions.filter(({ name }) => name === 'start');
    const addresses = new Set(starts.map((start) => getPlainVirtualIp(file, start.parameters)));
    return { ...agent, address: addresses.size === 1 ? [...addresses][0] : undefined };
  }
  if (!meta.has('promoted_max')) return agent;
  const query = ['--lifetime', 'reboot', '--name', `master-${resource}`, '--query', '--quiet'];
  return { ...agent, score: (guest) => ['crm_attribute', '--node', guest, ...query] };
}

/**
 * Returns the address of a plain IPaddr2. Other parameters may put it elsewhere or retain it after a stop
 * (`lvs_support`).
 */
function getPlainVirtualIp(file: string, parameters: ReadonlyMap<string, string>): string | undefined {
  const isPlain = [...parameters.keys()].every((name) => ['ip', 'cidr_netmask', 'nic', 'iflabel'].includes(name));
  const address = parameters.get('ip') ?? '';
  return file.endsWith('/heartbeat/IPaddr2') && isPlain && isIP(address) ? address : undefined;
}

/**
 * The variables that pacemaker-execd sets for every agent. With no log facility, ClusterLabs agents log to stderr.
 */
const commonAgentEnv = {
  OCF_ROOT: '/usr/lib/ocf',
  OCF_RA_VERSION_MAJOR: '1',
  OCF_RA_VERSION_MINOR: '1',
  OCF_EXIT_REASON_PREFIX: 'ocf-exit-reason:',
  HA_cluster_type: 'corosync',
  HA_quorum_type: 'corosync',
  PCMK_cluster_type: 'corosync',
};

const toEnvVariables = (prefix: string, values: ReadonlyMap<string, string>) =>
  Object.fromEntries([...values].map(([name, value]) => [prefix + name, value]));

/** These meta variables describe the scheduler's transition, which a direct call is no part of. */
const transitionMetaName = /^(notify_.*|on_node_uuid|op_target_rc|role)$/;

/** Adapts an action's meta variables to a call on one guest, in whatever role, while no other instance runs. */
function getDirectCallMeta(planned: PlannedAction, action: OcfAction, guest: string): ReadonlyMap<string, string> {
  const meta = new Map([...planned.meta].filter(([name]) => !transitionMetaName.test(name)));
  meta.set('on_node', guest);
  // An agent takes a monitor without an interval for a probe.
  meta.set('interval', String(action === 'monitor' ? planned.intervalMs || 10_000 : 0));
  if (meta.has('clone')) meta.set('clone', '0');
  if (meta.get('notify') !== 'true') return meta;
  // No other instance is running, so each list is either empty or contains just this one (Pacemaker Explained,
  // "Clone Notifications").
  const lists = [
    'active',
    'inactive',
    'master',
    'slave',
    'promoted',
    'unpromoted',
    'start',
    'stop',
    'promote',
    'demote',
  ];
  for (const list of lists) {
    meta.set(`notify_${list}_uname`, list === action ? guest : ' ');
    meta.set(`notify_${list}_resource`, list === action ? `${planned.resource}:0` : ' ');
  }
  return meta;
}
