import { UsageError, fail, getopt, type ProgramHandler, succeed, type ProgramResult } from '../call.ts';
import type { CmanState } from '../state.ts';
import type { SimulatedMachine, SimulatedWorld } from '../world.ts';
import { clusterConfPath, readClusterConf } from './cman-conf.ts';
import { getCmanState, getQuorumDiskVotes, hasRhel51Cman, listCmanMembers, getCmanQuorum } from './cman.ts';
import { fenceCmanNode } from './fence-domain.ts';
import { listQuorumDisks } from './quorum-disk.ts';
import { readRhelMajorVersion } from './release.ts';

const notRunningMessage = 'cman_tool: Cannot open connection to cman, is it running ?';

/** cman_tool(8) from cman 2.x and 3.x. */
export const cmanTool: ProgramHandler = (call) => {
  const { world, machine, args } = call;
  const [verb = '', ...rest] = args;
  const cman = getCmanState(machine);
  if (verb === 'status') return cman ? succeed(renderStatus(world, machine, cman)) : fail(1, notRunningMessage);
  if (verb === 'nodes') return cman ? succeed(renderNodes(world, machine, cman)) : fail(1, notRunningMessage);
  if (verb === 'version') return cman ? setConfigVersion(world, machine, cman, rest) : fail(1, notRunningMessage);
  return fail(1, `cman_tool: unknown option ${verb}`);
};

/** Renders only the lines of `cman_tool status` that lab or its tests read. */
function renderStatus(world: SimulatedWorld, machine: SimulatedMachine, cman: CmanState): string {
  const { votes, needed, quorate } = getCmanQuorum(world, machine);
  const device = getQuorumDiskVotes(world, machine);
  const rows: readonly (readonly [string, string | number])[] = [
    ['Config Version', cman.version],
    ['Cluster Name', cman.cluster],
    ['Membership state', 'Cluster-Member'],
    ['Nodes', listCmanMembers(world, machine).length],
    ['Expected votes', cman.expectedVotes],
    ...(device === undefined || hasRhel51Cman(machine) ? [] : [['Quorum device votes', device] as const]),
    ['Total votes', votes],
    ['Quorum', `${needed} ${quorate ? ' ' : 'Activity blocked'}`],
    ['Active subsystems', cman.fenceDomain ? 7 : 2],
    ['Flags', cman.twoNode ? '2node ' : ''],
    ['Node name', cman.node],
  ];
  return rows.map(([key, value]) => `${key}: ${value}\n`).join('');
}

function renderNodes(world: SimulatedWorld, machine: SimulatedMachine, cman: CmanState): string {
  const members = listCmanMembers(world, machine).map((member) => getCmanState(member)?.node);
  const joined = new Date((machine.state.services.cman?.started ?? 0) * 1000)
    .toISOString()
    .replace('T', ' ')
    .slice(0, 19);
  const rows = [...cman.nodes]
    .sort((a, b) => a.id - b.id)
    .map(({ id, name }) => {
      const isMember = members.includes(name);
      const inc = String(isMember ? 4 * members.length : 0).padStart(6);
      return (
        `${String(id).padStart(4)}   ${isMember ? 'M' : 'X'} ` +
        `${inc}   ${(isMember ? joined : '').padEnd(19)}  ${name}\n`
      );
    });
  // `cman_tool nodes` lists the quorum disk as node 0, with its device as the name.
  const disk = listQuorumDisks(world, machine).find(({ label }) => label === cman.quorumd?.label);
  if (disk && getQuorumDiskVotes(world, machine) !== undefined)
    rows.unshift(`   0   M      0   ${joined}  ${disk.device}\n`);
  return `Node  Sts   Inc   Joined               Name\n${rows.join('')}`;
}

