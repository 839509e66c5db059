import { describe, expect, test } from 'vitest';
import { type RewriteOptions, rewriteDomainFile } from '../../src/api/rewrite.ts';

/* A clone never silently shares something exclusive with its original, and an ordinary clone gets no warnings. */

const uuid = '54a64a64-1db9-4c32-9e0d-0e9d63c4a86c';
const otherUuid = 'aaaaaaaa-2222-4333-8444-555555555555';

const clone = (text: string, options: RewriteOptions = {}) =>
  rewriteDomainFile(text, { name: 'web2', ...options }, 'web');
const cloneXen = (lines: string) => clone(`name = "web"\nuuid = "${uuid}"\n${lines}\n`);
const cloneXml = (content: string, options?: RewriteOptions) =>
  clone(`<domain type='kvm'><name>web</name><uuid>${uuid}</uuid>${content}</domain>`, options);
const cloneDevice = (device: string, options?: RewriteOptions) => cloneXml(`<devices>${device}</devices>`, options);

/** Removes the key from each finding. */
const listShared = ({ shared }: ReturnType<typeof clone>) => shared.map((item) => item.replace(/ \(\S+\)$/, ''));

describe('in a Xen config', () => {
  test.each([
    ['serial = [ "mon:telnet:127.0.0.1:4556,server=on,wait=off" ]', 'the port 4556'],
    ['serial = "udp:192.0.2.1:4555@:4556"', 'the port 4556'],
    ['serial = "pipe:/run/tty"', 'the path /run/tty'],
    ['serial = "/dev/ttyS1"', 'the host device /dev/ttyS1'],
    ['ioports = [ "2f8" ]', 'the host device ioports=2f8'],
    ['irqs = [ 3 ]', 'the host device irqs=3'],
    ['iomem = [ "f0000,1" ]', 'the host device iomem=f0000,1'],
    ['p9 = [ "tag=web,security_model=none,path=/srv/share" ]', 'the path /srv/share'],
    [`vtpm = [ "backend=tpm,uuid=${otherUuid}" ]`, `the UUID ${otherUuid}`],
    ['smbios = [ "system_serial_number=A1" ]', 'the identifier A1'],
    ['hostname = "shop"', 'the identifier shop'],
    ['extra = "ro nfsroot=192.0.2.1:/srv/shop"', 'the kernel argument nfsroot=192.0.2.1:/srv/shop'],
    [`extra = "ds=nocloud;i=${uuid}"`, `the UUID ${uuid}`],
    ['new_state = "/srv/state"', 'the path /srv/state'],
    ['new_device = [ "speed=3,logfile=out.log" ]', 'the path out.log'],
    ['new_port = 7000', 'the port 7000'],
    ['new_listen = "127.0.0.1:7000"', 'the port 7000'],
    ['new_lock = "lock-web"', 'the name lock-web'],
    ['serial = "file:/var/log/" + suffix', 'the Python-computed value of serial'],
  ])('%s is reported as %s', (line, expected) => expect(listShared(cloneXen(line))).toEqual([expected]));

  test('code that can set any key is reported', () => {
    expect(clone('execfile("/etc/xen/common")\nname = "web"\n').shared).toEqual([expect.stringContaining('execfile')]);
  });

  test.each([
    ['vnclisten = "[::1]:3"', /"\[::1\]:4"/],
    ['vnclisten = "0.0.0.0:1,websocket=6401"', /"0.0.0.0:2,websocket=(?!6401)\d{4}"/],
    ['vnclisten = "unix:/run/web.vnc"', /"unix:\/run\/web2.vnc"/],
    ['vfb = [ "vnclisten=[::]:3" ]', /vnclisten=\[::\]:4/],
    ['serial = "mon:unix:/run/web.tty,server=on"', /unix:\/run\/web2.tty,/],
  ])('%s is regenerated', (line, expected) => {
    expect(cloneXen(line)).toMatchObject({ text: expect.stringMatching(expected), shared: [] });
  });

  test.each([
    'kernel = "/srv/web/vmlinuz"; ramdisk = "/srv/web/initrd"; root = "/dev/mapper/web-root ro"',
    'bootloader = "/usr/bin/pygrub"; bootloader_args = [ "--kernel=/vmlinuz" ]',
    'extra = "console=hvc0 init=/bin/sh ip=dhcp"; ip = "off"',
    'disk = [ "file:/iso/web.iso,hdc:cdrom,r", "vdev=xvdb,access=ro,script=/etc/xen/scripts/block,target=/srv/a" ]',
    'vif = [ "bridge=br-web,script=/etc/xen/scripts/vif-bridge,rate=10Mb/s" ]',
    'serial = [ "pty", "tcp:192.0.2.1:4555", "file:/dev/null" ]; vnclisten = "0.0.0.0"; usbdevice = "tablet"',
    'import os\narch = os.uname()[4]\ndevice_model = "/usr/" + arch + "/qemu-dm"',
  ])('%s is not reported', (lines) => expect(cloneXen(lines).shared).toEqual([]));
});

