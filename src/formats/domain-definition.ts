import { getLocationAtOffset, invalidInput, InvalidInputError } from '../model/errors.ts';
import { parseDomainFileValues } from './domain-file.ts';

/* Recognises the two kinds of domain definition: Xen config files and libvirt XML. */

/** XML with stray text above it, such as a warning from virsh, is still XML, and its parser names the line. */
export const isXmlText = (text: string): boolean => /^\s*</.test(text) || /^[ \t]*<domain[\s>]/m.test(text);

/** No domain can do without all of these keys. */
const essentialXenKeys = ['name', 'uuid', 'memory', 'kernel', 'bootloader', 'builder', 'disk', 'vif'];

/**
 * Checks that a file can be copied as a domain's definition.
 * @throws InvalidInputError if it is empty or another kind of file
 */
export function assertDomainDefinition(text: string, file: string): void {
  if (text.trim() === '') throw invalidInput(file, 'is empty; expected a Xen domain config file or libvirt domain XML');
  if (isXmlText(text)) assertDeclaredEncodingFits(text, file);
  else assertHasXenSettings(text, file);
}

function assertHasXenSettings(text: string, file: string): void {
  const values = parseDomainFileValues(text, file);
  if (!essentialXenKeys.some((key) => values.get(key) !== undefined))
    throw invalidInput(
      file,
      `not a Xen domain config file: it sets none of ${essentialXenKeys.join(', ')}`,
      'domain config files contain lines such as name = "molly"',
    );
}

const declaredEncodingPattern = /^(<\?xml\s[^>]*?\bencoding\s*=\s*["'])(?!utf-8["'])([\w.-]+)/i;

/** libvirt would decode such a file differently from lab, which reads only Unicode. */
function assertDeclaredEncodingFits(text: string, file: string): void {
  const [, , encoding = 'UTF-8'] = declaredEncodingPattern.exec(text) ?? [];
  const offset = /^(utf|ucs|unicode)/i.test(encoding) ? -1 : text.search(/\P{ASCII}/u);
  if (offset < 0) return;
  const message = `this character is in Unicode, but the XML declaration says ${encoding}`;
  const hint = 'change the declaration to encoding="UTF-8"';
  throw new InvalidInputError([{ place: getLocationAtOffset(text, offset, file), message, hint }]);
}

/** Makes an XML declaration name UTF-8, the encoding in which lab writes. */
export const declareUtf8 = (xml: string): string => xml.replace(declaredEncodingPattern, '$1UTF-8');
