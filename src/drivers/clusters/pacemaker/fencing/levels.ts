import { type Problem, createCommandFix, type Fix } from '../../../checks/check.ts';
import { type Element, findElement, getChildElements, renderXmlElement } from '../../../../formats/xml.ts';
import { compilePosixRegex } from '../../../../formats/posix-regex.ts';
import { quoteArgv } from '../../../../model/quote.ts';
import { listFailuresOf, type PacemakerState } from '../crm-mon.ts';
import { isSameNodeName } from './host-lists.ts';

/* If a node has fencing levels, only their devices are used, and every device in a level must succeed. */

/** Returns a fix that removes a user-defined device. `lab doctor --fix` skips it, as the device is unmanaged. */
export function createRemoveDeviceFix(id: string, where: string): Fix {
  const xpath = `//configuration//*[@id="${id}" or @rsc="${id}" or contains(concat(",", @devices, ","), ",${id},")]`;
  const command = quoteArgv(['cibadmin', '--delete-all', '--force', '--xpath', xpath]);
  return { message: `remove ${id} along with its constraints and fencing levels`, command, where };
}

/** Unlike a name, a pattern is case-sensitive. The fencer takes an invalid one to match no node. */
function matchesPattern(pattern: string, node: string): boolean {
  try {
    return compilePosixRegex(pattern).test(node);
  } catch (error) {
    if (error instanceof SyntaxError) return false;
    throw error;
  }
}

/** The fencer considers only permanent attributes, compares them exactly, and ignores rules and references. */
const hasNodeAttribute = (configuration: Element, node: string, name?: string, value?: string) =>
  getChildElements(findElement(configuration, 'nodes'), 'node')
    .filter(({ attributes }) => attributes.uname === node)
    .flatMap((item) => getChildElements(item, 'instance_attributes'))
    .flatMap((set) => getChildElements(set, 'nvpair'))
    .some(({ attributes }) => attributes.name === name && attributes.value === value);

/** Whether a level targets a node (`topology_matches` in daemons/fenced/fenced_remote.c). */
function appliesTo(configuration: Element, { attributes }: Element, node: string): boolean {
  const { target, 'target-pattern': pattern, 'target-attribute': name, 'target-value': value } = attributes;
  if (target !== undefined) return isSameNodeName(target, node);
  if (pattern !== undefined) return matchesPattern(pattern, node);
  return hasNodeAttribute(configuration, node, name, value);
}

/**
 * Lists the fencing levels that the fencer may use for a node. Levels with the node's exact name hide all others.
 * Without those, it picks any one of the targets that match.
 */
function listLevels(configuration: Element, node: string): readonly Element[] {
  const levels = getChildElements(findElement(configuration, 'fencing-topology'));
  const named = levels.filter(({ attributes }) => attributes.target === node);
  return named.length > 0 ? named : levels.filter((level) => appliesTo(configuration, level, node));
}

/**
 * Whether the CIB settles which devices fence a node. If not, any of them may be needed: `stonith_admin
 * --register-level` changes only the fencers' memory, which cannot be queried.
 */
export const hasFencingLevels = (configuration: Element, node: string): boolean =>
  listLevels(configuration, node).length > 0;

/**
 * Explains why none of a node's fencing levels can succeed. Returns undefined if one can, or if there are none.
 * @param ids - the devices that the fencer offers for the node, which include those that have failed
 */
export function findUnusableLevels(
  configuration: Element,
  state: PacemakerState,
  node: string,
  ids: readonly string[],
): Problem | undefined {
  const levels = listLevels(configuration, node);
  const working = ids.filter((id) => id in state.fencing || !state.broken.includes(id));
  const unusable = levels.map(({ attributes: { devices = '' } }) =>
    devices.split(',').find((id) => id !== 'watchdog' && !working.includes(id)),
  );
  if (unusable.includes(undefined) || levels.length === 0) return undefined;

  const failed = unusable.find((id = '') => state.broken.includes(id));
  if (failed !== undefined) {
    const failures = listFailuresOf(state, failed);
    const message = [`every fencing level for ${node} needs a device that has failed`, ...failures].join('; ');
    const retry = createCommandFix(`retry ${failed} after fixing the cause`, node, [
      'crm_resource',
      '--cleanup',
      '--resource',
      failed,
    ]);
    const isNotInstalled = failures.some((text) => /not installed|No such file/i.test(text));
    return {
      name: 'fencing-resource-stopped',
      message,
      fix: isNotInstalled ? createRemoveDeviceFix(failed, node) : retry,
    };
  }
  const message = `every fencing level for ${node} includes a device that cannot fence it: ${unusable.join(', ')}`;
  const level = { id: `level-${node}-9`, target: node, index: '9', devices: working[0] ?? '' };
  const xml = renderXmlElement('fencing-level', level);
  const command = quoteArgv(['cibadmin', '--create', '--scope', 'fencing-topology', '--xml-text', xml]);
  return {
    name: 'fencing-wrong-target',
    message,
    fix: { message: 'add a fencing level with the correct device', command, where: node },
  };
}
