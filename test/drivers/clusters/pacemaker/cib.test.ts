import { describe, expect, test } from 'vitest';
import { renderFencingCibConfig } from '../../../../src/drivers/clusters/pacemaker/resource-file/desired-resources.ts';
import { findMissingCibLines, mergeCibConfigurations } from '../../../../src/drivers/clusters/pacemaker/cib.ts';
import { fenceXvmAgent } from '../../../../src/drivers/fencing/fence-xvm.ts';
import { parseLab } from '../../../../src/labs/parse-lab.ts';
import { InvalidInputError } from '../../../../src/model/errors.ts';

/** Renders the fencing configuration for the guests in a YAML fragment. */
const renderFencing = (guests: string, cib?: string) =>
  renderFencingCibConfig(parseLab(`guests: {${guests}}`, 'lab.yaml'), [fenceXvmAgent], cib);
const desired = renderFencing('frederick: , molly: ');

test('the first of two guests wins a fence race, and three guests need no delay', () => {
  const threeNodeConfig = renderFencing('frederick: , molly: , tom: ');
  expect(desired.match(/(?<=value=")[\w:]*\ds(?=")/g)).toEqual(['490s', 'frederick:10s', 'molly:0s']);
  expect(threeNodeConfig.match(/(?<=value=")[\w:]*\ds(?=")/g)).toEqual(['480s', 'frederick:0s', 'molly:0s', 'tom:0s']);
});

test('preserves user-set properties', () => {
  const cib = `<cib>${desired.replace('freeze', 'ignore')}</cib>`;
  const merged = mergeCibConfigurations(
    desired.replace('freeze', 'ignore'),
    renderFencing('frederick: , molly: ', cib),
  );
  expect(merged).toBe(desired.replace('freeze', 'ignore'));
});

describe('the difference from the desired CIB', () => {
  const full = `<cib crm_feature_set="3.16.2" epoch="7">${desired}<status/></cib>`;

  test('is empty if everything is present', () => expect(findMissingCibLines(full, desired)).toEqual([]));

  test('ignores unmanaged additions', () => {
    const extended = full
      .replace('<nvpair id="cib-bootstrap-options-stonith-enabled"', '<nvpair id="x" name="y" value="z"/>$&')
      .replace('<primitive id="fence-molly"', '<primitive id="Filesystem" class="ocf" type="x"/>$&')
      .replace('</operations>', '<op id="start" name="start" interval="0s"/></operations>');
    expect(findMissingCibLines(extended, desired)).toEqual([]);
  });

  test('is everything for an empty CIB', () =>
    expect(findMissingCibLines('<cib/>', desired).join('')).toContain(
      desired.replace(/\n */g, '').replace('<configuration>', ''),
    ));

  test.each([
    ['value="freeze"', 'value="stop"'],
    [' score="-INFINITY"', ''],
    ['timeout="160s"', 'timeout="20s"'],
    [/<nvpair id="fence-molly[^>]*-ipport" [^>]*>/, ''],
  ])('is the line with %s', (from, to) => {
    const missing = findMissingCibLines(full.replace(from, to), desired);
    expect(missing).toEqual([expect.stringMatching(from)]);
  });

  test('cannot be computed for input that is not a CIB', () => {
    expect(() => findMissingCibLines('', desired)).toThrow(InvalidInputError);
    expect(() => findMissingCibLines('<crm_mon/>', desired)).toThrow(
      'cibadmin -Q:1:1: the root element must be <cib>, not <crm_mon>',
    );
  });
});