describe('in libvirt XML', () => {
  test.each([
    ["<tpm><backend type='emulator'><source type='dir' path='/state/tpm'/></backend></tpm>", 'the path /state/tpm'],
    ["<memory model='nvdimm'><source><path>/images/a b.nvdimm</path></source></memory>", 'the path /images/a b.nvdimm'],
    [
      "<interface><portForward proto='tcp'><range start='2022' to='22'/></portForward></interface>",
      'the forwarded port 2022/tcp',
    ],
    ["<interface><portForward proto='udp'/></interface>", 'the forwarded port 1-65535/udp'],
    ["<interface type='server'><source address='192.0.2.1' port='5558'/></interface>", 'the TCP port 5558'],
    ["<filesystem><source dir='/srv/share'/><target dir='/mnt'/></filesystem>", 'the path /srv/share'],
    ["<rng><backend type='unix'><source mode='bind' path='/run/rng'/></backend></rng>", 'the path /run/rng'],
    ["<disk type='network'><source><host name='nas' port='10809'/></source></disk>", 'the writable disk nas:10809'],
    ['<disk><wwn>5000c50015ea71ad</wwn></disk>', 'the identifier 5000c50015ea71ad'],
    ["<shmem name='ring'/>", 'the shared memory ring'],
    ["<newdev><target path='/srv/state'/></newdev>", 'the path /srv/state'],
    ["<newdev><address port='7000'/></newdev>", 'the port 7000'],
    [`<newdev id='${otherUuid}'/>`, `the UUID ${otherUuid}`],
    ["<newdev hw='52:54:00:AA:00:01'/>", 'the MAC address 52:54:00:aa:00:01'],
    ['<newdev><key>web-lock</key></newdev>', 'the name web-lock'],
  ])('%s is reported as %s', (device, expected) => expect(listShared(cloneDevice(device))).toEqual([expected]));

  test.each([
    ["<os><loader readonly='no'>/state/uefi.fd</loader></os>", 'the path /state/uefi.fd (os/loader)'],
    [`<metadata><app:vm id='${uuid}'/></metadata>`, `the UUID ${uuid} (metadata/app:vm/@id)`],
  ])('%s is reported as %s', (content, expected) => expect(cloneXml(content).shared).toEqual([expected]));

  test('the hardware UUID and the UEFI variables are regenerated', () => {
    const { text, shared } = cloneXml(
      `<hwuuid>${otherUuid}</hwuuid><sysinfo><system><entry name='uuid'>${otherUuid}</entry></system></sysinfo>` +
        "<os><varstore template='/firmware/vars.json' path='/state/vars.json'/></os>",
    );

    expect(text).toMatch(/<hwuuid>(?!aaaaaaaa-2222)(.{36})<.*'uuid'>\1<.*<varstore template='[^']*'\/>/);
    expect(shared).toEqual([]);
  });

  test.each([
    '<emulator>/usr/bin/qemu-system-x86_64</emulator>',
    "<disk device='cdrom'><source file='/iso/web.iso'/><serial>A1</serial></disk>",
    "<filesystem><binary path='/usr/lib/virtiofsd'/><source dir='/srv/share'/><readonly/></filesystem>",
    "<interface><source bridge='br-web'/><script path='/etc/qemu-ifup'/><rom file='/roms/pxe.rom'/></interface>",
    "<interface type='mcast'><source address='230.0.0.1' port='5558'/></interface>",
    "<serial type='tcp'><source mode='connect' host='192.0.2.1' service='4555'/></serial>",
    "<console type='pty' tty='/dev/pts/3'><source path='/dev/pts/3'/><alias name='ua-web'/></console>",
    "<graphics type='spice' port='5900' autoport='yes'><gl rendernode='/dev/dri/renderD128'/></graphics>",
    "<rng><backend model='random'>/dev/hwrng</backend></rng><input><address type='usb' port='12'/></input>",
  ])('%s is not reported', (device) => expect(cloneDevice(device).shared).toEqual([]));

  test('firmware, boot files and notes are not reported', () => {
    const { shared } = cloneXml(
      "<title>web</title><metadata><os:id xmlns:os='urn:os' id='http://debian.org/web'/></metadata>" +
        "<os><loader readonly='yes'>/fw/CODE.fd</loader><nvram template='/fw/VARS.fd'>/state/web.fd</nvram>" +
        '<kernel>/srv/web/vmlinuz</kernel><cmdline>root=/dev/vda</cmdline></os>',
    );

    expect(shared).toEqual([]);
  });

  test('a name that is also a keyword is not reported', () => {
    const text = "<domain type='xen'><name>xen</name><devices><input type='mouse' bus='xen'/></devices></domain>";

    expect(clone(text).shared).toEqual([]);
  });

  describe('a disk with an external data file', () => {
    const dataStore = "<dataStore type='file'><source file='/images/web.data'/></dataStore>";
    const details = `${dataStore}<slices><slice offset='512'/></slices><encryption format='luks'/>`;
    const source = `<source file='/images/web.qcow2' fdgroup='a'>${details}<seclabel relabel='no'/></source>`;
    const disk = `<disk type='file'><driver type='qcow2'/>${source}<target dev='vda'/></disk>`;

    test('is reported with that file', () => {
      expect(cloneDevice(disk).shared).toEqual([
        'the writable disk /images/web.qcow2',
        'the writable disk /images/web.data',
      ]);
    });

    test('loses what describes the old image when its path changes', () => {
      const { text, shared, removed } = cloneDevice(disk, { disk: ['/images/web2.qcow2,vda'] });

      expect(text).toContain("<source file='/images/web2.qcow2'><seclabel relabel='no'/></source>");
      expect(shared).toEqual([]);
      expect(removed.map((message) => /<(\w+)>/.exec(message)?.[1])).toEqual(['dataStore', 'encryption', 'slices']);
    });

    test('keeps it while its path stays the same', () => {
      expect(cloneDevice(disk, { disk: ['/images/web.qcow2,vda'] })).toMatchObject({
        text: expect.stringContaining(source),
        removed: [],
      });
    });
  });
});

