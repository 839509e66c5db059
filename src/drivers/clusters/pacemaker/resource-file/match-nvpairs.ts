import { getChildElements, type Element, XmlElement } from '../../../../formats/xml.ts';
import { isPropertyIgnored, toPortableName } from '../cluster/property-names.ts';

const getParent = ({ parent }: Element) => (parent instanceof XmlElement ? parent : undefined);

/**
 * Returns a key for what an nvpair sets, such as a cluster property or a resource parameter. Returns undefined for
 * other elements, and for pairs in a set with a rule or score, because such sets are meant to compete with others.
 */
function getSettingKey(pair: Element, release: string | undefined): string | undefined {
  const set = getParent(pair);
  const owner = set && getParent(set);
  const { name } = pair.attributes;
  if (pair.name !== 'nvpair' || name === undefined || !owner || getChildElements(set, 'rule').length > 0)
    return undefined;
  // A score does not help a property set, because Pacemaker always reads cib-bootstrap-options first.
  if (set.attributes.score !== undefined && set.name !== 'cluster_property_set') return undefined;
  const hasSynonyms = set.name === 'cluster_property_set' && release !== undefined && !isPropertyIgnored(name, release);
  const setting = hasSynonyms ? toPortableName(name) : name;
  return [owner.name, owner.attributes.uname ?? owner.attributes.id, set.name, setting].join('/');
}

/**
 * Finds the cluster's nvpairs that set the same thing as one in the file under a different ID. Pacemaker looks
 * pairs up by name, so it would ignore one of the two.
 * @param cluster - all elements in the cluster's configuration
 * @param file - all elements in the file
 * @param release - the cluster's Pacemaker release, which decides whether two names set the same property
 * @returns a map from each such cluster pair to its counterpart in the file
 */
export function matchNvpairsByName(
  cluster: readonly Element[],
  file: readonly Element[],
  release: string | undefined,
): ReadonlyMap<Element, Element> {
  const ids = new Set(file.map(({ attributes }) => attributes.id));
  const references = new Set(file.map(({ attributes }) => attributes['id-ref']));
  // A pair must stay in the file's set if another element refers to either the pair or the set.
  const isShared = (pair: Element) => [pair, getParent(pair)].some((item) => references.has(item?.attributes.id ?? ''));
  // If the file sets the same thing twice, the first pair wins, as in Pacemaker.
  const bySetting = new Map(
    file.toReversed().flatMap((pair) => (isShared(pair) ? [] : [[getSettingKey(pair, release), pair] as const])),
  );
  bySetting.delete(undefined);
  return new Map(
    cluster.flatMap((pair) => {
      const source = bySetting.get(getSettingKey(pair, release));
      return source && !ids.has(pair.attributes.id) ? [[pair, source] as const] : [];
    }),
  );
}
