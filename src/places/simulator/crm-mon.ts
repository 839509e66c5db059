import type { PacemakerCluster, ResourceStatus } from './pacemaker-cluster.ts';
import { getCorosyncState } from './corosync.ts';
import type { SimulatedMachine } from './world.ts';

function renderResource(cluster: PacemakerCluster, { id, agent, on, failed }: ResourceStatus): string {
  const head =
    `    <resource id="${id}" resource_agent="${agent}" role="${on ? 'Started' : 'Stopped'}" ` +
    `active="${on !== undefined}" orphaned="false" blocked="false" maintenance="false" ` +
    `managed="true" failed="${failed}" failure_ignored="false" nodes_running_on="${on ? 1 : 0}"`;
  const node = cluster.nodes.find(({ name }) => name === on);
  return node
    ? `${head}>\n      <node name="${node.name}" id="${node.id}" cached="true"/>\n    </resource>\n`
    : `${head}/>\n`;
}

/** Renders the contents of `<pacemaker-result>` for `crm_mon -1 --output-as=xml`. */
export function renderCrmMonXml(cluster: PacemakerCluster): string {
  const online = cluster.listOnlineNodes().map((node) => cluster.getNodeName(node));
  const pending = cluster.members.map((node) => cluster.getNodeName(node)).filter((name) => !online.includes(name));
  const resources = cluster.listResources();
  const [dc] = cluster.listOnlineNodes();
  const nodes = [...cluster.nodes]
    .sort((a, b) => a.name.localeCompare(b.name))
    .map(({ id, name }) => {
      const running = resources.filter(({ on }) => on === name).length;
      const up = online.includes(name) || pending.includes(name);
      return (
        `    <node name="${name}" id="${id}" online="${up}" standby="false" standby_onfail="false" ` +
        `maintenance="false" pending="${pending.includes(name)}" unclean="false" ` +
        `health="green" feature_set="3.16.2" shutdown="false" expected_up="${up}" ` +
        `is_dc="${dc !== undefined && cluster.getNodeName(dc) === name}" ` +
        `resources_running="${running}" type="member"/>\n`
      );
    });
  const render = (resource: ResourceStatus) => renderResource(cluster, resource);
  const clones = [...new Set(resources.flatMap(({ clone }) => clone ?? []))].map((clone) => {
    const instances = resources.filter((resource) => resource.clone === clone).map(render);
    return (
      `    <clone id="${clone}" multi_state="false" unique="false" maintenance="false" managed="true" ` +
      `disabled="false" failed="false" failure_ignored="false">\n${instances.join('')}    </clone>\n`
    );
  });
  const resourceElements = [...resources.filter(({ clone }) => clone === undefined).map(render), ...clones];
  const failures = resources
    .filter(({ failed }) => failed)
    .map(
      ({ id }) =>
        `    <failure op_key="${id}_start_0" node="${dc ? cluster.getNodeName(dc) : ''}" ` +
        'exitstatus="error" exitreason="" exitcode="1" call="12" status="Timed Out"/>\n',
    );
  const bans = cluster
    .listBans()
    .map(({ id, rsc, node }) => `    <ban id="${id}" resource="${rsc}" node="${node}" weight="-1000000"/>\n`);
  const currentDc = dc
    ? `<current_dc present="true" version="2.1.5-a3f44794f94" name="${cluster.getNodeName(dc)}" ` +
      `id="${getCorosyncState(dc)?.id}" with_quorum="${cluster.quorate}" mixed_version="false"/>`
    : '<current_dc present="false"/>';
  return `  <summary>
    <stack type="corosync" pacemakerd-state="running"/>
    ${currentDc}
    <nodes_configured number="${cluster.nodes.length}"/>
    <resources_configured number="${resources.length}" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="${String(cluster.cib.isFencingEnabled)}" symmetric-cluster="true" \
no-quorum-policy="${cluster.cib.property('no-quorum-policy') ?? 'stop'}" maintenance-mode="false"/>
  </summary>
  <nodes>
${nodes.join('')}  </nodes>
${resourceElements.length > 0 ? `  <resources>\n${resourceElements.join('')}  </resources>\n` : ''}\
${failures.length > 0 ? `  <failures>\n${failures.join('')}  </failures>\n` : ''}\
${bans.length > 0 ? `  <bans>\n${bans.join('')}  </bans>\n` : ''}`;
}

/** Renders the result of `crm_simulate --simulate --output-as=xml`. Only bans keep a simulated resource stopped. */
export function renderPredictedState(cluster: PacemakerCluster): string {
  const resources = cluster.listResources().map((resource) => {
    const on = cluster.nodes.find(({ name }) => !cluster.isBanned(resource.id, name))?.name;
    return renderResource(cluster, { ...resource, on, failed: false });
  });
  const status = `<revised_cluster_status><resources>\n${resources.join('')}</resources></revised_cluster_status>`;
  return `<pacemaker-result>${status}</pacemaker-result>\n`;
}

/** Renders the output of `crm_mon -1`. */
export function renderCrmMonText(cluster: PacemakerCluster): string {
  const [dc] = cluster.listOnlineNodes();
  const names = (machines: readonly SimulatedMachine[]) =>
    machines.map((machine) => cluster.getNodeName(machine)).sort((a, b) => a.localeCompare(b));
  const online = names(cluster.listOnlineNodes());
  const offline = cluster.nodes.map(({ name }) => name).filter((name) => !names(cluster.members).includes(name));
  const resources = cluster
    .listResources()
    .map(({ id, agent, on }) => `  * ${id}\t(${agent}):\t ${on ? `Started ${on}` : 'Stopped'}\n`);
  const partition = `partition ${cluster.quorate ? 'with' : 'WITHOUT'} quorum`;
  return `Cluster Summary:
  * Stack: corosync
  * Current DC: ${dc ? `${cluster.getNodeName(dc)} (version 2.1.5-a3f44794f94) - ${partition}` : 'NONE'}
  * ${cluster.nodes.length} nodes configured
  * ${resources.length} resource instances configured

Node List:
${online.length > 0 ? `  * Online: [ ${online.join(' ')} ]\n` : ''}\
${offline.length > 0 ? `  * OFFLINE: [ ${offline.join(' ')} ]\n` : ''}
Active Resources:
${resources.length > 0 ? resources.join('') : '  * No active resources\n'}`;
}
