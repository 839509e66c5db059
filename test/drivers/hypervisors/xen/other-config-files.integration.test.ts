import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildRecipeChapters } from '../../../../recipes/index.ts';
import { destroyChapter } from '../../../../recipes/runs/destroy.ts';
import { stopGuestsChapter } from '../../../../recipes/runs/down.ts';
import { createRunningRedHatLab, getCookbookLab } from '../../../simulator/red-hat/world.ts';
import { runTestChapters } from '../../../simulator/run-chapters.ts';
import { createRunningLab, lab as xlLab } from '../../../simulator/world.ts';

/* What lab makes of the files that it finds beside its own on a dom0. */

type Files = Readonly<Record<string, string | Buffer>>;

const disk = 'disk = [ "file:/guests/molly.img,xvda,w" ]\n';
const config = `name = "rescue"\n${disk}`;
const padding = `#${'-'.repeat(78)}\n`;
const utf16 = (text: string) => Buffer.from(text, 'utf16le');
const isUsed = /disk \/guests\/molly.img is used by domain .* in \/etc\/xen\/\S+, which is not part of this lab/;

/** The start of a qcow2 image: the magic, the version, and the offset and length of the backing file's name. */
function createOverlay(backing: string) {
  const header = Buffer.alloc(512);
  header.write('QFI\xfb\0\0\0\x03', 'latin1');
  header.writeBigUInt64BE(256n, 8);
  header.writeUInt32BE(header.write(backing, 256), 16);
  return header;
}

const blockers: readonly [string, Files, RegExp][] = [
  ['a name after a semicolon', { 'rescue.cfg': `memory = 512; ${config}` }, isUsed],
  ['no name', { rescue: disk }, isUsed],
  ['a repeated key', { rescue: `disk = []\n${config}` }, isUsed],
  ['a relative path', { rescue: config.replace('/guests/', '') }, isUsed],
  ['a Latin-1 comment', { rescue: Buffer.from(`# café\n${config}`, 'latin1') }, isUsed],
  [
    'an overlay of the disk',
    {
      rescue: 'disk = [ "tap:qcow:/srv/a.qcow2,xvda,w" ]\n',
      '../../srv/a.qcow2': createOverlay('../guests/molly.img'),
    },
    isUsed,
  ],
  ['UTF-16', { rescue: utf16(`\uFEFF${config}`) }, isUsed],
  ['100 KiB of comments', { rescue: padding.repeat(1300) + config }, isUsed],
  ['the name of a note', { 'rescue.txt': config }, isUsed],
  ['the name of a backup in auto/', { 'auto/rescue.rpmsave': config }, isUsed],
  ['UTF-16 without a byte order mark', { rescue: utf16(config) }, /\/etc\/xen\/rescue:1:2: found a NUL byte/],
  ['too many bytes', { rescue: padding.repeat(14_000) + config }, /\/etc\/xen\/rescue: is larger than 1 MiB/],
  ['a missing quote', { rescue: `memory = "512; ${disk}` }, /\/etc\/xen\/rescue:1:\d+: unterminated string/],
  ['a no-break space', { rescue: config.replace('disk ', 'disk\u00A0') }, /rescue:2:5: unexpected no-break space/],
  [
    'a disk that Python computes',
    { rescue: 'name = "molly.img"\ndisk = [ "file:/guests/%s,xvda,w" % name ]\n' },
    /\/etc\/xen\/rescue:2:1: `disk` is not a plain string/,
  ],
  ['only an include', { rescue: 'execfile("/srv/rescue.py")\n' }, /rescue:1:1: this Python code may set `disk`/],
  [
    'broken libvirt XML',
    { '../libvirt/libxl/rescue.xml': '<domain\ntype="xen"><name>rescue</nam>' },
    /\/etc\/libvirt\/libxl\/rescue.xml:\d/,
  ],
];

