import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { upsertXenDisk } from '../../src/formats/disk-edit.ts';
import { type DiskSpec, isDiskReadOnly, parseDiskOption } from '../../src/formats/disk-spec.ts';
import { parseVifOption, renderVifSpec, updateKeyValueList } from '../../src/formats/vif-spec.ts';
import { InvalidInputError } from '../../src/model/errors.ts';
import { anyCharacter } from '../fuzz/any-character.ts';

const optionName = '--disk';
const defaults = { format: 'raw', readOnly: false, shared: false, cdrom: false };

describe('a disk', () => {
  test.each<[string, DiskSpec]>([
    ['tap:aio:/guests/molly.img,xvda,w', { ...defaults, path: '/guests/molly.img', device: 'xvda' }],
    ['tap:aio:/guests/quorum.dsk,xvdb,w!', { ...defaults, path: '/guests/quorum.dsk', device: 'xvdb', shared: true }],
    ['phy:/dev/vg/lv,xvda,w', { ...defaults, path: '/dev/vg/lv', device: 'xvda' }],
    ['file:/guests/a b.img,hda,r', { ...defaults, path: '/guests/a b.img', device: 'hda', readOnly: true }],
    ['tap:qcow2:/guests/a.qcow2,xvda,w', { ...defaults, path: '/guests/a.qcow2', format: 'qcow2', device: 'xvda' }],
    [',hdc:cdrom,r', { ...defaults, path: '', device: 'hdc', readOnly: true, cdrom: true }],
    ['/dev/vg/lv,raw,xvda,rw', { ...defaults, path: '/dev/vg/lv', device: 'xvda' }],
    ['/guests/a.img,,xvda', { ...defaults, path: '/guests/a.img', device: 'xvda' }],
    ['/a.qcow2, qcow2, hdb, ro', { ...defaults, path: '/a.qcow2', format: 'qcow2', device: 'hdb', readOnly: true }],
    [',empty,hdc:cdrom,r', { ...defaults, path: '', device: 'hdc', readOnly: true, cdrom: true }],
    [
      'format=qcow2, vdev=xvda, access=ro, target=/a,b',
      { ...defaults, path: '/a,b', format: 'qcow2', device: 'xvda', readOnly: true },
    ],
    [
      'vdev=xvdb,backend=store,backendtype=phy,script=block-drbd,target=r0',
      { ...defaults, path: 'r0', device: 'xvdb' },
    ],
    ['/dev/vg/lv,raw,xvda,rw,discard', { ...defaults, path: '/dev/vg/lv', device: 'xvda' }],
    [',raw,xvda,rw,target=/a=b,', { ...defaults, path: '/a=b', device: 'xvda' }],
    ['vdev=xvda,target=nbd:store:10809', { ...defaults, path: 'nbd:store:10809', device: 'xvda' }],
    ['/a,raw,xvda,cdrom,devtype=disk', { ...defaults, path: '/a', device: 'xvda' }],
    ['vdev=xvda,\ntarget=/a,b', { ...defaults, path: '/a,b', device: 'xvda' }],
    ['vdev=xvda,grant_usage=1,target=/a', { ...defaults, path: '/a', device: 'xvda' }],
    [
      'vdev=xvda,colo,colo-host=h,colo-port=9000,colo-export=e,active-disk=/b,hidden-disk=/c,target=/a',
      { ...defaults, path: '/a', device: 'xvda' },
    ],
    ['file:/a.img,ioemu:hda,w', { ...defaults, path: '/a.img', device: 'hda' }],
    ...['phy:/a.iso,ioemu:hdc:cdrom,r', '/a.iso,,hdc,cdrom', '/a.iso,,hdc,,cdrom', '/a.iso,raw,hdc,devtype=cdrom'].map(
      (text): [string, DiskSpec] => [text, { ...defaults, path: '/a.iso', device: 'hdc', readOnly: true, cdrom: true }],
    ),
  ])('%s', (text, spec) => {
    const disk = parseDiskOption(text, optionName);

    const { path, device, format = 'raw', access = '', isCdrom: cdrom } = disk;
    expect({ path, device, format, cdrom, readOnly: isDiskReadOnly(disk), shared: access.endsWith('!') }).toEqual(spec);
  });

  test.each([
    ['/guests/a.img', 'missing device name'],
    ['', 'missing device name'],
    ['tap:aio:/a,xvda,x', 'invalid access value `x`; valid values: r, ro'],
    ['/dev/vg/guest,raw,xvda,rw,fast', 'unknown parameter `fast`'],
    ['vdev=xvda,format=iso,target=r0', 'invalid format value `iso`; valid values: raw, qcow2'],
  ])('%j is refused', (text, message) => {
    expect(() => parseDiskOption(text, optionName)).toThrow(`--disk: disk \`${text}\`: ${message}`);
  });

  test('arbitrary text throws only InvalidInputError', async () => {
    const unit = fc.constantFrom(...Array.from('tap:aio,xvda=wr!\n'), 'target=', 'phy:', ',raw,', ' ');
    await fc.assert(
      fc.property(fc.oneof(fc.string({ unit }), fc.string({ unit: anyCharacter })), (text) => {
        for (const act of [() => parseDiskOption(text, optionName), () => parseVifOption(text, optionName)]) {
          try {
            act();
          } catch (error) {
            expect(error).toBeInstanceOf(InvalidInputError);
          }
        }
      }),
      { numRuns: 1000 },
    );
  });
});

