import { children, descend, type Element } from '../../../formats/xml.ts';
import { within } from './cib.ts';

/** A primitive of the CIB, and what else decides how Pacemaker calls its agent. */
export interface Configured {
  readonly cib: Element;
  readonly primitive: Element;
  /** The meta attributes of the clone around it, with their defaults. Undefined if it is in no clone. */
  readonly clone?: ReadonlyMap<string, string>;
}

/** The element that `id-ref` names, or else the element itself. */
export function referenced(cib: Element, item: Element): Element {
  const reference = item.attributes['id-ref'];
  return reference === undefined ? item : (within(cib).find(({ attributes }) => attributes.id === reference) ?? item);
}

/** Pacemaker counts INFINITY as a million. */
export const scoreIn = (text = '0') => Number(text.replace('INFINITY', '1000000')) || 0;

const msOf: Readonly<Record<string, number>> = { ms: 1, m: 60_000, h: 3_600_000 };

/**
 * Reads a time of the CIB, such as `20`, `20s`, `2min` or `PT2M`.
 * @returns milliseconds. Undefined for 0, and for other forms
 */
export function durationIn(text = ''): number | undefined {
  const [isIso, hours = 0, minutes = 0, seconds = 0] = /^PT(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?$/.exec(text) ?? [];
  if (isIso) return 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds)) || undefined;
  const [, number, unit = ''] = /^\s*(\d+)(?:\.\d*)?\s*(ms|m|h)?[a-z]*\s*$/i.exec(text) ?? [];
  return Number(number) * (msOf[unit.toLowerCase()] ?? 1000) || undefined;
}

export const setsIn = (cib: Element, owners: readonly (Element | undefined)[], kind: string) =>
  owners.flatMap((owner) =>
    children(owner, kind)
      .map((set) => referenced(cib, set))
      .toSorted((a, b) => scoreIn(b.attributes.score) - scoreIn(a.attributes.score)),
  );

/** The values in the sets of this kind. As in Pacemaker, the first value of a name counts. */
export function attributesOf(cib: Element, owners: readonly (Element | undefined)[], kind: string) {
  const pairs = setsIn(cib, owners, kind).flatMap((set) => children(set, 'nvpair'));
  const entries = pairs.map((pair) => {
    const { name = '', value = '' } = referenced(cib, pair).attributes;
    return [pair.attributes.name ?? name, value] as const;
  });
  return new Map(entries.toReversed());
}

/** A primitive, and then its template. */
export function withTemplate({ cib, primitive }: Configured): readonly Element[] {
  const templates = children(descend(cib, 'configuration', 'resources'), 'template');
  return [primitive, ...templates.filter(({ attributes }) => attributes.id === primitive.attributes.template)];
}

export const idOf = ({ attributes: { id = '' } }: Element) => id;

export const elementsNamed = (root: Element | undefined, name: string) =>
  (root ? within(root) : []).filter((e) => e.name === name);
