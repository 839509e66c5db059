import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  parseXmLongList,
  readXmDomains,
  readXmDomainTable,
} from '../../../../src/drivers/hypervisors/xen-xm/xm-list.ts';
import { parseDomainTable } from '../../../../src/drivers/hypervisors/xen/domain-table.ts';
import type { HostReader } from '../../../../src/model/host.ts';
import { anyCharacter } from '../../../fuzz/any-character.ts';

const parseStates = (stdout: string) =>
  Object.fromEntries(parseDomainTable(stdout)?.map(({ name, state }) => [name, state]) ?? []);

describe('xm list', () => {
  test('parses cookbook-era output', () => {
    const stdout = `Name                                      ID Mem(MiB) VCPUs State   Time(s)
Domain-0                                   0     1500     2 r-----   1234.5
frederick                                  1      255     1 -b----     12.3
molly                                      2      255     1 ------      0.0
a-name-that-is-longer-than-its-column-of-40 13      255     1 --p---      9.9
`;
    expect(parseStates(stdout)).toEqual({
      'Domain-0': 'running',
      frederick: 'running',
      molly: 'running',
      'a-name-that-is-longer-than-its-column-of-40': 'paused',
    });
  });

  test('tolerates any header spacing', () => {
    const stdout =
      'Warning: something\r\n' +
      'Name ID  Mem VCPUs      State   Time(s)  Label\r\n' +
      'molly\t3 256 1 -b---- 1.0 INACTIVE\r\n';
    expect(parseStates(stdout)).toEqual({ molly: 'running' });
  });

  test.each([
    ['---s--', 'shutdown'],
    ['----c-', 'crashed'],
    ['---sc-', 'crashed'],
    ['-----d', 'dying'],
    ['---s-d', 'dying'],
    ['-bp---', 'paused'],
    ['rb----', 'running'],
  ])('%s is %s', (flags, state) => {
    expect(parseStates(`Name ID Mem(MiB) VCPUs State Time(s)\nmolly 3 256 1 ${flags} 1.0`)).toEqual({ molly: state });
  });

  test('omits stopped domains whose configuration xend retains', () => {
    const stdout = `Name                                      ID   Mem VCPUs      State   Time(s)
Domain-0                                   0  1500     2     r-----   1234.5
off                                             256     1                  0.0
off-too                                         256     1     ------       0.0
`;
    expect(parseStates(stdout)).toEqual({ 'Domain-0': 'running' });
  });
});

const longListOutput = `(domain
    (domid 0)
    (on_crash restart)
    (uuid 00000000-0000-0000-0000-000000000000)
    (name Domain-0)
    (image (linux (kernel ) (notes (GUEST_OS linux))))
)
(domain
    (domid 1)
    (uuid 8d1a8210-69de-4c55-8cf8-deb2356fc7b2)
    (name molly)
    (bootloader_args "-q 'x) y'")
    (device
        (vif
            (bridge xenbr0)
            (mac 00:16:3e:00:cf:fe)
            (script vif-bridge)
        )
    )
    (device (tap (uname tap:aio:/guests/molly.img) (dev xvda:disk) (mode w)))
    (device (vif (mac 00:16:3E:00:CF:FF)))
)
`;

describe('xm list --long', () => {
  test('parses dom0 and a guest', () => {
    expect(parseXmLongList(longListOutput)).toEqual([
      { name: 'Domain-0', uuid: '00000000-0000-0000-0000-000000000000', macs: [], disks: [] },
      {
        name: 'molly',
        uuid: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
        macs: ['00:16:3e:00:cf:fe', '00:16:3E:00:CF:FF'],
        disks: ['/guests/molly.img'],
      },
    ]);
  });

  test('finds every kind of disk path', () => {
    const disks = ["'file:/srv/it\\'s (old).img'", 'phy:vg0/mail'].map((path) => `(device (vbd (uname ${path})))`);

    expect(parseXmLongList(`(domain (cpu (name x)) (name 'a b') ${disks.join('')})`)).toMatchObject([
      { name: 'a b', disks: ["/srv/it's (old).img", '/dev/vg0/mail'] },
    ]);
  });

  test.each(['', 'Error: no', '(domain (domid 1))', '(node (name a))', longListOutput.slice(0, -20)])(
    'rejects malformed output (%#)',
    (text) => expect(parseXmLongList(text)).toBeUndefined(),
  );
});

test('never throws on arbitrary input', async () => {
  const arbitraryText = fc.oneof(
    fc.string({ unit: anyCharacter }),
    fc.string({ unit: fc.constantFrom('(', ')', 'domain', 'name', 'device', 'vif', 'mac', ' ', "'", '"', '\\', '\n') }),
  );
  await fc.assert(
    fc.property(arbitraryText, (text) => {
      for (const { name } of parseXmLongList(`${text}${longListOutput}`) ?? []) expect(typeof name).toBe('string');
      parseDomainTable(`Name ID Mem VCPUs State Time(s)\n${text}`);
    }),
    { numRuns: 500 },
  );
});

describe.each([readXmDomains, readXmDomainTable])('not treated as an empty list (%#)', (list) => {
  test.each([
    [{ code: 1, stdout: '', stderr: 'no xend' }, 'no xend'],
    [{ code: 0, stdout: 'Error: Unable to connect to xend', stderr: '' }, 'cannot parse the output'],
    [{ code: 0, stdout: '', stderr: '' }, 'cannot parse the output'],
  ])('%j', async (result, reason) => {
    const dom0 = { name: 'dom0', read: async () => result } as unknown as HostReader;

    await expect(list(dom0)).rejects.toThrow(`on dom0: xm list failed: ${reason}`);
  });
});
