import { expect, test } from 'vitest';
import { planCibUpdate } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import {
  describeAlteredValues,
  restoreNonAsciiCharacters,
} from '../../../../src/drivers/clusters/pacemaker/resource-file/stored-values.ts';
import { parseXml, listSelfAndDescendants } from '../../../../src/formats/xml.ts';
import { decodeText, type FileChange } from '../../../../src/model/change.ts';

const render = (value: string) =>
  `<configuration><resources><primitive id="d" description="${value}"><instance_attributes id="s">` +
  `<nvpair id="p" name="motd" value="${value}"/></instance_attributes></primitive></resources></configuration>`;
const typed = 'a&#10;b&#9;c&#13;';
/** What Pacemaker 2.1.5 returns for `typed`. */
const stored = String.raw`a\nb    c\r`;
const applied = decodeText((planCibUpdate('resources', render(typed))[0] as FileChange).after);

test('line breaks and tabs are written, and are up to date whether or not Pacemaker keeps them', () => {
  expect(applied).toContain(`value="${typed}"`);
  expect(planCibUpdate('resources', render(typed), applied)).toEqual([]);
  expect(planCibUpdate('resources', render(typed), applied.replaceAll(typed, stored))).toEqual([]);
  expect(planCibUpdate('resources', render(`x${typed}`), applied.replaceAll(typed, stored))).not.toEqual([]);
});

test('a parameter that Pacemaker has altered is reported', () => {
  const list = (value: string) => listSelfAndDescendants(parseXml(render(value), 'configuration', 'own'));

  expect(describeAlteredValues(list(typed), list(stored))).toEqual([expect.stringContaining('the value of p has')]);
  expect(describeAlteredValues(list(typed), list(typed))).toEqual([]);
});

test('characters that crmsh has turned into references are restored, unless the user typed the reference', () => {
  const cib = '<nvpair value="&amp;#233; &amp;#128512; &amp;#228; &amp;#252;"/>';

  const restored = restoreNonAsciiCharacters(cib, 'primitive d Dummy params a="é 😀 &#228; &#252;" # ü');

  expect(parseXml(restored, 'nvpair', 'own').attributes.value).toBe('é 😀 &#228; &#252;');
});