const bystanders: Files = {
  'xl.conf': 'vif.default.bridge="xenbr0"; autoballoon="auto"\n#lockfile="/var/lock/xl"\n',
  cpupool: 'name = "Example-Cpupool"\nsched = "credit"\ncpus = ["2", "3"]\n',
  'oxenstored.conf': "# Don't change\npid-file = /var/run/xenstored.pid\nquota-maxsize = 2048\n",
  'xlexample.pvlinux': `name = "example.pvlinux"\nvif = [ '' ]\ndisk = [ '/dev/vg/guest-volume,raw,xvda,rw' ]\n`,
  xmexample2: `name = "VM%d" % vmid\ndisk = [ 'phy:sda%d,sda1,w' % (7+vmid) ]\n`,
  'xend-pci-quirks.sxp': '(tg3 (pci_ids ("14e4:1644")) (pci_config_space_fields ("00000078:4:00000000")))\n',
  'xm-config.xml': `<!-- It's xm's -->\n<xm><server type="Xen-API" name="a"/></xm>\n`,
  'qemu-ifup': '#!/bin/sh\nname=$1\nbrctl addif $2 $name\n',
  'README.incompatibilities': `xl doesn't run Python, such as\ndisk = [ root + ",xvda,w" ]\n`,
  NOTES: "Don't give a guest's disk to another one.\n",
  'scripts/vif-bridge': 'name=$(xenstore-read name)\n',
  'rescue.cfg~': config,
  'rescue.cfg.dpkg-old': config,
  '#rescue.cfg#': 'name = "resc',
  '.rescue.cfg.swp': `b0VIM 9.0\0\0\0${config}`,
  'configs.tar': `rescue.cfg\0\0\0${config}`,
  'installer.iso': Buffer.alloc(2 * 1024 ** 2),
  empty: '',
  windows: `import os, re
arch = os.uname()[4]
if re.search('64', arch):
    libdir = 'lib64'
else:
    libdir = 'lib'
name = "windows"
disk = [ 'phy:/dev/vg0/windows,hda,w' ]
device_model = '/usr/' + libdir + '/xen/bin/qemu-dm'
serial = 'file:/var/log/%s.log' % name
`,
  '../libvirt/libxl/mail.xml.bak': '<domain',
};

describe.each([
  ['xl', xlLab, createRunningLab],
  ['xm', getCookbookLab(), createRunningRedHatLab],
])('on a dom0 with %s', (_, lab, createWorld) => {
  async function createDom0(files: Files) {
    const world = await createWorld();
    for (const [name, content] of Object.entries(files)) {
      const path = join(world.at('dom0', '/etc/xen'), name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content);
    }
    const getFailures = async (chapters: Parameters<typeof runTestChapters>[1]) =>
      (await runTestChapters(world.hosts, chapters)).failed;
    return {
      up: () => getFailures(buildRecipeChapters(lab)),
      down: () => getFailures([stopGuestsChapter(lab)]),
      destroy: () => getFailures([destroyChapter(lab)]),
      hasDisk: () => existsSync(world.at('dom0', '/guests/molly.img')),
    };
  }

  test.each(blockers)('a config file with %s stops lab up and lab destroy, but not lab down', async (_, files, why) => {
    const dom0 = await createDom0(files);

    expect(await dom0.down()).toEqual([]);
    expect((await dom0.up())[0]).toMatch(why);
    expect((await dom0.destroy())[0]).toMatch(why);
    expect(dom0.hasDisk()).toBe(true);
  });

  test('a computed MAC address stops only lab up', async () => {
    const dom0 = await createDom0({ mail: 'name = "mail"\nvif = [ "mac=" + mac ]\n' });

    expect((await dom0.up())[0]).toMatch(/cannot tell whether .* MAC addresses: \/etc\/xen\/mail:2:1: `vif`/);
    expect(await dom0.destroy()).toEqual([]);
  });

  test('Xen’s own files, notes, backups and Python that leaves the disks alone stop nothing', async () => {
    const dom0 = await createDom0(bystanders);

    expect(await dom0.up()).toEqual([]);
    expect(await dom0.destroy()).toEqual([]);
    expect(dom0.hasDisk()).toBe(false);
  });
});
