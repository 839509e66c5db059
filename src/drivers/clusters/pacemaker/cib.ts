import {
  getChildElements,
  type Element,
  renderXmlElement,
  parseXml,
  XmlComment,
  XmlElement,
  listSelfAndDescendants,
} from '../../../formats/xml.ts';
import { type Change, command, decodeText, file } from '../../../model/change.ts';
import { InvalidInputError, NotReadyError } from '../../../model/errors.ts';
import type { HostReader } from '../../../model/host.ts';
import { stepIds } from '../../../model/ids.ts';
import { memoize, recentOutputCount } from '../../../util/memoize.ts';
import { bootstrapSetId, getEffectiveProperties, getPacemakerRelease } from './cluster/properties.ts';
import { matchNvpairsByName } from './resource-file/match-nvpairs.ts';
import { findAlteredAttributes } from './resource-file/stored-values.ts';

type NvpairValues = Readonly<Record<string, string | number | true | undefined>>;

/**
 * Renders a `<configuration>` from cluster properties and the XML for resources, constraints and fencing levels.
 */
export function renderCibConfiguration(
  properties: NvpairValues,
  resources: readonly string[] = [],
  constraints: readonly string[] = [],
  levels: readonly string[] = [],
): string {
  const crm_config = [renderNvpairSet('cluster_property_set', bootstrapSetId, properties)];
  const sections = Object.entries({ crm_config, resources, constraints, 'fencing-topology': levels });
  const filled = sections.map(([name, content]) => content[0] && renderXmlElement(name, {}, content));
  return renderXmlElement('configuration', {}, filled);
}

/** Looks up a cluster property by its portable name in the result of `parseCibValues`. */
export const getClusterProperty = (values: ReadonlyMap<string, string>, name: string): string | undefined =>
  values.get(`property ${name}`);

/**
 * Renders a set of nvpairs. As with Pacemaker's tools, each pair's ID is prefixed with the set's ID. Returns
 * undefined if no value is defined.
 */
export function renderNvpairSet(name: string, id: string, values: NvpairValues): string | undefined {
  const defined = Object.entries(values).filter(([, value]) => value !== undefined);
  const nvpairs = defined.map(([key, value]) =>
    renderXmlElement('nvpair', { id: `${id}-${key}`, name: key, value: String(value) }),
  );
  return nvpairs.length === 0 ? undefined : renderXmlElement(name, { id }, nvpairs);
}

/**
 * Renders a `<primitive>`: a resource and its agent's parameters.
 * @param timeouts - in seconds, by operation
 */
export function renderPrimitive(
  resource: { readonly id: string; readonly class: string; readonly provider?: string; readonly type: string },
  options: NvpairValues,
  timeouts: Readonly<Record<string, number>> = {},
  { meta = {} }: { readonly meta?: NvpairValues } = {},
): string {
  const { id } = resource;
  const operations = Object.entries(timeouts).map(([name, seconds]) => {
    const interval = name === 'monitor' ? '60s' : '0s';
    return renderXmlElement('op', { id: `${id}-${name}`, name, interval, timeout: `${seconds}s` });
  });
  return renderXmlElement('primitive', resource, [
    renderNvpairSet('instance_attributes', `${id}-instance_attributes`, options),
    renderNvpairSet('meta_attributes', `${id}-meta_attributes`, meta),
    operations.length > 0 ? renderXmlElement('operations', {}, operations) : undefined,
  ]);
}

/**
 * Parses the output of `cibadmin -Q`. The tree is shared, so it must not be edited.
 * @throws InvalidInputError if it is not a CIB
 */
const parseCib = memoize((cibXml) => parseXml(cibXml, 'cib', 'cibadmin -Q'), recentOutputCount);

/** Whether the text is well-formed XML with a `<cib>` root. It is not checked against Pacemaker's schema. */
export function isWellFormedCib(text: string): boolean {
  try {
    parseCib(text);
    return true;
  } catch (error) {
    if (error instanceof InvalidInputError) return false;
    throw error;
  }
}

/**
 * Returns the `<configuration>` element from `cibadmin -Q` output, or an empty one if there is none.
 * @throws InvalidInputError if the text is not a CIB
 */
export const parseCibConfiguration = (cibXml: string): Element => getConfiguration(parseCib(cibXml));

const getConfiguration = (cib: Element): Element =>
  getChildElements(cib, 'configuration')[0] ?? new XmlElement('configuration');

/**
 * Returns a CIB's values by nvpair ID. Cluster properties are also indexed by name, for `getClusterProperty`.
 * @throws InvalidInputError if the text is not a CIB
 */