test.each([
  ['-drive file=/srv/extra.img,if=virtio', ['the path /srv/extra.img']],
  ['-blockdev {"driver":"raw","file":{"driver":"file","filename":"/srv/a"}}', ['the path /srv/a']],
  ['-chardev socket,id=c,host=127.0.0.1,port=4444,server=on', ['the port 4444']],
  ['-qmp unix:/run/qmp,server', ['the path /run/qmp']],
  ['-netdev user,id=n,hostfwd=tcp::2222-:22', ['the port 2222']],
  ['-gdb tcp::1234', ['the port 1234']],
  ['-vnc :5', ['the port 5905']],
  ['-device e1000,mac=52:54:00:aa:00:01', ['the MAC address 52:54:00:aa:00:01']],
  ['-device nvme,serial=A1', ['the identifier A1']],
  ['-drive file=/fw/CODE.fd,readonly=on -bios /fw/bios.bin -serial pty', []],
  ['-chardev socket,id=c,host=192.0.2.1,port=4444 -device e1000,romfile=/roms/pxe.rom', []],
])('the QEMU arguments %s give %j in both formats', (line, expected) => {
  const args = line.split(' ');
  const elements = args.map((arg) => `<qemu:arg value='${arg}'/>`).join('');

  expect(listShared(cloneXen(`device_model_args = [ '${args.join("', '")}' ]`))).toEqual(expected);
  expect(listShared(cloneXml(`<qemu:commandline>${elements}</qemu:commandline>`))).toEqual(expected);
});
