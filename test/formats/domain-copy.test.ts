import { describe, expect, test } from 'vitest';
import { type RewriteOptions, rewriteDomainFile } from '../../src/api/rewrite.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { buildGuestHardware } from '../../src/drivers/hypervisors/hardware.ts';
import { getDrivers } from '../../src/drivers/index.ts';
import { getPrimaryGuest } from '../../src/config/lab.ts';
import { type SampleDomain, libvirtDomains, getCopyOptions, xenDomains } from './sample-domains.ts';

/*
 * `lab rewrite` must preserve unrelated settings and regenerate unique values.
 * test/real/containers/rewrite.test.ts validates the same output with xl and libvirt.
 */

const domains = [...xenDomains, ...libvirtDomains];
const rewrite = (text: string, options: RewriteOptions) => rewriteDomainFile(text, options, 'web');
const findDomainText = (styleFragment: string) =>
  (domains.find(({ style }) => style.includes(styleFragment)) as SampleDomain).text;

/** Patterns for values that must be unique to a domain. */
const uniqueValuePatterns = [
  /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g,
  /\b[\da-f]{2}(:[\da-f]{2}){5}\b/gi,
  /,vifname=[\w-]+|\s*<target dev=.(web|vnet)[^>]*>/g,
  /(vncdisplay|spiceport|spicetls_port) ?= ?\d+|vncunused ?= ?0|vnclisten=.*|port=.5907. autoport=.no./g,
  /[^"':]+\.(log|sock)\b|<nvram>.*<\/nvram>| path=.\/run\/libvirt[^"']*./g,
];
/** What replaces those values when the hypervisor chooses them. */
const autoAssignedPattern = /vncunused ?= ?1|port=.-1. autoport=.yes.|<nvram><\/nvram>|<nvram\/>/g;

const stripUniqueValues = (text: string) =>
  [...uniqueValuePatterns, autoAssignedPattern]
    .reduce((rest, pattern) => rest.replace(pattern, ''), text)
    .replaceAll('"', "'");

test('there are thirty files', () => expect(domains).toHaveLength(30));

describe.each(domains)('$style', (domain) => {
  const { text, firstDisk } = domain;

  test('settings not covered by the options are preserved', () => {
    const copy = rewrite(text, getCopyOptions(domain)).text;

    const expected = text
      .replace(firstDisk.path, firstDisk.path.replace('web', 'web2'))
      .replace(/(?<=name *= *.|<name>)web(?=['"<])/, 'web2');
    expect(stripUniqueValues(copy)).toBe(stripUniqueValues(expected));
  });

  test('the copy shares no values that must be unique', () => {
    const copy = rewrite(text, getCopyOptions(domain)).text;

    const listValues = (file: string) =>
      uniqueValuePatterns.flatMap((pattern) => file.toLowerCase().replaceAll('"', "'").match(pattern) ?? []);
    expect(listValues(copy).filter((value) => listValues(text).includes(value))).toEqual([]);
  });

  test('the first disk is reported while it is shared with the original', () => {
    const disk = `the writable disk ${firstDisk.path}`;

    expect(rewrite(text, { name: 'web2' }).shared).toContain(disk);
    expect(rewrite(text, getCopyOptions(domain)).shared).not.toContain(disk);
  });

  test('renaming to the same name changes nothing', () =>
    expect(rewrite(text, { name: 'web' })).toEqual({ text, shared: [], removed: [] }));
});

test.each([
  ['logical volumes', ['the writable disk /dev/vg0/web-swap', 'the IP address 192.0.2.25']],
  ['xen-tools, a read-only disk', ['the writable disk /dev/vg0/web-swap', 'the IP address 192.0.2.25']],
  ['CD drives', []],
  ['a host device', ['the host device 0000:03:00.0']],
  ['a CD', []],
  ['a shared disk', ['the writable disk /srv/shared.img']],
  ['an IP filter', ['the IP address 192.0.2.25']],
])('for the file with %s, lab reports %j', (styleFragment, expectedShared) => {
  const domain = domains.find(({ style }) => style.includes(styleFragment)) as SampleDomain;

  expect(rewrite(domain.text, getCopyOptions(domain)).shared).toEqual(expectedShared);
});

test.each([
  ['<vsock><cid auto="no" address="5"/></vsock>', "<cid auto='yes'/>"],
  ['<graphics type="vnc" socket="/run/web.vnc"/>', '/run/web2.vnc'],
  ['<interface><virtualport><parameters interfaceid="1"/></virtualport></interface>', '<parameters/>'],
  ['<interface><filterref><parameter name="MAC" value="1"/></filterref></interface>', '<filterref></filterref>'],
  ['<interface type="hostdev"><source><address bus="3" slot="1"/></source></interface>', 'the host device 3:1'],
  ['<tpm><backend type="passthrough"><device path="/dev/tpm0"/></backend></tpm>', 'the host device /dev/tpm0'],
  ['<serial type="tcp"><source mode="bind" service="4555"/></serial>', 'the TCP port 4555'],
])('lab regenerates or reports %s', (device, expected) => {
  const { text, shared } = rewrite(`<domain><name>web</name><devices>${device}</devices></domain>`, { name: 'web2' });

  expect([text, ...shared].join()).toContain(expected);
});

test('the original’s MAC address is reported if the user assigns it to the copy', () => {
  const { shared } = rewrite(findDomainText('HVM'), { name: 'web2', vif: ['mac=00:16:3E:AA:00:01'] });

  expect(shared).toContain('the MAC address 00:16:3e:aa:00:01');
});

test('a disk for an empty xm CD drive is written in xm syntax', () => {
  expect(rewrite('disk = [ ",hdc:cdrom,r" ]', { disk: ['/b.iso,hdc'] }).text).toBe(
    'disk = [ "file:/b.iso,hdc:cdrom,r" ]',
  );
});

test('lab reports that it cannot regenerate values set by Python code', () => {
  expect(rewrite('name = "web"\nvif = cards()\n', { name: 'web2' }).shared).toEqual([
    'the Python-computed value of vif',
  ]);
});

test('lab up regenerates the same values when it copies a base domain config file', () => {
  const lab = parseLab('{hypervisor: xen, guests: [molly]}', 'lab.yaml');

  const text = getDrivers(lab).hypervisor.editDomain(
    findDomainText('HVM'),
    buildGuestHardware(lab, getPrimaryGuest(lab)),
    {
      file: 'Default',
      annotate: false,
    },
  );

  expect(text).toContain('vncdisplay = 8\nvncunused = 1\nserial = "file:/var/log/xen/molly-serial.log"');
});

describe('--disk', () => {
  test.each([
    ['HVM', 'file:/srv/web2.qcow2,xvda,w', '"/srv/web2.qcow2,qcow2,xvda,w", \'/srv/web-data'],
    ['HVM', '/srv/new.img,xvdc', ', "/srv/new.img,raw,xvdc,w" ]'],
    ['HVM', 'vdev=xvda,target=/srv/a,b', '"format=qcow2,vdev=xvda,access=rw,target=/srv/a,b"'],
    ['HVM', '/srv/web2.qcow2,xvda,r', '"/srv/web2.qcow2,qcow2,xvda,r"'],
    ['logical volumes', '/dev/vg0/web2-disk,xvda2,w', '"phy:/dev/vg0/web2-disk,xvda2,w",\n'],
    ['logical volumes', '/srv/web2.img,xvda2', '"file:/srv/web2.img,xvda2,w"'],
    ['logical volumes', 'drbd:r0,xvda2,w', '"drbd:r0,xvda2,w"'],
    ['logical volumes', '/dev/s,raw,xvdb,rw,backendtype=qdisk', '"/dev/s,raw,xvdb,rw,backendtype=qdisk",\n'],
    ['PVH', '/dev/vg0/web2,raw,xvda,rw', '[ "format=raw, vdev=xvda, access=rw, target=/dev/vg0/web2" ]'],
    ['PVH', '/srv/b.iso,xvdc:cdrom,r', 'vdev=xvdc, access=r, devtype=cdrom, target=/srv/b.iso'],
    [
      'comments in lists',
      '/srv/new.img,xvdd',
      'xvdc\',  # goes with the next upgrade\n    "/srv/new.img,,xvdd,access=w",\n]',
    ],
    ['logical volumes', '/srv/c.qed,qed,xvde', '"/srv/c.qed,qed,xvde,access=w"'],
    ['default settings', '/srv/web2.qcow2,vda,w', 'type="qcow2"'],
    ['a shared disk', '/srv/other.img,vdb,w', '<shareable/>'],
    ['virt-manager, a read-only disk', '/srv/other.img,vdb', '<readonly/>'],
  ])('in the file with %s, %s gives %s', (styleFragment, disk, expected) => {
    expect(rewrite(findDomainText(styleFragment), { disk: [disk] }).text).toContain(expected);
  });

  test.each([
    ['logical volumes', '/srv/web2.qcow2,xvda2,w', 'would be attached in raw format, but its extension suggests qcow2'],
    ['a raw file', '/srv/web2.qcow2,vda,w', 'would be attached in raw format, but its extension suggests qcow2'],
    ['logical volumes', 'phy:/dev/shared,xvdb,w!', 'access mode "w!" is supported only by xm'],
    ['HVM', '/srv/a.vmdk,vmdk,xvda', 'the vmdk format is supported only by xm'],
    ['an xm disk prefix', 'tap:aio:/guests/quorum.dsk,xvdb,w!', 'access mode "w!" is supported only by xm'],
    ['a raw file', '/srv/a.img,foo', 'invalid device name "foo": specify a name such as vda'],
    ['HVM', 'web2.qcow2,xvda', 'specify an absolute path'],
    ['HVM', '/a,raw,xvda,backendtpye=phy', 'unknown parameter `backendtpye`'],
    ['a raw file', 'drbd:db2,vda,w', 'libvirt XML requires an absolute path'],
  ])('in the file with %s, %s is refused', (styleFragment, disk, message) => {
    expect(() => rewrite(findDomainText(styleFragment), { disk: [disk] })).toThrow(message);
  });
});

describe('--vif', () => {
  test.each([
    ['logical volumes', ['mac=00:16:3e:10:00:02'], /\[ "ip=192.0.2.25 ,mac=00:16:3e:10:00:02,bridge=br0" \]/],
    ['logical volumes', ['ip='], /\[ "mac=00:16:3E:10:00:01,bridge=br0" \]/],
    ['HVM', ['mac=00:16:3e:aa:00:11'], /00:11,bridge=br0,vifname=web-lan", 'mac=00:16:3e:aa:00:02,bridge=br1/],
    ['HVM', ['', 'bridge=br2'], /bridge=br0,vifname=web-lan', "mac=00:16:3e:aa:00:02,bridge=br2,/],
    ['HVM', ['mac=new'], /"mac=00:16:3e:(?!aa:00:01)[\da-f:]{8},bridge=br0/],
    ['two bridges', ['mac=new'], /52:54:00:(?!aa:00:01)[^]*"br0"[^]*52:54:00:aa:00:02[^]*"br1"/],
    ['two bridges', ['model=e1000,vifname=lan2'], /<model type='e1000'\/><target dev='lan2'\/>/],
  ])('in the file with %s, %j changes only these keys', (styleFragment, vif, expected) => {
    expect(rewrite(findDomainText(styleFragment), { vif }).text).toMatch(expected);
  });

  test.each([
    ['HVM', 'mac=00:16:3e:aa:00:11,brigde=br0', 'unknown vif key "brigde"; valid keys: mac, bridge'],
    ['two bridges', 'rate=10Mb/s', '"rate" is not supported for libvirt XML; supported keys: mac, bridge'],
  ])('in the file with %s, %s is refused', (styleFragment, vif, message) => {
    expect(() => rewrite(findDomainText(styleFragment), { vif: [vif] })).toThrow(message);
  });
});
