import type { Element } from '../../../../formats/xml.ts';

/* Values that Pacemaker and crmsh alter on their way into the CIB. */

/**
 * Restores the non-ASCII characters that a script passed to `crm configure load`. crmsh 4.4 turns `é` into the text
 * `&#233;` (`parse` in parse.py).
 * @param cib - the XML that the script produced
 */
export function restoreNonAsciiCharacters(cib: string, script: string): string {
  const typed = new Set(script.match(/\P{ASCII}/gu)?.map((character) => `#${character.codePointAt(0) ?? 0};`));
  const literal = new Set(script.match(/#\d+;/g));
  return cib.replace(/&amp;(#\d+;)/g, (text, code: string) =>
    typed.has(code) && !literal.has(code) ? `&${code}` : text,
  );
}

/** Pacemaker 2.1.5 (Debian 12) accepts a line break or a tab in an attribute, but returns this form. */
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
