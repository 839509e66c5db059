import { parseXml, XmlComment, XmlElement, type XmlNode, XmlText } from '@rgrove/parse-xml';
import { getChildElements, escapeXml } from '../../formats/xml.ts';
import { memoize } from '../../util/memoize.ts';

export { getChildElements, XmlElement, XmlText };

/** Renders an element or comment on one line, with no whitespace between children. */
export function renderCompactXml(node: XmlNode): string {
  if (node instanceof XmlComment) return `<!--${node.content}-->`;
  if (!(node instanceof XmlElement)) return '';
  const attributes = Object.entries(node.attributes).map(([key, value]) => `${key}="${escapeXml(value)}"`);
  const start = [node.name, ...attributes].join(' ');
  const content = node.children.map(renderCompactXml).join('') || escapeXml(node.text.trim());
  return content === '' ? `<${start}/>` : `<${start}>${content}</${node.name}>`;
}

/**
 * Parses a document and returns its root element.
 * @throws Error if `xml` is malformed; the message starts with the reason and position
 */
export function parseXmlRoot(xml: string): XmlElement {
  const { root } = parseXml(xml);
  if (!root) throw new Error('no root element');
  return root;
}

/** A memoised `parseXmlRoot`, since most commands read the same few documents. Do not mutate the result. */
export const parseXmlRootCached = memoize(parseXmlRoot);

/** Returns all elements with this name under `parent`, in document order. */
export function findDescendants(parent: XmlElement, name: string): readonly XmlElement[] {
  const found: XmlElement[] = [];
  const visit = (node: XmlNode) => {
    if (!(node instanceof XmlElement)) return;
    if (node.name === name) found.push(node);
    node.children.forEach(visit);
  };
  parent.children.forEach(visit);
  return found;
}

export function appendChild(parent: XmlElement, child: XmlElement): void {
  child.parent = parent;
  parent.children.push(child);
}

export function removeElement(element: XmlElement | undefined): void {
  const parent = element?.parent;
  if (parent instanceof XmlElement) parent.children = parent.children.filter((child) => child !== element);
}