export function parseCibValues(cibXml: string): ReadonlyMap<string, string> {
  const cib = parseCib(cibXml);
  const pairs = listSelfAndDescendants(cib).filter(({ name }) => name === 'nvpair');
  const values = new Map(pairs.map(({ attributes: { id = '', value = '' } }) => [id, value]));
  for (const [name, { value }] of getEffectiveProperties(getConfiguration(cib))) values.set(`property ${name}`, value);
  return values;
}

/** Whether Pacemaker interprets a property value as true. A value that is neither true nor false means the default. */
export const isCibTrue = (value = ''): boolean => /^(true|on|yes|y|1)$/i.test(value);

/** Whether Pacemaker interprets a property value as false. */
export const isCibFalse = (value = ''): boolean => /^(false|off|no|n|0)$/i.test(value);

/**
 * Returns the names of a CIB's cluster nodes, excluding remote nodes.
 * @throws InvalidInputError if the text is not a CIB
 */
export function parseCibNodeNames(cibXml: string): readonly string[] {
  const nodes = getChildElements(getChildElements(parseCibConfiguration(cibXml), 'nodes')[0], 'node');
  return nodes.flatMap(({ attributes: { type = 'member', uname } }) => (type === 'member' && uname ? uname : []));
}

const parseConfiguration = (xml: string) => parseXml(xml, 'configuration', 'wanted');

/** Returns a key that identifies an element: its ID, or its path if the ID is missing or is only a reference. */
function getKey({ name, attributes: { id, uname, 'id-ref': reference = '' }, parent }: Element): string {
  if (id && !/^node$|_ref$|^role$/.test(name)) return id;
  const place = parent instanceof XmlElement && name !== 'configuration' ? getKey(parent) : '';
  // Prefer uname, because node IDs differ between clusters.
  return `${place}/${name}:${uname ?? id ?? reference}`;
}

const matchPairs = (cluster: Element, file: readonly Element[]) =>
  matchNvpairsByName(listSelfAndDescendants(cluster), file, getPacemakerRelease(cluster));

const indexByKey = (root: Element) => new Map(listSelfAndDescendants(root).map((item) => [getKey(item), item]));

/**
 * Merges a file into a cluster's configuration, as `kubectl apply` does. Elements in the file end up exactly as
 * written, including their position and order. Elements that were only in the previous file are removed, and
 * everything else is left untouched. Nvpairs are matched by name, so they keep their existing ID and position.
 * @param lastKeys - the keys of the elements in the previously applied file
 * @param defaults - a `<configuration>` with the pairs to restore when they are removed from the file
 */
function mergeInto(
  cluster: Element,
  desired = '<configuration/>',
  lastKeys: ReadonlySet<unknown> = new Set(),
  defaults = '<configuration/>',
): string {
  const desiredRoot = parseConfiguration(desired);
  const currentByKey = indexByKey(cluster);
  const desiredByKey = indexByKey(desiredRoot);
  const defaultsByKey = indexByKey(parseConfiguration(defaults));
  const sources = matchPairs(cluster, listSelfAndDescendants(desiredRoot));
  const matched = new Set(sources.values());
  const isElsewhere = (item: Element) => !currentByKey.has(getKey(item)) && matched.has(item);
  const isRemoved = (key = '') => lastKeys.has(key) && !desiredByKey.has(key);
  const render = (item: Element): string | undefined => {
    const source = sources.get(item) ?? (isRemoved(getKey(item)) ? defaultsByKey.get(getKey(item)) : undefined);
    if (source) {
      const value = findAlteredAttributes(source, item).value ?? source.attributes.value;
      return renderXmlElement(item.name, { ...item.attributes, value });
    }
    const found = currentByKey.get(getKey(item));
    const desiredElement = desiredByKey.get(getKey(item));
    // Pair order is irrelevant. Leave pairs in place, because lab and the user may both write to the same set.
    const keepsPlace = (child: Element) =>
      child.name === 'nvpair' &&
      currentByKey.get(getKey(child))?.parent === found &&
      desiredByKey.get(getKey(child))?.parent === desiredElement;
    const remaining = getChildElements(desiredElement).filter(
      (child) => !isElsewhere(child) && !(found && keepsPlace(child)),
    );
    const kept = (found?.children ?? []).flatMap((node) => {
      if (node instanceof XmlComment) return `<!--${node.content}-->`;
      if (!(node instanceof XmlElement)) return [];
      // A primitive that becomes a group loses its operations.
      if (desiredElement && desiredElement.name !== found?.name && !/^(primitive|group)$/.test(node.name)) return [];
      // Fill each position held by one of the file's elements with the next element in file order.
      return (desiredByKey.has(getKey(node)) && !keepsPlace(node) ? remaining.splice(0, 1) : [node]).map(render);
    });
    const content = [...kept, ...remaining.map(render)];
    const { rsc, 'with-rsc': other, first, then } = item.attributes;
    // The schema forbids empty groups and constraints on nonexistent resources.
    const isObsolete =
      /^(group|clone|master)$/.test(item.name) || [getKey(item), rsc, other, first, then].some(isRemoved);
    const isNeeded = content.some((childXml) => /^<(primitive|group|nvpair)/.test(childXml ?? ''));
    if (!desiredElement && isObsolete && !isNeeded) return undefined;
    const unchanged = item.name === 'node' ? found?.attributes : findAlteredAttributes(desiredElement ?? item, found);
    return renderXmlElement(item.name, { ...(desiredElement ?? item).attributes, ...unchanged }, content);
  };
  return render(cluster) ?? '';
}

