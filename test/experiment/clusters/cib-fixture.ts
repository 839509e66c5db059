import { listUserResources } from '../../../src/experiment/clusters/pacemaker/resources.ts';
import { describeLiterally } from './literal-cluster.ts';

/* Builds Pacemaker resources from CIB fragments. */

export function primitiveXml(id: string, type = 'nginx', parameters: Readonly<Record<string, string>> = {}): string {
  const pairs = Object.entries(parameters).map(([name, value]) => `<nvpair name="${name}" value="${value}"/>`);
  return `<primitive id="${id}" class="ocf" provider="heartbeat" type="${type}">
    <instance_attributes>${pairs.join('')}</instance_attributes></primitive>`;
}

export const unitXml = (id: string, unit = 'httpd') => `<primitive id="${id}" class="systemd" type="${unit}"/>`;
export const virtualIpXml = (id = 'ip', address = '10.0.0.9') => primitiveXml(id, 'IPaddr2', { ip: address });
export const filesystemXml = primitiveXml('fs', 'Filesystem', { directory: '/srv' });
export const groupXml = (id: string, members: string) => `<group id="${id}">${members}</group>`;
export const cloneXml = (id: string, member: string) => `<clone id="${id}">${member}</clone>`;
export const promotableXml = (id: string, member: string) =>
  cloneXml(id, `<meta_attributes><nvpair name="promotable" value="true"/></meta_attributes>${member}`);

export const colocationXml = (id: string, other: string, attributes = 'score="INFINITY"') =>
  `<rsc_colocation rsc="${id}" with-rsc="${other}" ${attributes}/>`;
export const orderXml = (first: string, then: string, attributes = '') =>
  `<rsc_order first="${first}" then="${then}" ${attributes}/>`;
export const resourceSetXml = (ids: readonly string[], attributes = '') =>
  `<resource_set ${attributes}>${ids.map((id) => `<resource_ref id="${id}"/>`).join('')}</resource_set>`;

/** Parses the resources of a cluster with the nodes a and b. */
export function parseCibResources(resources: string, constraints = '') {
  const cib = `<cib><configuration><resources>${resources}</resources>
    <constraints>${constraints}</constraints></configuration></cib>`;
  const status = '<pacemaker-result><nodes><node name="a"/><node name="b"/></nodes></pacemaker-result>';
  return listUserResources(describeLiterally(cib, status));
}
