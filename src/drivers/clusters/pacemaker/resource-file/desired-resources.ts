import { renderXmlElement } from '../../../../formats/xml.ts';
import type { Lab, SharedStorage } from '../../../../config/lab.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import {
  renderCibConfiguration,
  mergeCibConfigurations,
  renderNvpairSet,
  renderPrimitive,
  getClusterProperty,
  parseCibValues,
} from '../cib.ts';
import { renderDelayBase, getFenceDelaySeconds, getFenceOperationTimeouts } from '../fencing/delay.ts';
import { isLargeCluster } from '../cluster/large-cluster.ts';
import { computeFencingChecksum, fencingChecksumProperty } from '../fencing/checksum.ts';
import { usesManagedFencing, listUserResourceIds, isMentionedInResourceFile } from './scan.ts';

/** Matches the suffixes added to a fence device's ID to name its child elements and constraints. */
const derivedIdSuffix = /^-(monitor$|start$|stop$|level$|not-on-|(instance|meta)_attributes)/;

/**
 * Lists the cluster's fencing resources: one per agent and guest. IDs are `fence-GUEST` for the first agent,
 * `fence-GUEST_2` for the second, and so on. An ID that is already taken is prefixed with `lab-`.
 */
export function listFencingResources(lab: Lab, agents: readonly FenceAgent[]) {
  const taken = [...listUserResourceIds(lab)];
  const isBaseId = (id: string, other: string) => other.startsWith(id) && derivedIdSuffix.test(other.slice(id.length));
  const findFreeId = (id: string): string =>
    taken.some((other) => other === id || isBaseId(id, other) || isBaseId(other, id)) ? findFreeId(`lab-${id}`) : id;
  return agents.flatMap((agent, n) =>
    lab.guests.map((guest) => {
      const id = findFreeId(`fence-${guest.name}${n === 0 ? '' : `_${n + 1}`}`);
      taken.push(id);
      return { id, guest, agent, level: n + 1 };
    }),
  );
}

/** Renders a constraint that allows resources on all nodes, even if symmetric-cluster is false. */
function renderAllNodesConstraint(id: string, ids: readonly string[], discovery?: 'never'): string {
  const resources = ids.map((resource) => renderXmlElement('resource_ref', { id: resource }));
  const allNodes = renderXmlElement('expression', { id: `${id}-nodes`, attribute: '#uname', operation: 'defined' });
  return renderXmlElement('rsc_location', { id, 'resource-discovery': discovery }, [
    renderXmlElement('resource_set', { id: `${id}-set` }, resources),
    renderXmlElement('rule', { id: `${id}-rule`, score: 0 }, [allNodes]),
  ]);
}

/**
 * Renders the constraint that lab's resources need if the user's file makes the cluster opt-in. An existing
 * constraint is kept when the file changes, because the file is applied in a later step.
 */
const renderOptInConstraints = (lab: Lab, cib: string, id: string, ids: readonly string[]) =>
  (isMentionedInResourceFile(lab, 'symmetric-cluster') || cib.includes(`id="${id}"`)) && ids.length > 0
    ? [renderAllNodesConstraint(id, ids)]
    : [];

/**
 * Returns meta attributes that keep lab's resources running despite the user's defaults. Once set, they are kept.
 */
const getProtectiveMeta = (lab: Lab, cib: string, id: string) =>
  isMentionedInResourceFile(lab, 'rsc_defaults') || cib.includes(` ${id}-meta_attributes-is-managed`)
    ? { 'target-role': 'Started', 'is-managed': 'true' }
    : {};

/**
 * Renders the location constraints shared by all fence devices. In a large cluster they disable probes: with 32
 * nodes, the 1024 results would keep two CPUs busy for minutes. A fencing resource can safely run twice (Pacemaker
 * Explained, resource-discovery).
 */
const renderDeviceLocations = (lab: Lab, cib: string, ids: readonly string[]) =>
  isLargeCluster(lab) && ids.length > 0
    ? [renderAllNodesConstraint('fencing-never-probed', ids, 'never')]
    : renderOptInConstraints(lab, cib, 'fencing-opted-in', ids);

/** Returns a stonith-timeout that exceeds all delays and agent timeouts combined. */
function getStonithTimeout(lab: Lab, agents: readonly FenceAgent[]): string {
  const delays = listFencingResources(lab, agents).reduce(
    (sum, resource) => sum + getFenceDelaySeconds(lab, resource.agent, resource.guest),
    0,
  );
  const agentSeconds = agents.reduce((sum, { timeout }) => sum + timeout, 0);
  return `${4 * agentSeconds + delays}s`;
}

/** Drops the properties that a CIB already has, under any of their names. */
function omitExistingProperties(cib: string, properties: Readonly<Record<string, string>>): Record<string, string> {
  const existing = parseCibValues(cib);
  return Object.fromEntries(
    Object.entries(properties).filter(([name]) => getClusterProperty(existing, name) === undefined),
  );
}

/**
 * Renders the `<configuration>` for fencing. A fencing resource never runs on the guest it targets. A partition
 * without quorum freezes (no-quorum-policy), as GFS2 requires. If the user supplies a complete configuration, only
 * stonith-timeout is added, and only for VMs, which may be emulated.
 * @param agents - in the order that Pacemaker tries them
 * @param cib - the output of `cibadmin -Q`; existing properties keep their values, since the user may have set them
 * @param fenced - the guests to create fence devices for
 */