describe('--disk', () => {
  const upsert = (old: string, spec: string) => upsertXenDisk([old], parseDiskOption(spec, optionName));

  test.each([
    ['phy:/dev/vg/a,xvda,w', 'vdev=xvda,target=rbd:pool/b:id=admin', 'vdev=xvda,access=w,target=rbd:pool/b:id=admin'],
    ['phy:/dev/vg/a,xvda,w', 'rbd:pool/b,xvda', 'vdev=xvda,access=w,target=rbd:pool/b'],
    ['/a,raw,xvda,rw', '/site=b/b.img,xvda', 'format=raw,vdev=xvda,access=rw,target=/site=b/b.img'],
    ['/a,raw,xvda,rw', 'phy:vg/b,xvda', '/dev/vg/b,raw,xvda,rw'],
    ['/a,raw,xvda,rw', 'iscsi:iqn=b,xvda', 'format=raw,vdev=xvda,access=rw,script=block-iscsi,target=iqn=b'],
    ['/a,raw,hdc,rw,devtype=disk', '/b,hdc:cdrom,r', '/b,raw,hdc:cdrom,r'],
    ['/a,raw,xvda,rw,discard', '/a,xvda,no-discard', '/a,raw,xvda,rw,no-discard'],
    ['tap:aio:/a,xvda,w!', '/site=b/b.img,xvda', 'tap:aio:/site=b/b.img,xvda,w!'],
  ])('changes %s with %s to %s', (old, spec, expected) => expect(upsert(old, spec)).toEqual([expected]));

  test.each([
    ...['51712', '0xca00', '0145000', 'd0', 'd0p0', 'd0p2', '51714', '768', '2048', '268435456'].map((d) => [
      d,
      'xvda',
    ]),
    ['5632', 'xvdc'],
    ['xvdtq37', 'd536p37'],
    ['xvdb', '51728'],
  ])('does not put a second disk on %s by calling it %s', (old, device) => {
    expect(() => upsert(`/a,raw,${old},rw`, `/b,${device}`)).toThrow(`device ${device} conflicts with ${old} `);
  });

  test.each(['51728', 'd1', 'd0p2', '832'])('adds xvda1 beside %s', (old) => {
    expect(upsert(`/a,raw,${old},rw`, '/b,xvda1')).toHaveLength(2);
  });
});

describe('a vif', () => {
  test.each([
    ['bridge=br0', 'bridge=br1,untrusted', 'bridge=br1,untrusted'],
    ['trusted, bridge=br0', 'untrusted', ' bridge=br0,untrusted'],
    ['bridge=br0, untrusted', 'untrusted', 'bridge=br0, untrusted'],
    ['untrusted,bridge=br0', 'bridge=br1', 'untrusted,bridge=br1'],
  ])('%j with --vif %s becomes %j', (old, spec, expected) => {
    expect(updateKeyValueList(old, parseVifOption(spec, '--vif'))).toBe(expected);
  });

  test.each([
    ['trusted=1', 'these flags take no value'],
    ['trusted,untrusted', 'specify either trusted or untrusted'],
  ])('%s is rejected', (spec, message) => expect(() => parseVifOption(spec, '--vif')).toThrow(message));

  test('is parsed, and rendered in the cookbook’s style', () => {
    const [text, vif] = ['mac=00:16:3e:00:cf:fe,bridge=xenbr0', { mac: '00:16:3e:00:cf:fe', bridge: 'xenbr0' }];
    expect(parseVifOption(text, optionName)).toEqual(vif);
    expect(renderVifSpec(vif)).toBe(text);
    expect(parseVifOption('type=ioemu, bridge = xenbr1,', optionName)).toMatchObject({ bridge: 'xenbr1' });
    expect(parseVifOption('', optionName)).toEqual({});
  });

  test('is rejected unless it is a list of pairs', () => {
    expect(() => parseVifOption('xenbr0', optionName)).toThrow(
      '--disk: vif `xenbr0`: `xenbr0` is not a KEY=VALUE pair',
    );
  });
});