/** `version -r N`. Measured: cman 2 exits with 0 but keeps its configuration, and cman 3 requires -S. */
function setConfigVersion(
  world: SimulatedWorld,
  machine: SimulatedMachine,
  cman: CmanState,
  args: readonly string[],
): ProgramResult {
  const options = getopt(args, ['-S'], ['-r', '-D']);
  if (readRhelMajorVersion(machine.tree) !== 6) return succeed();
  if (!options.has('-S'))
    return fail(
      1,
      'cman_tool: ccs_sync failed.\nIf you have distributed the config file yourself, try re-running with -S',
    );
  const conf = readClusterConf(machine.tree);
  const newVersion = Number(options.value('-r'));
  if (typeof conf === 'object' && conf.schemaErrors.length > 0 && options.value('-D') !== 'warn')
    return fail(1, 'cman_tool: Not reloading, configuration is not valid');
  if (typeof conf !== 'object' || conf.version !== newVersion || newVersion <= cman.version)
    return fail(1, 'cman_tool: Error loading configuration in corosync/cman');
  reload(world, machine, newVersion);
  return succeed();
}

/** Activates this config_version on the members whose cluster.conf has it. The others drop out of the cluster. */
function reload(world: SimulatedWorld, machine: SimulatedMachine, newVersion: number): void {
  for (const member of listCmanMembers(world, machine)) {
    const memberConf = readClusterConf(member.tree);
    const service = member.state.services.cman;
    if (!service?.cman || typeof memberConf !== 'object' || memberConf.version !== newVersion) continue;
    // two_node and quorumd keep the values that they had when cman started.
    const { nodes, expectedVotes, postJoinDelay } = memberConf;
    service.cman = { ...service.cman, version: newVersion, nodes, expectedVotes, postJoinDelay };
  }
}

/** `ccs_tool update FILE` from cman 2: ccsd copies the file to all members, which apply it immediately. */
export const ccsTool: ProgramHandler = ({ world, machine, args: [verb, path = ''] }) => {
  const cman = getCmanState(machine);
  const conf = readClusterConf(machine.tree, path);
  if (verb !== 'update' || readRhelMajorVersion(machine.tree) === 6)
    throw new UsageError('only `ccs_tool update FILE` of cman 2 is simulated');
  if (!cman) return fail(1, 'Unable to connect to the CCS daemon: Connection refused');
  if (typeof conf !== 'object') return fail(1, `Unable to parse ${path}`);
  const versions = `  Current config_version :: ${cman.version}\n  Proposed config_version:: ${conf.version}\n`;
  if (conf.version <= cman.version)
    return fail(1, `Proposed updated config file does not have greater version number.\n${versions}`);
  const bytes = machine.tree.read(path) ?? '';
  for (const member of listCmanMembers(world, machine)) member.tree.write(clusterConfPath, bytes, 0o640);
  reload(world, machine, conf.version);
  return succeed(`Config file updated from version ${cman.version} to ${conf.version}\n\nUpdate complete.\n`);
};

/** fence_node(8): fences a node using its fence device from cluster.conf. */
export const fenceNodeProgram: ProgramHandler = ({ world, machine, args }) => {
  const [name = ''] = getopt(args, ['-v', '-S', '-U']).operands;
  const conf = readClusterConf(machine.tree);
  if (typeof conf !== 'object' || !getCmanState(machine)) return fail(1, `fence ${name} failed: cannot connect to ccs`);
  const node = conf.nodes.find((candidate) => candidate.name === name);
  return node && fenceCmanNode(world, machine, node.domain)
    ? succeed(`fence ${name} success\n`)
    : fail(1, `fence ${name} failed`);
};

/** ccs_config_validate(8) from cman 3. Exits with 255 if the file is missing or cannot be parsed. */
export const ccsConfigValidate: ProgramHandler = ({ machine: { tree }, args }) => {
  const path = getopt(args, ['-v', '-q'], ['-f']).value('-f') ?? clusterConfPath;
  const conf = readClusterConf(tree, path);
  if (conf === undefined) return fail(255, `Unable to open ${path}: No such file or directory`);
  if (typeof conf === 'string') return fail(255, `${path}: ${conf}\nConfiguration fails to validate`);
  if (conf.schemaErrors.length === 0) return succeed('Configuration validates\n');
  const lines = conf.schemaErrors.map((line) => `${path}: Relax-NG validity error : ${line}\n`);
  return fail(1, lines.join(''), 'Configuration fails to validate\n');
};
