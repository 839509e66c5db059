import {
  getChildElements,
  type Element,
  renderXmlElement,
  parseXml,
  listSelfAndDescendants,
} from '../../../../formats/xml.ts';
import type { Lab } from '../../../../config/lab.ts';
import { assertDefined } from '../../../../util/assert-defined.ts';
import { createLocator } from '../../../../util/locator.ts';
import { InvalidInputError, type Diagnostic, getLocationAtOffset } from '../../../../model/errors.ts';
import type { FenceAgent } from '../../../fencing/fencing-driver.ts';
import { mergeCibConfigurations, listManagedElementKeys, isCibFalse } from '../cib.ts';
import { getExtendedDcDeadtime, initialDcDeadtime } from '../cluster/large-cluster.ts';
import {
  parseFenceDevice,
  renderReplacementDevice,
  listObsoleteOptionSets,
  describeExternalDeviceRisk,
  isDeviceReplaced,
} from '../fencing/user-devices.ts';
import { listRemovedXmlProperties } from './removed-properties.ts';
import { isSameNodeName } from '../fencing/host-lists.ts';
import { type PropertyTranslation, translateProperties } from './portable-properties.ts';
import { listDuplicateIds, listRepeatedSections } from './schema-errors.ts';
import { storageResourceIds, renderFencingCibConfig, renderStorageCibConfig } from './desired-resources.ts';
import { hasCompleteClusterConfig, getResourceFileText } from './scan.ts';
import { type Hint, advise, labCommand } from '../../../../model/hint.ts';

/** Returns the name of the `cluster.resources` file. */
export const getResourceFileName = ({ resources }: Lab): string => assertDefined(resources, 'cluster.resources').name;

export const replaceDeviceHint =
  'to replace the device with one that fences only the guests, set fencing.replace to true in lab.yaml';

/**
 * Returns the `<configuration>` in the user's file, which may be a full `<cib>` as printed by `pcs cluster cib`.
 * @throws InvalidInputError
 */
export function parseUserConfiguration(text: string, file: string): Element {
  const root = parseXml(text, ['configuration', 'cib'], file);
  const [found] = root.name === 'cib' ? getChildElements(root, 'configuration') : [root];
  if (found) return found;
  throw new InvalidInputError([
    { place: getLocationAtOffset(text, root.start, file), message: 'the <cib> element has no <configuration> section' },
  ]);
}

/** Properties set by Pacemaker or lab. Exported configurations include them, so they are ignored in user files. */
const generatedProperties =
  /^(dc-version|cluster-infrastructure|cluster-name|have-watchdog|last-lrm-refresh|lab-\w+|lab-fencing-seal)$/;

/** Lists the shared disk's resource IDs if the guests have no disks, and therefore none of these resources. */
const listUnavailableStorageIds = (lab: Lab): readonly string[] =>
  lab.guestCapabilities.hasDisks ? [] : Object.values(storageResourceIds).map((id) => `${id}-clone`);

/** Lists the elements that lab created in an exported cluster, as recorded in lab-fencing and lab-storage. */
const listExportedManagedIds = (root: Element): readonly string[] =>
  listSelfAndDescendants(root).flatMap(({ attributes: { name = '', value = '' } }) =>
    /^lab-(fencing|storage)$/.test(name) ? value.split(' ') : [],
  );

/** Resets lab's default operation timeout to Pacemaker's. Only emulated VMs need the longer one. */
const defaultTimeoutXml = renderXmlElement('configuration', {}, [
  renderXmlElement('op_defaults', {}, [
    renderXmlElement('meta_attributes', { id: 'op-options', score: -1 }, [
      renderXmlElement('nvpair', { id: 'op-options-timeout', name: 'timeout', value: '20s' }),
    ]),
  ]),
]);

const useVmsHint = advise('remove this line, or switch to VMs by running: ', labCommand('up', '--hypervisor', 'kvm'));

/** Maps each ID that lab generates to the hint that is shown if the user's file also uses it. */
function getReservedIds(lab: Lab, agents: readonly FenceAgent[]): ReadonlyMap<string, string> {
  const hints = new Map(
    listManagedElementKeys(renderFencingCibConfig(lab, agents)).map((id) => [id, 'choose a different ID']),
  );
  const storageKeys = lab.storage ? listManagedElementKeys(renderStorageCibConfig(lab, lab.storage)) : [];
  for (const id of storageKeys)
    hints.set(id, 'remove this definition and refer to the one that lab creates, or set storage to "none" in lab.yaml');
  return hints;
}

const findGuestName = ({ guests }: Lab, uname: string | undefined) =>
  guests.find(({ name }) => isSameNodeName(uname, name))?.name;

const isClusterNode = ({ name, attributes }: Element) => name === 'node' && attributes.type !== 'remote';

const isUnknownNode = (lab: Lab, item: Element): boolean =>
  isClusterNode(item) && findGuestName(lab, item.attributes.uname) === undefined;

/** Returns an element's attributes. A node gets its guest's spelling, so that it merges with the cluster's entry. */
const adaptAttributes = (lab: Lab, item: Element) =>
  isClusterNode(item) ? { ...item.attributes, uname: findGuestName(lab, item.attributes.uname) } : item.attributes;

