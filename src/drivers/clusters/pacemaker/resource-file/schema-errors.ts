import {
  type Element,
  parseXml,
  XmlElement,
  getChildElements,
  listSelfAndDescendants,
} from '../../../../formats/xml.ts';
import { type Diagnostic, getLocationAtOffset, InvalidInputError } from '../../../../model/errors.ts';
import type { HostReader } from '../../../../model/host.ts';
import { createLocator } from '../../../../util/locator.ts';
import { quoteShellWord } from '../../../../model/quote.ts';
import { getElementId } from '../cib-attributes.ts';
import { advise, labSsh, verbatim, type Hint } from '../../../../model/hint.ts';

/* Pacemaker validates the merged CIB. These functions report its objections at their place in the user's file. */

/** These elements refer to an ID, or have one that is not an XML ID (Pacemaker's schemas). */
const definesId = ({ name, attributes }: Element) =>
  attributes.id !== undefined && !/^(node|role|acl_target|acl_group|acl_user)$|_ref$/.test(name);

/** Reports each element whose ID an earlier element already has. */
export function listDuplicateIds(configuration: Element, text: string, file: string): readonly Diagnostic[] {
  const elements = listSelfAndDescendants(configuration).filter(definesId);
  const locate = createLocator(text, file);
  const firstById = new Map(elements.toReversed().map((item) => [getElementId(item), item]));
  return elements.flatMap((item) => {
    const first = firstById.get(getElementId(item)) ?? item;
    if (first === item) return [];
    const line = String(locate(first.start).line);
    const message = `ID "${getElementId(item)}" is already used by the <${first.name}> on line ${line}`;
    return { place: locate(item.start), message, hint: 'every ID must be unique within the configuration' };
  });
}

/** Reports each section, such as `<resources>`, that follows another of its kind. */
export function listRepeatedSections(configuration: Element, text: string, file: string): readonly Diagnostic[] {
  const locate = createLocator(text, file);
  const byName = Map.groupBy(getChildElements(configuration), ({ name }) => name);
  return [...byName].flatMap(([name, [first, ...others]]) =>
    others.map((item) => ({
      place: locate(item.start),
      message: `there is already a <${name}> section on line ${String(first && locate(first.start).line)}`,
      hint: 'move the contents of this one there',
    })),
  );
}

/** Explains how to upgrade an export whose schema predates Pacemaker 2. Undefined for any other file. */
function getUpgradeHint({ attributes }: Element, file: string, node: string): Hint | undefined {
  const schema = attributes['validate-with'] ?? '';
  if (!/^pacemaker-[12]\./.test(schema)) return undefined;
  // Pacemaker 2 no longer knows the schema pacemaker-1.1, which was the development version of 1.2.
  const upgrade =
    'sed "/<cib /s/pacemaker-1\\.1/pacemaker-1.2/" > /run/old.xml && ' +
    'CIB_file=/run/old.xml cibadmin --upgrade --force && cat /run/old.xml';
  return advise(
    `the file uses the old schema ${schema}; to write an upgraded copy, run: `,
    labSsh(node, upgrade),
    verbatim(` < ${quoteShellWord(file)} > upgraded.xml`),
  );
}

const listSelfAndAncestors = (item: unknown): readonly Element[] =>
  item instanceof XmlElement ? [item, ...listSelfAndAncestors(item.parent)] : [];

/**
 * Validates a CIB into which an XML resource file has been merged.
 * @throws InvalidInputError for the first element from that file that Pacemaker's schema rejects
 */
export async function assertSchemaAccepts(node: HostReader, merged: string, text: string, file: string): Promise<void> {
  const { stderr } = await node.read(['crm_verify', '--xml-pipe'], merged);
  // The later errors are mostly libxml2's attempts to match the rest of the section.
  const [, line, name = '', problem] = /line (\d+): element (\S+): Relax-NG validity error : (.*)/.exec(stderr) ?? [];
  if (problem === undefined) return;
  const locate = createLocator(merged, '');
  const rejected = listSelfAndDescendants(parseXml(merged, 'cib', 'the CIB')).find(
    (item) => item.name === name && locate(item.start).line === Number(line),
  );
  const owner = listSelfAndAncestors(rejected).find(definesId);
  const root = parseXml(text, ['configuration', 'cib'], file);
  const original =
    owner &&
    listSelfAndDescendants(root)
      .filter(definesId)
      .find((item) => getElementId(item) === getElementId(owner));
  throw new InvalidInputError([
    {
      place: original ? getLocationAtOffset(text, original.start, file) : { file },
      message:
        `Pacemaker's schema rejects this <${name}>, ` +
        `which has an unknown or missing attribute or child (${problem})`,
      hint: getUpgradeHint(root, file, node.name),
    },
  ]);
}
