import { parseXml as parse, XmlComment, XmlElement, XmlError, type XmlNode, XmlText } from '@rgrove/parse-xml';
import { assertDefined } from '../util/assert-defined.ts';
import { InvalidInputError, invalidInput, getLocationAtOffset } from '../model/errors.ts';
import { getRawAttribute, nvpairPattern } from '../model/secret-layouts.ts';
import { registerOptionSecrets, registerPublicNames } from '../model/secrets.ts';

/** An XML element. Names keep their namespace prefixes. */
export type Element = XmlElement;
export { XmlComment, XmlElement, XmlText };

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&apos;',
};

/** The characters that XML 1.0 cannot represent, even as a reference (section 2.2). */
const forbiddenCharacter = /[^\t\n\r\x20-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/u;

/**
 * Escapes text for XML. Tabs and line breaks become references, because a parser turns them into spaces in an
 * attribute, and text would be indented along with its element.
 * @throws InvalidInputError for characters that XML does not allow
 */
export function escapeXml(text: string): string {
  if (forbiddenCharacter.test(text))
    throw invalidInput('XML', `${JSON.stringify(text)} contains a character that is not allowed in XML`);
  return text.replace(/[&<>"'\t\n\r]/g, (char) => ENTITIES[char] ?? `&#${char.charCodeAt(0)};`);
}

/** Removes one level of XML escaping. Anything that is not a valid reference is left as is. */
export const unescapeXml = (text: string): string =>
  text.replace(/&(?:[a-z]+|#(\d{1,6}|x[\da-f]{1,5}));/gi, (reference, code?: string) =>
    code === undefined
      ? (Object.keys(ENTITIES).find((char) => ENTITIES[char] === reference) ?? reference)
      : String.fromCodePoint(Number(`0${code}`)),
  );

/**
 * Renders an element, indenting its children by two spaces. Undefined attributes and children are omitted.
 * @param content - text, or a list of rendered children
 * @throws InvalidInputError for characters that are not allowed in XML
 */
export function renderXmlElement(
  name: string,
  attributes: Readonly<Record<string, string | number | undefined>> = {},
  content: string | readonly (string | undefined)[] = [],
): string {
  const defined = Object.entries(attributes).filter(([, value]) => value !== undefined);
  const start = [name, ...defined.map(([key, value]) => `${key}="${escapeXml(String(value))}"`)].join(' ');
  if (typeof content === 'string') return `<${start}>${escapeXml(content)}</${name}>`;
  const childTexts = content.filter((child) => child !== undefined);
  if (childTexts.length === 0) return `<${start}/>`;
  const lines = childTexts.join('\n').split('\n');
  const inner = lines.map((line) => `  ${line}`).join('\n');
  return `<${start}>\n${inner}\n</${name}>`;
}

/** Registers the secrets and resource IDs in any CIB XML within `text`, which need not be well-formed. */
export function registerCibSecrets(text: string): void {
  for (const [tag] of text.matchAll(nvpairPattern))
    registerOptionSecrets(getRawAttribute(tag, 'name'), unescapeXml(getRawAttribute(tag, 'value')));
  const resources = text.match(/<(?:primitive|group|clone|master|bundle)\s[^<>]*/g) ?? [];
  registerPublicNames(resources.map((tag) => getRawAttribute(tag, 'id')));
}

const exceedsDepth = (parent: Element, levels: number): boolean =>
  levels < 0 || parent.children.some((child) => child instanceof XmlElement && exceedsDepth(child, levels - 1));

/**
 * Parses XML 1.0. Rejects entities defined in a DTD. If the text is a CIB, its secrets are masked from now on.
 * @param root - the permitted name or names of the root element
 * @param file - describes the input in messages, such as "the XML of domain molly"
 * @throws InvalidInputError with the line and column
 */
export function parseXml(text: string, root: string | readonly string[], file: string): Element {
  registerCibSecrets(text);
  let parsed: Element;
  try {
    // The parser throws if there is no root element.
    parsed = assertDefined(parse(text, { includeOffsets: true, preserveComments: true }).root, 'the root element');
    // Use libxml2's limit, because the depth at which the parser overflows the stack varies between Node versions.
    if (exceedsDepth(parsed, 256)) throw new RangeError('too deep');
  } catch (error) {
    const place = error instanceof XmlError ? { file, line: error.line, column: error.column } : { file };
    throw new InvalidInputError([{ place, message: `malformed XML: ${describeParseError(error)}` }]);
  }
  const names = [root].flat();
  if (names.includes(parsed.name)) return parsed;
  const message = `the root element must be <${names.join('> or <')}>, not <${parsed.name.slice(0, 40)}>`;
  throw new InvalidInputError([{ place: getLocationAtOffset(text, parsed.start, file), message }]);
}

/** Returns the parser's message without the trailing position and excerpt. InvalidInputError shows the position. */
function describeParseError(error: unknown): string {
  // The XML parser is recursive, so deeply nested elements overflow the stack.
  if (error instanceof RangeError) return 'elements are nested too deeply';
  return error instanceof Error ? error.message.replace(/ \(line \d+, column \d+\)[^]*$/, '') : String(error);
}

/** Returns the child elements with the given name, or all of them if `name` is omitted. */
export function getChildElements(parent: Element | undefined, name?: string): readonly Element[] {
  const isMatch = (node: XmlNode): node is Element =>
    node instanceof XmlElement && (name === undefined || node.name === name);
  return parent?.children.filter(isMatch) ?? [];
}

/** Follows a path of element names, taking the first matching child at each level. */
export function findElement(parent: Element | undefined, ...names: readonly string[]): Element | undefined {
  return names.reduce<Element | undefined>((current, name) => getChildElements(current, name)[0], parent);
}

/** Lists an element and all its descendants, in document order. */
export const listSelfAndDescendants = (item: Element): readonly Element[] => [
  item,
  ...getChildElements(item).flatMap(listSelfAndDescendants),
];
