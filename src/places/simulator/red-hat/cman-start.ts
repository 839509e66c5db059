import { succeed, type ProgramCall, type ProgramResult } from '../call.ts';
import type { CmanState } from '../state.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { isServiceEnabled } from './chkconfig.ts';
import { type ClusterConf, readClusterConf } from './cman-conf.ts';
import { getCmanState, hasRhel51Cman, joinCmanCluster, getCmanQuorum } from './cman.ts';
import { cmanLockPath } from './cman-stop.ts';
import { parseShellVariables } from './ifcfg.ts';
import { startQdiskd } from './qdiskd.ts';
import { readRhelMajorVersion } from './release.ts';
import { hasRpm } from './rpms.ts';
import { InitScriptOutput } from './init-script-output.ts';
import { startXvmd } from './xvmd.ts';

/**
 * Returns how long `service cman start` waits for quorum. Three boot times stand in for the minutes that the real
 * script waits. The 1 s minimum allows for 16 nodes starting in parallel on a busy machine.
 */
const getQuorumTimeoutMs = (world: SimulatedWorld) => Math.max(1000, 3 * (world.options.bootTime ?? 400));

type ServiceCall = Pick<ProgramCall, 'world' | 'machine' | 'midway' | 'since'>;

/** `service cman start`. If it is killed midway, cman has joined the cluster but not the fence domain. */
export function startCman(call: ServiceCall): ProgramResult {
  return readRhelMajorVersion(call.machine.tree) === 6 ? startCman3(call) : startCman2(call);
}

const readSysconfig = ({ tree }: SimulatedMachine) => parseShellVariables(tree.readText('/etc/sysconfig/cman') ?? '');

function startCman2(call: ServiceCall): ProgramResult {
  const { world, machine } = call;
  const stages = new InitScriptOutput('Starting cluster', 5);
  const conf = readClusterConf(machine.tree);
  const options = readSysconfig(machine).get('FENCE_XVMD_OPTS') ?? '';
  const startsXvmd = shouldStartXvmd(machine, conf, options);
  if (startsXvmd) stages.addStage('Enabling workaround for Xend bridged networking');
  stages.addStage('Loading modules');
  stages.addStage('Mounting configfs');
  if (!hasRhel51Cman(machine)) stages.addStage('Setting network parameters');
  const parseError = typeof conf === 'string' ? `Unable to parse /etc/cluster/cluster.conf: ${conf}` : undefined;
  if (!stages.addStage('Starting ccsd', parseError)) return stages.toResult();
  const joined = joinIfNeeded(call, conf);
  if (typeof joined === 'string') {
    stages.addStage('Starting cman', `${joined}\n/usr/sbin/cman_tool: aisexec daemon didn't start`);
    return stages.toResult();
  }
  stages.addStage('Starting cman');
  stages.addStage('Starting daemons');
  // This stage once hung with the September 2007 cman, when 14 nodes started in parallel.
  if (world.state.hangingStart === machine.name) {
    delete world.state.hangingStart;
    return { ...stages.toResult(), seconds: 86_400 };
  }
  const quorum = waitForQuorum(call);
  if (quorum === 'waits') return { ...succeed(), blocked: true };
  if (!stages.addStage('Starting fencing', quorum === 'none' ? '' : undefined)) return stages.toResult(300);
  joined.fenceDomain = true;
  if (startsXvmd) {
    startXvmd(world, machine, options.split(/\s+/).filter(Boolean));
    stages.addStage('Starting virtual machine fencing host');
  }
  machine.tree.write(cmanLockPath, '');
  return stages.toResult();
}

/** Whether the init script starts fence_xvmd: only on a dom0, and if cluster.conf or FENCE_XVMD_OPTS enables it. */
function shouldStartXvmd(machine: SimulatedMachine, conf: ClusterConf | string | undefined, options: string): boolean {
  const isRequested = (typeof conf === 'object' && conf.fenceXvmd) || /(^|\s)-\w*X/.test(options);
  return (
    isRequested && machine.name === 'dom0' && hasRpm(machine.tree, 'xen') && machine.state.services.xend !== undefined
  );
}

