import { fail, getopt, type ProgramHandler, succeed } from './call.ts';
import { Cib, cibPath, isCibSection } from './cib.ts';
import { findPacemakerCluster, findFencingNode, logFenceOperation } from './pacemaker-cluster.ts';
import { renderCrmMonText, renderCrmMonXml, renderPredictedState } from './crm-mon.ts';
import { fenceGuest } from './fence.ts';

/** The Pacemaker 2.1.5 tools. Their messages when Pacemaker is stopped were recorded on a real guest. */

const cibadmin: ProgramHandler = ({ world, machine, args, input, midway }) => {
  const options = getopt(
    args,
    ['-Q', '--query', '--modify', '--replace', '--allow-create', '--xml-pipe'],
    ['-o', '--scope', '--xml-file'],
  );
  const cluster = findPacemakerCluster(world, machine);
  if (!cluster)
    return fail(
      102,
      'Could not connect to the CIB: Transport endpoint is not connected\n' +
        'Init failed, could not perform requested operations',
    );
  const scope = options.value('-o', '--scope');
  if (scope !== undefined && !isCibSection(scope)) return fail(64, `cibadmin: Invalid scope: ${scope}`);
  if (options.has('-Q', '--query')) return succeed(cluster.cib.render(scope));
  const isReplace = options.has('--replace');
  if ((!options.has('--modify') && !isReplace) || scope === undefined)
    return fail(64, 'cibadmin: only --query, and --modify and --replace with a scope, are simulated');
  if (!cluster.quorate)
    return fail(1, 'Call cib_modify failed (-1007): Update does not conform to the configured schema: no quorum');
  const path = options.value('--xml-file');
  const fileContent = path === undefined ? undefined : machine.tree.readText(path);
  const xml = fileContent ?? (options.has('--xml-pipe') ? input.toString() : '');
  try {
    if (isReplace) cluster.cib.replace(scope, xml);
    else if (!cluster.cib.modify(scope, xml, options.has('--allow-create')))
      return fail(105, 'Call cib_modify failed (-6): No such device or address');
  } catch {
    return fail(65, "Couldn't parse input from STDIN.");
  }
  midway();
  cluster.cib.store(cluster.members);
  world.state.configured = Date.now();
  return succeed();
};

/**
 * `cibadmin --replace -o configuration --xml-file PATH` with `CIB_file` set to the node's own CIB file. It needs
 * neither Pacemaker nor quorum, and does not affect other nodes.
 */
export const replaceConfigurationOnDisk: ProgramHandler = ({ machine, args: [path = ''], midway }) => {
  const xml = machine.tree.readText(path);
  if (xml === undefined || machine.tree.readText(cibPath) === undefined)
    return fail(64, `cibadmin: not simulated without both ${path} and ${cibPath}`);
  const cib = new Cib([machine], '', []);
  cib.replace('configuration', xml);
  midway();
  cib.store([machine]);
  return succeed();
};

const notConnectedMessage =
  'error: Could not connect to launcher: Connection refused\ncrm_mon: Connection to cluster failed: Connection refused';

const crmMon: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, ['-1', '-r', '-f'], ['--output-as', '--exclude', '--include']);
  const xml = options.value('--output-as') === 'xml';
  if (!options.has('-1')) return fail(64, 'crm_mon: only -1 is simulated');
  if (options.has('--output-as') && !xml) return fail(64, 'crm_mon: only --output-as=xml is simulated');
  const cluster = findPacemakerCluster(world, machine);
  const request = `<pacemaker-result api-version="2.25" request="crm_mon ${args.join(' ')}">`;
  if (!cluster && !xml) return fail(102, notConnectedMessage);
  if (!cluster) {
    const errors = notConnectedMessage.split('\n').map((line) => `      <error>${line}</error>\n`);
    return {
      code: 102,
      stdout:
        `${request}\n` +
        '  <status code="102" message="Not connected">\n' +
        '    <errors>\n' +
        `${errors.join('')}    </errors>\n` +
        '  </status>\n' +
        '</pacemaker-result>\n',
    };
  }
  // The simulator keeps no fail counts.
  const sections = options.value('--include') === 'failcounts' ? '  <node_history/>\n' : renderCrmMonXml(cluster);
  return succeed(
    xml ? `${request}\n${sections}  <status code="0" message="OK"/>\n</pacemaker-result>\n` : renderCrmMonText(cluster),
  );
};

/** stonith_admin(8). -l lists the devices that this node can use to fence a target; -H shows the history. */
const stonithAdmin: ProgramHandler = ({ world, machine, args }) => {
  const valueOptions = ['-l', '-H', '-t', '--timeout', '-B', '--reboot', '-F', '--fence'];
  const options = getopt(args, ['-L'], valueOptions);
  const cluster = findPacemakerCluster(world, machine);
  if (!cluster) return fail(102, 'Could not connect to fencer: Transport endpoint is not connected');
  if (options.has('-H')) {
    const target = options.value('-H') ?? '*';
    const found = world.state.journal.filter(
      ({ unit, text }) =>
        unit === 'pacemaker' && text.startsWith(`Operation 'reboot' targeting ${target === '*' ? '' : target}`),
    );
    return succeed(found.map(({ text }) => `${text}\n`).join(''));
  }
  const operation = options.has('-B', '--reboot') ? 'reboot' : 'off';
  const target = options.value('-B', '--reboot', '-F', '--fence');
  if (target !== undefined) {
    const device = findFencingNode(cluster, target);
    if (!device) return fail(234, `Fencing of ${target} failed: No fence device`);
    if (!fenceGuest(world, target, operation)) return fail(1, `Fencing of ${target} failed: Error occurred`);
    logFenceOperation(world, machine.name, operation, target, device);
    return succeed();
  }
  if (!options.has('-l', '-L')) return fail(64, 'stonith_admin: only -l, -L, -H, --reboot and --fence are simulated');
  const localName = cluster.getNodeName(machine);
  const listed = options.value('-l');
  const devices = cluster.cib
    .findAll('primitive')
    .filter((primitive) => primitive.attributes.class === 'stonith')
    .flatMap((primitive) => primitive.attributes.id ?? [])
    .filter(
      (id) => !cluster.isBanned(id, localName) && (listed === undefined || id.split('_')[0] === `fence-${listed}`),
    );
  const count = `${devices.length} fence device${devices.length === 1 ? '' : 's'} found\n`;
  return succeed(devices.map((id) => `${id}\n`).join('') + count);
};

