import { getChildElements, findElement, type Element, listSelfAndDescendants } from '../../../../formats/xml.ts';
import type { ClusterView, DisablingSetting } from '../../view.ts';
import { listPropertyNames } from './property-names.ts';

/** What a cluster's configuration allows, as interpreted by Pacemaker. */
export interface PacemakerSettings extends Required<Pick<ClusterView, 'fenceDevices' | 'switchedOff'>> {
  /** Each primitive's agent, such as `systemd:nginx`. */
  readonly agents: ReadonlyMap<string, string>;
  /** Each primitive's effective target-role, if it has one. */
  readonly targetRoles: ReadonlyMap<string, string>;
  /** Resources whose target-role is Stopped. */
  readonly disabled: readonly string[];
  /** Each node that a constraint bans a resource from, with the constraint's ID. */
  readonly bans: readonly { readonly id: string; readonly resource: string; readonly node: string }[];
  /** Whether a setting keeps Pacemaker from starting any resource. */
  readonly startsNothing: boolean;
  /** Whether a resource runs only where a constraint allows it (symmetric-cluster=false). */
  readonly isOptIn: boolean;
}

/** Cluster properties that disable a feature when set to their `off` value (pacemaker-schedulerd(7)). */
const disablingProperties = [
  { name: 'stonith-enabled', off: 'false', revert: 'true', effect: 'will not fence any node' },
  { name: 'maintenance-mode', off: 'true', revert: 'false', effect: 'will not start, stop or fence anything' },
  { name: 'stop-all-resources', off: 'true', revert: 'false', effect: 'will not run any resources' },
];

/** Strips the instance number from a clone instance's ID: `dlm:0` becomes `dlm`. */
export const stripCloneSuffix = (id = '') => id.replace(/:\d+$/, '');

/** Lists the IDs of crm_mon resource elements. All instances of a clone count as one. */
export const listUniqueResourceIds = (resources: readonly Element[]) => [
  ...new Set(resources.map(({ attributes }) => stripCloneSuffix(attributes.id))),
];

/** Extracts the settings from the parsed output of `crm_mon -1 --output-as=xml`. */
export function parsePacemakerSettings(root: Element): PacemakerSettings {
  const options = findElement(root, 'summary', 'cluster_options')?.attributes ?? {};
  const resources = listSelfAndDescendants(root).filter(({ name }) => name === 'resource');
  const bans = getChildElements(findElement(root, 'bans'), 'ban').flatMap(
    ({ attributes: { id = '', resource = '', node = '', weight } }) =>
      Number(weight) < 0 ? { id, resource, node } : [],
  );
  const switchedOff: DisablingSetting[] = disablingProperties
    .filter(({ name, off }) => options[name] === off)
    .map(({ name, off, revert, effect }) => {
      // crm_mon reports the effective value under every name that it knows. The first one overrides the others.
      const preferred = listPropertyNames(name).find((other) => other in options) ?? name;
      return {
        name,
        message: `${preferred} is ${off}, so the cluster ${effect}`,
        revert: { name: preferred, value: revert },
      };
    });
  for (const { attributes } of getChildElements(findElement(root, 'nodes'), 'node')) {
    const { name = '', maintenance } = attributes;
    const message = `${name} is in maintenance mode, so resources cannot fail over to or from it`;
    // Since 2.1.7, Pacemaker also sets this flag on every node when the whole cluster is in maintenance mode.
    if (maintenance === 'true' && options['maintenance-mode'] !== 'true')
      switchedOff.push({ name: 'maintenance', node: name, message, revert: { name: 'maintenance', value: 'false' } });
  }
  const mapAttribute = (name: string) =>
    new Map(
      resources.flatMap(({ attributes }) =>
        attributes[name] === undefined ? [] : [[stripCloneSuffix(attributes.id), attributes[name]] as const],
      ),
    );
  return {
    agents: mapAttribute('resource_agent'),
    targetRoles: mapAttribute('target_role'),
    fenceDevices: listUniqueResourceIds(
      resources.filter(({ attributes }) => attributes.resource_agent?.startsWith('stonith:')),
    ),
    disabled: listUniqueResourceIds(
      resources.filter(({ attributes }) => attributes.target_role?.toLowerCase() === 'stopped'),
    ),
    bans,
    switchedOff,
    startsNothing: switchedOff.some(({ name, node }) => name !== 'stonith-enabled' && node === undefined),
    isOptIn: options['symmetric-cluster'] === 'false',
  };
}
