import { type Element, parseXml } from '../../../../formats/xml.ts';
import { InvalidInputError } from '../../../../model/errors.ts';
import { createLocator } from '../../../../util/locator.ts';
import { parseCibConfiguration } from '../cib.ts';
import { type ClusterProperty, getPacemakerRelease, listPropertyPairs } from '../cluster/properties.ts';
import {
  describeIgnoredProperty,
  isPropertyIgnored,
  listPropertyNames,
  toPortableName,
  toPortableValue,
} from '../cluster/property-names.ts';
import { blankResourceFileComments } from './scan.ts';
import { isPropertyCommand, listCommandLines } from './script.ts';

/*
 * A resource file may be written for another release of Pacemaker than the guests run. Whatever has a portable
 * spelling is translated, which needs no guest. The rest is checked once the guests' release is known.
 */

/** How to apply one of the file's cluster properties. */
export type PropertyTranslation =
  /** Another name of the same property takes precedence. */
  | { readonly is: 'overridden' }
  /** That name is only set by a rule. Under a single name, the sets' order would decide instead. */
  | { readonly is: 'ambiguous'; readonly message: string }
  | { readonly is: 'portable'; readonly name: string; readonly value: string };

function translate({ name, value }: ClusterProperty, all: readonly ClusterProperty[]): PropertyTranslation {
  const names = listPropertyNames(name);
  const preferred = names.slice(0, names.indexOf(name));
  const overriding = preferred.flatMap((other) => all.filter((property) => property.name === other));
  const [first] = overriding;
  if (!first) return { is: 'portable', name: toPortableName(name), value: toPortableValue(name, value) };
  if (overriding.some(({ isConditional }) => !isConditional)) return { is: 'overridden' };
  return { is: 'ambiguous', message: `${name} is also set as ${first.name}, in a set with a rule` };
}

/** Returns text such as `fencing-enabled as stonith-enabled`, or nothing if the spelling is portable. */
function describeTranslation(name: string, value: string): readonly string[] {
  const portableName = toPortableName(name);
  const portableValue = toPortableValue(name, value);
  if (portableValue !== value) return [`${name}=${value} as ${portableName}=${portableValue}`];
  return portableName === name ? [] : [`${name} as ${portableName}`];
}

/** Translates each nvpair in the property sets of the user's `<configuration>`. */
export function translateProperties(configuration: Element): ReadonlyMap<Element, PropertyTranslation> {
  const all = listPropertyPairs(configuration);
  return new Map(all.map((property) => [property.pair, translate(property, all)]));
}

/** Lists the properties that `translateProperties` respells. */
export function describeTranslations(configuration: Element): readonly string[] {
  const all = listPropertyPairs(configuration);
  const respelled = all.filter((property) => translate(property, all).is === 'portable');
  return [...new Set(respelled.flatMap(({ name, value }) => describeTranslation(name, value)))];
}

/**
 * Respells the `property` commands in crm syntax or a script, because pcs and crm reject what the guests' release does
 * not know. A property that the script calls by several names is left to `translateProperties`.
 * @returns the script with the same line numbers, and what was respelled
 */
export function translateScriptProperties(script: string): { text: string; translated: readonly string[] } {
  const commands = listCommandLines(script, isPropertyCommand);
  const numbers = new Set(commands.map(({ line }) => line));
  const words = new Set(blankResourceFileComments(script).match(/[\w-]+/g));
  const translated = new Set<string>();
  const respell = (word: string, name: string, assignment = '', value = '') => {
    if (listPropertyNames(name).some((other) => other !== name && words.has(other))) return word;
    for (const description of describeTranslation(name, value)) translated.add(description);
    return toPortableName(name) + assignment + toPortableValue(name, value);
  };
  const lines = script
    .split('\n')
    .map((line, n) => (numbers.has(n + 1) ? line.replace(/([\w-]+)(?:(=["']?)([\w-]*))?/g, respell) : line));
  return { text: lines.join('\n'), translated: [...translated] };
}

const debianVersions = 'Debian 12 has Pacemaker 2.1.5, and Debian 13 has 3.0.0';

/**
 * Checks that a running cluster reads all of the file's properties.
 * @param desired - the translated `<configuration>`
 * @param cib - the output of `cibadmin -Q`
 * @param text - the file's content, in any format
 * @throws InvalidInputError at the first mention of each property that the cluster would ignore
 */
export function assertPropertiesAreRead(desired: string, cib: string, text: string, file: string): void {
  const release = getPacemakerRelease(parseCibConfiguration(cib));
  if (release === undefined) return;
  const names = listPropertyPairs(parseXml(desired, 'configuration', file)).map(({ name }) => name);
  const diagnostics = [...new Set(names)]
    .filter((name) => isPropertyIgnored(name, release))
    .map((name) => {
      const offset = blankResourceFileComments(text).indexOf(name);
      return {
        place: offset < 0 ? { file } : { file, line: createLocator(text, file)(offset).line },
        message: `the guests' ${describeIgnoredProperty(name, release)}`,
        hint: `remove this property, or rebuild the lab with another image; ${debianVersions}`,
      };
    });
  if (diagnostics.length > 0) throw new InvalidInputError(diagnostics);
}