/** crm_node(8) --force --remove. The node must already have left the cluster. */
const crmNode: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, ['-f', '--force', '-l', '--list'], ['-R', '--remove']);
  const cluster = findPacemakerCluster(world, machine);
  const name = options.value('-R', '--remove');
  if (!cluster) return fail(102, 'error: Could not connect to controller: Connection refused');
  if (name === undefined) return fail(64, 'crm_node: only --remove is simulated');
  if (!options.has('-f', '--force'))
    return fail(
      64,
      'The supplied command is considered dangerous. ' +
        'To prevent accidental destruction of the cluster, the --force flag is required in order to proceed.',
    );
  if (
    cluster.members.some((member) => cluster.getNodeName(member) === name) ||
    cluster.nodes.some((node) => node.name === name)
  )
    return fail(64, `error: Could not remove node ${name}: it is still a node of the cluster`);
  if (!cluster.quorate) return fail(1, `error: Could not remove node ${name}: no quorum`);
  midway();
  if (!cluster.cib.removeNode(name)) return fail(6, `error: No such node ${name}`);
  cluster.cib.store(cluster.members);
  world.state.configured = Date.now();
  return succeed();
};

/** crm_attribute(8) for cluster properties: `--name NAME` with `--update VALUE` or `--delete`. */
const crmAttribute: ProgramHandler = ({ world, machine, args, midway }) => {
  const options = getopt(args, ['--delete'], ['--name', '--update']);
  const name = options.value('--name') ?? '';
  const value = options.value('--update');
  if (!/^[\w-]+$/.test(name) || options.count('--update', '--delete') !== 1 || options.operands.length > 0)
    return fail(64, 'crm_attribute: only --name with --update or --delete is simulated');
  const cluster = findPacemakerCluster(world, machine);
  if (!cluster) return fail(102, 'crm_attribute: Could not connect to the CIB: Transport endpoint is not connected');
  const [pair, ...duplicates] = cluster.cib.findPropertyPairs(name);
  // The real program changes nothing in this case. It exits with 109 for --update, but with 0 for --delete.
  if (duplicates.length > 0) return fail(109, `Multiple attributes match name=${name}`);
  if (!pair && value === undefined) return succeed();
  midway();
  if (value === undefined) cluster.cib.removeProperty(name);
  else cluster.cib.setProperty(name, value);
  cluster.cib.store(cluster.members);
  world.state.configured = Date.now();
  return succeed(value === undefined ? `Deleted crm_config option: id=${pair?.attributes.id} name=${name}\n` : '');
};

/** crm_resource(8) --cleanup, which makes Pacemaker retry failed resources. */
const crmResource: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, ['-C', '--cleanup'], ['-r', '--resource']);
  const cluster = findPacemakerCluster(world, machine);
  if (!cluster) return fail(102, 'crm_resource: Could not connect to the CIB: Transport endpoint is not connected');
  if (!options.has('-C', '--cleanup')) return fail(64, 'crm_resource: only --cleanup is simulated');
  for (const { running } of cluster.members) if (running) delete running.mountFailed;
  return succeed(
    cluster.members
      .map((node) => `Cleaned up ${options.value('-r', '--resource')} on ${cluster.getNodeName(node)}\n`)
      .join(''),
  );
};

/**
 * crmadmin(8). -D prints the designated controller. -S reports whether it is idle, with nothing left to start or
 * stop.
 */
const crmAdmin: ProgramHandler = ({ world, machine, args }) => {
  const options = getopt(args, ['-D'], ['-S']);
  const cluster = findPacemakerCluster(world, machine);
  if (!cluster) return fail(102, 'error: Could not connect to controller: Connection refused');
  const node = cluster.getNodeName(cluster.listOnlineNodes()[0] ?? machine);
  if (options.has('-D')) return succeed(`Designated Controller is: ${node} 2.1.5-a3f44794f94\n`);
  return succeed(`Controller on ${node} in state ${cluster.isSettled ? 'S_IDLE' : 'S_TRANSITION_ENGINE'}: ok\n`);
};

/** crm_simulate(8). It plans no actions, and predicts the state for the cluster's own CIB, whatever its input. */
const crmSimulate: ProgramHandler = ({ world, machine, args }) => {
  const cluster = findPacemakerCluster(world, machine);
  return succeed(cluster && args.includes('--simulate') ? renderPredictedState(cluster) : '');
};

export const pacemakerPrograms: Readonly<Record<string, ProgramHandler>> = {
  crmadmin: crmAdmin,
  crm_attribute: crmAttribute,
  crm_node: crmNode,
  crm_simulate: crmSimulate,
  crm_resource: crmResource,
  cibadmin,
  crm_mon: crmMon,
  stonith_admin: stonithAdmin,
};