/** Lists what Pacemaker's schema would reject in an XML file, as far as lab can tell without a cluster. */
const listSchemaErrors = (root: Element, text: string, file: string): Diagnostic[] => [
  ...listDuplicateIds(root, text, file),
  ...listRepeatedSections(root, text, file),
  ...listRemovedXmlProperties(root, text, file),
];

/** Whether a property would break this lab's cluster. */
function isIncompatibleProperty(lab: Lab, name: string, value: string): boolean {
  // This property makes Pacemaker exit on any node that is not running sbd.
  if (name === 'stonith-watchdog-timeout' && !lab.cluster.tieBreaker) return true;
  // An export from a small cluster has the short dc-deadtime, which lab extends in a large one.
  return getExtendedDcDeadtime(lab) !== undefined && name === 'dc-deadtime' && value === initialDcDeadtime;
}

/** An error in the user's file, without its location. */
type FileError = Omit<Diagnostic, 'place'>;

/**
 * Adapts one cluster property to the lab.
 * @returns the nvpair's XML, an error, or undefined if the property is dropped
 */
function adaptProperty(lab: Lab, pair: Element, translation: PropertyTranslation): string | FileError | undefined {
  if (translation.is === 'overridden') return undefined;
  if (translation.is === 'ambiguous') return { message: translation.message, hint: 'use the same name in both sets' };
  const { name, value } = translation;
  if (generatedProperties.test(name) || isIncompatibleProperty(lab, name, value)) return undefined;
  if (lab.storage && name === 'stonith-enabled') {
    const message = 'fencing cannot be disabled because the shared disk requires it';
    // The shared storage step writes `true`, so a synonym would be rewritten on every run.
    return isCibFalse(value) ? { message, hint: 'remove this line, or set storage to "none" in lab.yaml' } : undefined;
  }
  const isReference = pair.attributes['id-ref'] !== undefined;
  return renderXmlElement(pair.name, isReference ? pair.attributes : { ...pair.attributes, name, value });
}

/**
 * Adapts the user's `<configuration>` to the lab. Drops nodes that are not guests, properties set by Pacemaker and
 * elements created by lab: exports contain all three, and would bring back removed guests. External fence devices
 * are rejected or replaced, and cluster properties get their portable spelling.
 * @param result - the `<configuration>` that the file's commands produced; omitted if the file is XML
 * @returns the `<configuration>` XML to apply
 * @throws InvalidInputError
 */
export function renderUserConfiguration(lab: Lab, agents: readonly FenceAgent[], result?: string): string {
  const text = result ?? getResourceFileText(lab);
  const file = getResourceFileName(lab);
  const root = parseUserConfiguration(text, file);
  const all = listSelfAndDescendants(root);
  const unknownNodes = new Set(
    all.filter((item) => isUnknownNode(lab, item)).map(({ attributes }) => attributes.uname),
  );
  const properties = translateProperties(root);
  const managedIds = new Set(listExportedManagedIds(root));
  const reservedIds = getReservedIds(lab, agents);
  const unavailableIds = listUnavailableStorageIds(lab).filter((id) => !all.some((item) => item.attributes.id === id));
  const unused = new Set(lab.fencing.replace ? listObsoleteOptionSets(lab, agents, root) : []);
  const diagnostics = result === undefined ? listSchemaErrors(root, text, file) : [];
  const locate = createLocator(text, file);
  const render = (item: Element): string | undefined => {
    const { id = '' } = item.attributes;
    if (isUnknownNode(lab, item) || managedIds.has(id) || unused.has(item)) return undefined;
    const addError = (message: string, hint?: Hint) =>
      diagnostics.push({ place: result === undefined ? locate(item.start) : { file }, message, hint });
    const translation = properties.get(item);
    const property = translation && adaptProperty(lab, item, translation);
    if (translation && property === undefined) return undefined;
    if (reservedIds.has(id))
      addError(`ID "${id}" is reserved for configuration that lab generates`, reservedIds.get(id));
    if (typeof property === 'string') return property;
    if (property) addError(property.message, property.hint);
    const unknownNode = Object.values(item.attributes).find((attribute) => unknownNodes.has(attribute));
    if (unknownNode) addError(`unknown node "${unknownNode}": lab.yaml defines no guest with that name`);
    const absent = Object.values(item.attributes).find((attribute) => unavailableIds.includes(attribute));
    if (absent)
      addError(
        `resource ${absent} does not exist in this lab because containers share a directory instead of a disk`,
        useVmsHint,
      );
    const device = parseFenceDevice(root, item);
    const risk = device && describeExternalDeviceRisk(lab, device);
    const isReplaced = device && isDeviceReplaced(lab, agents, device);
    if (!device || (risk === undefined && !isReplaced))
      return renderXmlElement(item.name, adaptAttributes(lab, item), getChildElements(item).map(render));
    const substitute = isReplaced
      ? renderReplacementDevice(lab, agents, device)
      : { message: risk ?? '', hint: replaceDeviceHint };
    if (typeof substitute === 'string') return substitute;
    addError(substitute.message, substitute.hint);
    return undefined;
  };
  const desired = render(root) ?? '';
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
  return hasCompleteClusterConfig(lab) && !lab.guestCapabilities.mayStall
    ? mergeCibConfigurations(defaultTimeoutXml, desired)
    : desired;
}