export function renderFencingCibConfig(
  lab: Lab,
  agents: readonly FenceAgent[],
  cib = '<cib/>',
  fenced = lab.guests,
): string {
  const timeout = { 'stonith-timeout': getStonithTimeout(lab, agents) };
  if (!usesManagedFencing(lab))
    return renderCibConfiguration(lab.guestCapabilities.mayStall ? omitExistingProperties(cib, timeout) : {});
  const properties = { 'stonith-enabled': 'true', 'no-quorum-policy': 'freeze', ...timeout };
  const resources = listFencingResources(lab, agents).filter(({ guest }) =>
    fenced.some(({ name }) => name === guest.name),
  );
  const devices = resources.map(({ id, guest, agent, level }) => {
    const options = {
      pcmk_host_map: `${guest.name}:${guest.name}`,
      // Set 0s explicitly for the other guests, or a stale value could leave both nodes with the same delay.
      pcmk_delay_base: renderDelayBase(guest.name, getFenceDelaySeconds(lab, agent, guest)),
      // Without pcmk_host_argument, Pacemaker also passes the guest as `plug`, and fence_xvm 4.17 rejects two
      // names.
      ...(agent.guestOption && { [agent.guestOption]: guest.name, pcmk_host_argument: agent.guestOption }),
      ...agent.options(lab, guest),
    };
    const notOnItself = { id: `${id}-not-on-${guest.name}`, rsc: id, node: guest.name, score: '-INFINITY' };
    return {
      resource: renderPrimitive({ id, class: 'stonith', type: agent.name }, options, getFenceOperationTimeouts(agent), {
        meta: getProtectiveMeta(lab, cib, id),
      }),
      location: renderXmlElement('rsc_location', notOnItself),
      level: renderXmlElement('fencing-level', { id: `${id}-level`, target: guest.name, index: level, devices: id }),
    };
  });
  const primitives = devices.map(({ resource }) => resource);
  const ids = resources.map(({ id }) => id);
  const checksum = computeFencingChecksum(parseCibValues(renderXmlElement('cib', {}, primitives)));
  return renderCibConfiguration(
    { ...omitExistingProperties(cib, properties), [fencingChecksumProperty]: checksum },
    primitives,
    [...devices.map(({ location }) => location), ...renderDeviceLocations(lab, cib, ids)],
    agents.length > 1 ? devices.map(({ level }) => level) : [],
  );
}

/** The IDs of the shared disk's resources, which are cloned to run on every node. */
export const storageResourceIds = { dlm: 'dlm', fileSystem: 'shared-storage' } as const;

/**
 * Renders the `<configuration>` that mounts the shared disk. The filesystem is colocated with the lock manager
 * (dlm). Both are cloned to run on every node, and interleaved so that a node only waits for its local lock
 * manager. The timeouts are four times Pacemaker's defaults, to allow for hosts without hardware virtualisation.
 */
export function renderStorageCibConfig(lab: Lab, { disk, directory }: SharedStorage, cib = ''): string {
  const { dlm, fileSystem } = storageResourceIds;
  const clone = (id: string, resource: string) =>
    renderXmlElement('clone', { id: `${id}-clone` }, [
      renderNvpairSet('meta_attributes', `${id}-clone-meta_attributes`, {
        interleave: 'true',
        ...getProtectiveMeta(lab, cib, `${id}-clone`),
      }),
      resource,
    ]);
  // With multiple links, the lock manager needs SCTP, because it only uses the first link with TCP. Setting `args`
  // replaces its default, `-s 0`, so that is repeated here.
  const args = lab.networks.filter(({ cluster }) => cluster).length > 1 ? '-s 0 --protocol sctp' : undefined;
  const controld = renderPrimitive(
    { id: dlm, class: 'ocf', provider: 'pacemaker', type: 'controld' },
    { args },
    { monitor: 80, start: 360, stop: 400 },
  );
  const mountResource = renderPrimitive(
    { id: fileSystem, class: 'ocf', provider: 'heartbeat', type: 'Filesystem' },
    { device: `/dev/${disk.device}`, directory, fstype: 'gfs2', options: 'noatime' },
    { monitor: 160, start: 240, stop: 240 },
  );
  const first = `${dlm}-clone`;
  const then = `${fileSystem}-clone`;
  // stonith-enabled is necessary, because the lock manager does not start without fencing.
  return renderCibConfiguration(
    { 'stonith-enabled': 'true' },
    [clone(dlm, controld), clone(fileSystem, mountResource)],
    [
      renderXmlElement('rsc_order', { id: `${fileSystem}-after-${dlm}`, first, then }),
      renderXmlElement('rsc_colocation', {
        id: `${fileSystem}-with-${dlm}`,
        rsc: then,
        'with-rsc': first,
        score: 'INFINITY',
      }),
      ...renderOptInConstraints(lab, cib, 'storage-opted-in', [first, then]),
    ],
  );
}

/** Renders a `<configuration>` with everything that lab creates in the cluster: fencing and shared storage. */
export const renderManagedCibConfig = (lab: Lab, agents: readonly FenceAgent[]): string =>
  mergeCibConfigurations(
    renderFencingCibConfig(lab, agents),
    ...(lab.storage ? [renderStorageCibConfig(lab, lab.storage)] : []),
  );