/** Merges several `<configuration>` documents. Later ones take precedence. */
export const mergeCibConfigurations = (first: string, ...others: readonly string[]): string =>
  others.reduce((all, next) => mergeInto(parseConfiguration(all), next), first);

/**
 * Returns the lines of a desired `<configuration>` that are missing from a CIB. Extra elements are ignored.
 * @throws InvalidInputError if `currentXml` is not a CIB
 */
export function findMissingCibLines(currentXml: string, desired: string): readonly string[] {
  const found = parseCibConfiguration(currentXml);
  const lines = (xml: string) => xml.split('\n').map((line) => line.trim());
  // With nothing to merge, `mergeInto` only normalises the formatting.
  const currentLines = new Set(lines(mergeInto(found)));
  return lines(mergeInto(found, desired)).filter((line) => !currentLines.has(line));
}

/**
 * Matches the elements that lab never removes from a cluster: sections, nodes, the properties it relies on and the
 * defaults in `initialCibFile`. Exported configurations include them.
 */
const neverRemoved =
  /^\/|^op-options(-timeout)?$|^cib-bootstrap-options(-stonith-.*|-no-quorum-policy|-dc-deadtime|-load-threshold)?$/;

/** Lists the keys of the elements in a `<configuration>`, except those that lab never removes. */
export const listManagedElementKeys = (desired: string): readonly string[] =>
  listSelfAndDescendants(parseConfiguration(desired)).flatMap((item) =>
    neverRemoved.test(getKey(item)) ? [] : getKey(item),
  );

const renderLastAppliedProperty = (name: string, desired: string, extraKeys: readonly string[] = []) =>
  renderCibConfiguration({
    [`lab-${name}`]: [...new Set([...listManagedElementKeys(desired), ...extraKeys])].join(' '),
  });

/** Lists the keys of the pairs that a file overrides: pairs set by lab, and pairs whose ID differs in the file. */
function listOverriddenKeys(cluster: Element, desired: string, defaults: string): readonly string[] {
  const defaultsByKey = indexByKey(parseConfiguration(defaults));
  const inFile = listSelfAndDescendants(parseConfiguration(desired));
  const managed = inFile.filter(
    (item) => item.name === 'nvpair' && (defaultsByKey.has(getKey(item)) || neverRemoved.test(getKey(item))),
  );
  return [...matchPairs(cluster, inFile), ...managed.map((pair) => [pair, pair] as const)]
    .filter(([pair, source]) => defaultsByKey.get(getKey(pair))?.attributes.value !== source.attributes.value)
    .map(([pair]) => getKey(pair))
    .toSorted();
}

/**
 * Renders `initialCibFile` with the cluster properties that `planCibUpdate(name, desired)` would set. Resources are
 * omitted, because they would make Pacemaker fence any node that starts late.
 */
export function renderInitialCib(name: string, desired: string): string {
  const withRecord = mergeInto(parseCibConfiguration(initialCibFile.text), renderLastAppliedProperty(name, desired));
  const properties = desired.replace(/<\/crm_config>[^]*/, '</crm_config></configuration>');
  return renderXmlElement('cib', parseCib(initialCibFile.text).attributes, [
    mergeInto(parseConfiguration(withRecord), properties),
    '<status/>',
  ]);
}

const listResourceIds = (configuration: Element): readonly string[] =>
  listSelfAndDescendants(configuration).flatMap(({ name, attributes: { id = '' } }) =>
    /^(primitive|group|clone|master|bundle)$/.test(name) ? id : [],
  );

/** Options for applying the user's resource file. */
interface CibUpdateOptions {
  /** A `<configuration>` with the pairs that lab sets. A pair reverts to this value when the file drops it. */
  readonly defaults?: string;
  readonly secret?: true;
  /** Edits the on-disk CIB of a node that is not running Pacemaker. */
  readonly onDisk?: boolean;
}

