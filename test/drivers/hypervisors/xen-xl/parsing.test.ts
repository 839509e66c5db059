import { expect, test } from 'vitest';
import { isAutoballoonEnabled } from '../../../../src/drivers/hypervisors/xen-xl/xl-conf.ts';
import { parseXlList, parseXlLongList } from '../../../../src/drivers/hypervisors/xen-xl/xl-list.ts';

const header = 'Name                                        ID   Mem VCPUs\tState\tTime(s)';
const parseStates = (rows: string) =>
  Object.fromEntries(parseXlList(`${header}\n${rows}`)?.map(({ name, state }) => [name, state]) ?? []);

test('a domain that xl is still building does not count as paused', () => {
  const states = parseStates(`
Domain-0                                     0  2900     2     r-----     536.9
molly                                        2     0     0     --p---       0.0
frederick                                    3   512     1     --p---      10.0
`);

  expect(states).toEqual({ 'Domain-0': 'running', molly: 'being created', frederick: 'paused' });
});

test.each([
  ['---sr-', 'shutdown'],
  ['---sc-', 'crashed'],
  ['---sw-', 'crashed'],
  ['---sS-', 'shutdown'],
  ['---s?-', 'shutdown'],
])('a domain in state %s is listed as %s', (flags, state) => {
  expect(parseStates(`mail server 2      3   256     1     ${flags}       9.0\n`)).toEqual({ 'mail server 2': state });
});

test.each(['', 'molly 3 256 1 -b---- 1.0\n', `${header}\nmolly 3 256 1`, `${header}\nmolly 3 256 1 -b-`])(
  '%j is an invalid table rather than an empty one',
  (text) => expect(parseXlList(text)).toBeUndefined(),
);

test.each(['', '[{"domid": 1', '{}', '[{"domid": 1}]'])(
  '%j is an invalid domain list rather than an empty one',
  (text) => {
    expect(parseXlLongList(text)).toBeUndefined();
  },
);

test.each([
  ['#autoballoon="off"', 'placeholder', true],
  ['autoballoon="auto"', 'placeholder dom0_mem=2G', false],
  ['autoballoon = "on"', 'dom0_mem=2G', true],
  ['autoballoon="off"', '', false],
  ['autoballoon=0', '', false],
  ['vif.default.bridge="br0"; autoballoon="off"', '', false],
])('with %j in xl.conf and %j for Xen, dom0 balloons: %s', (conf, options, expected) => {
  expect(isAutoballoonEnabled(conf, `xen_commandline        : ${options}\n`)).toBe(expected);
});
