import type { Element } from '../../../formats/xml.ts';

/*
 * Pacemaker 2.1.5 (Debian 12) cannot store a line break or a tab in an attribute. It accepts one, but returns `\n`,
 * `\r` or four spaces in its place.
 */

const toStoredValue = (value: string): string =>
  value.replaceAll('\n', '\\n').replaceAll('\r', '\\r').replaceAll('\t', '    ');

/** Returns the cluster's attributes that hold the desired value in its stored form. Writing them again is futile. */
export const findAlteredAttributes = (desired: Element, found: Element | undefined): Record<string, string> =>
  Object.fromEntries(
    Object.entries(desired.attributes).flatMap(([name, value]) => {
      const stored = toStoredValue(value);
      return stored !== value && found?.attributes[name] === stored ? [[name, stored]] : [];
    }),
  );

/**
 * Returns a notice if the cluster has altered a parameter's value. A description has no effect, so it is ignored.
 * @param desired - all elements in the resource file
 * @param cluster - all elements in the cluster's configuration
 */
export function describeAlteredValues(desired: readonly Element[], cluster: readonly Element[]): readonly string[] {
  const byId = new Map(cluster.map((item) => [item.attributes.id, item]));
  return desired
    .filter((item) => 'value' in findAlteredAttributes(item, byId.get(item.attributes.id)))
    .map(
      ({ attributes: { id = '' } }) =>
        `this version of Pacemaker stores line breaks as "\\n" and tabs as spaces, so the value of ${id} has changed`,
    );
}
