import { getChildElements, type Element, listSelfAndDescendants } from '../../../formats/xml.ts';

/** Returns the element that `id-ref` points to, falling back to the element itself. */
export function resolveIdRef(cib: Element | undefined, item: Element): Element {
  const reference = item.attributes['id-ref'];
  return reference === undefined || !cib
    ? item
    : (listSelfAndDescendants(cib).find(({ attributes }) => attributes.id === reference) ?? item);
}

/** Parses a score. Pacemaker treats INFINITY as one million. */
export const parseCibScore = (text = '0') => Number(text.replace('INFINITY', '1000000')) || 0;

const msPerUnit: Readonly<Record<string, number>> = { ms: 1, m: 60_000, h: 3_600_000 };

/**
 * Parses a CIB duration such as `20`, `20s`, `2min` or `PT2M`.
 * @returns milliseconds, or undefined for 0 and unsupported formats
 */
export function parseCibDurationMs(text = ''): number | undefined {
  const [isIso, hours = 0, minutes = 0, seconds = 0] = /^PT(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?$/.exec(text) ?? [];
  if (isIso) return 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds)) || undefined;
  const [, number, unit = ''] = /^\s*(\d+)(?:\.\d*)?\s*(ms|m|h)?[a-z]*\s*$/i.exec(text) ?? [];
  return Number(number) * (msPerUnit[unit.toLowerCase()] ?? 1000) || undefined;
}

/** Lists each owner's attribute sets of one kind, such as `meta_attributes`, highest score first. */
const listAttributeSets = (cib: Element, owners: readonly (Element | undefined)[], kind: string) =>
  owners.flatMap((owner) =>
    getChildElements(owner, kind)
      .map((set) => resolveIdRef(cib, set))
      .toSorted((a, b) => parseCibScore(b.attributes.score) - parseCibScore(a.attributes.score)),
  );

/** Returns the values in all attribute sets of one kind. As in Pacemaker, the first value for a name wins. */
export function getCibAttributes(cib: Element, owners: readonly (Element | undefined)[], kind: string) {
  const pairs = listAttributeSets(cib, owners, kind).flatMap((set) => getChildElements(set, 'nvpair'));
  const entries = pairs.map((pair) => {
    const { name = '', value = '' } = resolveIdRef(cib, pair).attributes;
    return [pair.attributes.name ?? name, value] as const;
  });
  return new Map(entries.toReversed());
}

export const getElementId = ({ attributes: { id = '' } }: Element) => id;

export const findElementsByTag = (root: Element | undefined, name: string) =>
  (root ? listSelfAndDescendants(root) : []).filter((e) => e.name === name);
