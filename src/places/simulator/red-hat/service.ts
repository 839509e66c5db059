import { UsageError, type ProgramCall, fail, type ProgramHandler, succeed, type ProgramResult } from '../call.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { initScripts } from './chkconfig.ts';
import { getCmanState, getCmanQuorum, hasPendingFencing } from './cman.ts';
import { startCman } from './cman-start.ts';
import { reportCmanStatus, stopCman } from './cman-stop.ts';
import { startGfs2Service, stopGfs2Service } from './gfs2.ts';
import { startQdiskd } from './qdiskd.ts';
import { hasRpm } from './rpms.ts';
import { writeHostKeys } from './rsa.ts';
import { formatInitStatusLine } from './init-script-output.ts';

type ServiceCall = Pick<ProgramCall, 'world' | 'machine' | 'midway' | 'since'>;

/** service(8) start, stop and status. */
export const serviceProgram: ProgramHandler = (call) => {
  const [name = '', verb = ''] = call.args;
  if (!call.machine.tree.has(`/etc/rc.d/init.d/${name}`)) return fail(1, `${name}: unrecognized service`);
  if (!['start', 'stop', 'status'].includes(verb)) throw new UsageError(`${verb} is not simulated`);
  return runAction(call, name, verb);
};

function runAction(call: ServiceCall, name: string, verb: string): ProgramResult {
  const { world, machine } = call;
  // Leaving a group waits for the fence domain to recover (measured for cman on RHEL 5).
  if (verb === 'stop' && ['cman', 'gfs2', ...clusterServices].includes(name) && hasPendingFencing(world, machine))
    return { ...succeed(), seconds: 86_400 };
  if (name === 'cman') {
    if (verb === 'start') return startCman(call);
    return verb === 'stop' ? stopCman(machine) : reportCmanStatus(machine);
  }
  if (name === 'gfs2') {
    if (verb === 'start') return startGfs2Service(call);
    return verb === 'stop' ? stopGfs2Service(machine) : succeed();
  }
  if (verb === 'status') return reportStatus(machine, name);
  return verb === 'start' ? startService(world, machine, name) : stopService(machine, name);
}

function reportStatus({ state }: SimulatedMachine, name: string): ProgramResult {
  const running = state.services[name];
  return running
    ? succeed(`${name} (pid ${running.pid}) is running...\n`)
    : { code: 3, stdout: `${name} is stopped\n` };
}

/** These services start only if cman has joined a cluster with quorum. */
const clusterServices = ['rgmanager', 'clvmd'];

export function startService(world: SimulatedWorld, machine: SimulatedMachine, name: string): ProgramResult {
  const { state, tree } = machine;
  const title = `Starting ${name}:`;
  const joined = getCmanState(machine)?.fenceDomain === true && getCmanQuorum(world, machine).quorate;
  if (clusterServices.includes(name) && !joined) return { code: 1, stdout: formatInitStatusLine(title, false) };
  if (state.services[name]) return succeed(formatInitStatusLine(title, true));
  if (name === 'qdiskd') {
    const succeeded = startQdiskd(world, machine) === undefined;
    return { code: succeeded ? 0 : 1, stdout: formatInitStatusLine(title, succeeded) };
  }
  if (name === 'sshd') writeHostKeys(world, tree);
  state.services[name] = { active: 'active', pid: world.nextPid(), started: world.state.clock, since: Date.now() };
  return succeed(formatInitStatusLine(title, true));
}

function stopService({ state }: SimulatedMachine, name: string): ProgramResult {
  const wasRunning = state.services[name] !== undefined;
  delete state.services[name];
  return { code: wasRunning ? 0 : 1, stdout: formatInitStatusLine(`Stopping ${name}:`, wasRunning) };
}

/** Whether the package that ships an init script is installed. */
export function isServiceInstalled({ tree }: SimulatedMachine, name: string): boolean {
  const script = initScripts.find((candidate) => candidate.name === name);
  return script !== undefined && hasRpm(tree, script.rpm);
}