/** Joins the cluster unless cman is already running. Returns an error message on failure. */
function joinIfNeeded(
  { world, machine, midway }: ServiceCall,
  conf: ClusterConf | string | undefined,
): CmanState | string {
  const existing = getCmanState(machine);
  if (existing) return existing;
  if (conf === undefined) return 'cman not started: cannot find /etc/cluster/cluster.conf';
  if (typeof conf === 'string') return `cman not started: ${conf}`;
  const joined = joinCmanCluster(machine, conf);
  if (typeof joined === 'string') return joined;
  const stamp = { pid: world.nextPid(), started: world.state.clock, since: Date.now() };
  machine.state.services.cman = { active: 'active', ...stamp, cman: joined };
  world.save();
  midway();
  return joined;
}

/** Other nodes may still be starting, so the command waits for them. */
function waitForQuorum({ world, machine, since = 0 }: ServiceCall): 'quorate' | 'waits' | 'none' {
  if (getCmanQuorum(world, machine).quorate) return 'quorate';
  return since > 0 && Date.now() - since < getQuorumTimeoutMs(world) ? 'waits' : 'none';
}

const corosyncFailedMessage = "cman_tool: corosync daemon didn't start Check cluster logs for details";
const networkManagerMessage =
  '\nNetwork Manager is either running or configured to run. Please disable it in the cluster.';

/** `service cman start` for cman 3. If a stage fails, earlier daemons keep running (observed with 3.1.7). */
function startCman3(call: ServiceCall): ProgramResult {
  const { world, machine } = call;
  const stages = new InitScriptOutput('Starting cluster', 6);
  const conf = readClusterConf(machine.tree);
  const vars = readSysconfig(machine);
  const { tree, state } = machine;
  const managerIsOn = state.services.NetworkManager !== undefined || isServiceEnabled(tree, 'NetworkManager');
  stages.addStage('Checking if cluster has been disabled at boot');
  if (!stages.addStage('Checking Network Manager', managerIsOn ? networkManagerMessage : undefined))
    return stages.toResult();
  for (const name of ['Global setup', 'Loading kernel modules', 'Mounting configfs']) stages.addStage(name);
  const invalid = typeof conf === 'object' ? conf.schemaErrors : [];
  const level = vars.get('CONFIG_VALIDATION') ?? 'WARN';
  const validationMessage = [
    ...invalid.map((line) => `Relax-NG validity error : ${line}`),
    'Configuration fails to validate',
  ].join('\n');
  if (invalid.length > 0 && level === 'FAIL') {
    stages.addStage('Starting cman', `${validationMessage}\n${corosyncFailedMessage}`);
    return stages.toResult();
  }
  const joined = joinIfNeeded(call, conf);
  if (typeof joined === 'string') {
    const reason = joined.replace('cman not started: ', '').replace("Can't", 'Cannot').replace('local node', 'node');
    stages.addStage('Starting cman', `${reason}\nUnable to get the configuration\n${corosyncFailedMessage}`);
    return stages.toResult();
  }
  stages.addStage('Starting cman');
  if (invalid.length > 0 && level !== 'NONE') stages.add(`${validationMessage}\n`);
  if (joined.quorumd && !stages.addStage('Starting qdiskd', startQdiskd(world, machine))) return stages.toResult();
  const timeout = Number(vars.get('CMAN_QUORUM_TIMEOUT') ?? 45);
  const quorum = waitForQuorum(call);
  if (quorum === 'waits') return { ...succeed(), blocked: true };
  if (!stages.addStage('Waiting for quorum', quorum === 'none' ? 'Timed-out waiting for cluster' : undefined))
    return stages.toResult(timeout);
  const rest = ['Starting fenced', 'Starting dlm_controld', 'Tuning DLM kernel config', 'Starting gfs_controld'];
  for (const name of [...rest, 'Unfencing self', 'Joining fence domain']) stages.addStage(name);
  joined.fenceDomain = true;
  tree.write(cmanLockPath, '');
  return stages.toResult();
}