/**
 * Returns the changes that apply a `<configuration>` to the guest cluster. The applied elements are recorded in the
 * `lab-NAME` cluster property.
 * @param present - the output of `cibadmin -Q`; omitted if it cannot be read yet
 * @throws InvalidInputError if `present` is not a CIB
 */
export function planCibUpdate(
  name: string,
  desired: string,
  present?: string,
  options: CibUpdateOptions = {},
): readonly Change[] {
  const cib = present ?? '<cib/>';
  const { defaults, secret, onDisk } = options;
  const { attributes } = parseCib(cib);
  const found = parseCibConfiguration(cib);
  const listAppliedKeys = (owner: string) =>
    getClusterProperty(parseCibValues(cib), `lab-${owner}`)?.match(/\S+/g) ?? ([] as readonly string[]);
  // One of lab's devices may have taken over an ID from the user's previous file.
  const managed = new Set(defaults === undefined ? [] : listAppliedKeys('fencing'));
  const lastKeys = listAppliedKeys(name).filter((key) => !managed.has(key));
  const withRecord = mergeInto(
    found,
    renderLastAppliedProperty(name, desired, defaults ? listOverriddenKeys(found, desired, defaults) : []),
  );
  const wrapInCib = (text: string) => renderXmlElement('cib', attributes, [text, '<status/>']);
  const before = wrapInCib(mergeInto(found));
  const after = wrapInCib(mergeInto(parseConfiguration(withRecord), desired, new Set(lastKeys), defaults));
  const path = '/run/lab-cib.xml';
  // Unlike cibadmin(8), crm_verify(8) explains what is wrong.
  const replace = 'cibadmin --replace -o configuration --xml-file "$0" || { crm_verify --xml-file "$0"; exit 1; }';
  // When CIB_file is this path, cibadmin also writes the digest that Pacemaker checks at startup.
  const script = onDisk ? `CIB_file=${initialCibFile.path} ${replace}` : replace;
  const isGenerated = name !== 'resources' || undefined;
  const written = {
    ...file(path, 0o600, after, present === undefined ? undefined : Buffer.from(before)),
    secret,
    isGenerated,
  };
  const why = `cibadmin --replace -o configuration --xml-file ${path}  (${name})`;
  if (before === after) return [];
  const kept = new Set(listResourceIds(parseCibConfiguration(after)));
  const resources = { removed: listResourceIds(found).filter((id) => !kept.has(id)) };
  return [written, command(['sh', '-c', script, path], { why, resources, leavesNoProcess: true })];
}

/**
 * Returns the output of `cibadmin -Q`.
 * @throws NotReadyError if the command fails
 */
export async function readCib(host: HostReader): Promise<string> {
  const { code, stdout, stderr } = await host.read(['cibadmin', '-Q']);
  if (code !== 0) throw new NotReadyError(stepIds.nodesOnline, `cibadmin -Q: ${stderr.trim()}`);
  return stdout;
}

/** Returns the CIB that a node will load when Pacemaker starts, or undefined if it has none. */
export const readCibFile = async (host: HostReader): Promise<string | undefined> =>
  decodeText(await host.readFile(initialCibFile.path));

/**
 * The CIB that Pacemaker loads on its first start, modelled on the output of `cibadmin --empty`.
 *
 * - Without dc-deadtime, each node spends 20 s looking for a controller, even though all nodes start together.
 * - Without load-threshold, Pacemaker throttles resource actions above 80% load, which a single-CPU guest always
 *   exceeds during cluster startup.
 * - Pacemaker's 20 s operation timeout is too short for emulated guests. The replacement has a score of -1 so that
 *   the user's defaults override it.
 */
export const initialCibFile = {
  path: '/var/lib/pacemaker/cib/cib.xml',
  mode: 0o600,
  // This schema was added in Pacemaker 2.1.5. Older versions start without the file and wait 20 s for other nodes.
  only: { owner: 'hacluster', beside: '/usr/share/pacemaker/pacemaker-3.9.rng' },
  text: `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-dc-deadtime" name="dc-deadtime" value="250ms"/>
        <nvpair id="cib-bootstrap-options-load-threshold" name="load-threshold" value="1000%"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources/>
    <constraints/>
    <op_defaults>
      <meta_attributes id="op-options" score="-1">
        <nvpair id="op-options-timeout" name="timeout" value="180s"/>
      </meta_attributes>
    </op_defaults>
  </configuration>
  <status/>
</cib>`,
};
