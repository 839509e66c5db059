import { type Element, findElement, getChildElements } from '../../../../formats/xml.ts';
import { parseCibScore, resolveIdRef } from '../cib-attributes.ts';
import { describeIgnoredProperty, isPropertyIgnored, listPropertyNames, toPortableName } from './property-names.ts';

/* Reads the cluster properties of a `<configuration>` with Pacemaker's precedence (Pacemaker Explained). */

/** The set that Pacemaker reads first, whatever the scores. */
export const bootstrapSetId = 'cib-bootstrap-options';

/** A cluster property as it is written. */
export interface ClusterProperty {
  readonly name: string;
  readonly value: string;
  /** The nvpair in a cluster_property_set, which may refer to another one for its name and value. */
  readonly pair: Element;
  /** Whether the set has a rule, so that only Pacemaker can tell when it applies. */
  readonly isConditional: boolean;
}

const getPriority = ({ attributes: { id, score } }: Element): number =>
  id === bootstrapSetId ? Number.MAX_SAFE_INTEGER : parseCibScore(score);

/** Lists every pair in the property sets, in the order in which Pacemaker reads them. */
export function listPropertyPairs(configuration: Element | undefined): readonly ClusterProperty[] {
  const resolve = (item: Element) => resolveIdRef(configuration, item);
  const sets = getChildElements(findElement(configuration, 'crm_config'), 'cluster_property_set').map(resolve);
  return sets
    .toSorted((a, b) => getPriority(b) - getPriority(a))
    .flatMap((set) => {
      const isConditional = getChildElements(set, 'rule').length > 0;
      return getChildElements(set, 'nvpair').map((pair) => {
        const { name = '', value = '' } = { ...resolve(pair).attributes, ...pair.attributes };
        return { name, value, pair, isConditional };
      });
    });
}

/** Returns the release that a cluster's controller runs, such as `2.1.5`. Undefined until one has been elected. */
export function getPacemakerRelease(configuration: Element | undefined): string | undefined {
  const version = listPropertyPairs(configuration).find(({ name }) => name === 'dc-version');
  return /^\d+\.\d+\.\d+/.exec(version?.value ?? '')?.[0];
}

/** Explains each property that the cluster's release ignores, although other releases read it. */
export function describeIgnoredProperties(configuration: Element | undefined): readonly string[] {
  const release = getPacemakerRelease(configuration);
  const names = new Set(listPropertyPairs(configuration).map(({ name }) => name));
  return [...names].flatMap((name) =>
    release && isPropertyIgnored(name, release) ? describeIgnoredProperty(name, release) : [],
  );
}

/** Returns the pairs that take effect, by portable name. Rules are not evaluated: such a set is taken to apply. */
export function getEffectiveProperties(configuration: Element | undefined): ReadonlyMap<string, ClusterProperty> {
  const release = getPacemakerRelease(configuration);
  const byName = new Map<string, ClusterProperty>();
  for (const property of listPropertyPairs(configuration)) {
    if (property.value.toLowerCase() === '#default') byName.delete(property.name);
    else if (!isPropertyIgnored(property.name, release)) byName.getOrInsert(property.name, property);
  }
  const isOverridden = (name: string) => listPropertyNames(name).find((other) => byName.has(other)) !== name;
  return new Map(
    [...byName].flatMap(([name, property]) => (isOverridden(name) ? [] : [[toPortableName(name), property] as const])),
  );
}
