import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type RewriteOptions, rewriteDomainFile } from '../../src/api/rewrite.ts';
import { command } from '../../src/cli/commands/rewrite.ts';
import { runLab } from './in-process.ts';
import { createTempDirectory } from './process.ts';

const uuid = '54a64a64-1db9-4c32-9e0d-0e9d63c4a86c';
const base =
  'name = "Default"\n' +
  `uuid = "${uuid}"\n` +
  'disk = [ "tap:aio:/guests/default.img,xvda,w" ]\n' +
  'vif = [ "" ] # net\n';

const rewriteText = (text: string, options: RewriteOptions) =>
  rewriteDomainFile(text, options, '/etc/xen/Default').text;

it('makes only the requested edits', () => {
  const disk = ['tap:aio:/guests/molly.img,xvda,w', 'tap:aio:/guests/quorum.dsk,xvdb,w!'];
  const text = rewriteText(base, { name: 'molly', disk, vif: ['mac=00:16:3e:00:cf:fe,bridge=xenbr0'] });
  expect(text).toContain('name = "molly"\n');
  expect(text).toContain('quorum.dsk,xvdb,w!');
  expect(text).toContain('vif = [ "mac=00:16:3e:00:cf:fe,bridge=xenbr0" ] # net\n');
});

it('keeps the old lines with --annotate', () => {
  expect(rewriteText(base, { name: 'molly', annotate: true })).toMatch(/^# name = "Default"\nname = "molly"\n/);
});

it('returns the input unchanged if no edit is requested', () => {
  expect(rewriteText(`# café\r\n${base}`, {})).toBe(`# café\r\n${base}`);
});

function runRewrite(content: string | Buffer, ...args: readonly string[]) {
  const cwd = createTempDirectory();
  writeFileSync(join(cwd, 'web'), content);
  return runLab(['rewrite', 'web', ...args], { cwd });
}

const renderDeclaredXml = (encoding: string, name = 'web') =>
  `<?xml version="1.0" encoding="${encoding}"?>\n<domain><name>${name}</name></domain>\n`;

it('clones a Xen config in UTF-16', async () => {
  const { stdout, stderr } = await runRewrite(Buffer.from(`\uFEFF${base}`, 'utf16le'), '--name', 'molly');

  expect(stdout).toMatch(/^name = "molly"\nuuid = "(?!54a64a64)/);
  expect(stderr).toContain('the writable disk /guests/default.img');
});

it.each([
  ['UTF-16', Buffer.from(`\uFEFF${renderDeclaredXml('UTF-16')}`, 'utf16le')],
  ['ISO-8859-1', renderDeclaredXml('ISO-8859-1')],
])('declares UTF-8 for XML that was in %s', async (_, content) => {
  expect((await runRewrite(content, '--name', 'molly')).stdout).toBe(renderDeclaredXml('UTF-8', 'molly'));
});

it.each([
  ['', 'web: is empty'],
  ['\n \n', 'web: is empty'],
  ['# name = "web"\n', 'web: not a Xen domain config file: it sets none of name'],
  ['NAME="Debian"\nVERSION_ID="12"\n', 'web: not a Xen domain config file: it sets none of name'],
  ['setlocale: No such file\n<domain\ntype="kvm"\n>\n<name>web</name></domain>', 'web:1:1: malformed XML'],
  [Buffer.from(`${base}# caf\xe9\n`, 'latin1'), 'web:5:6: invalid UTF-8'],
  [renderDeclaredXml('ISO-8859-1', 'wéb'), 'web:2:16: this character is in Unicode, but the XML declaration says ISO'],
])('refuses the input %j', async (content, message) => {
  const { code, stdout, stderr } = await runRewrite(content, '--name', 'molly', '--disk', '/guests/molly.img,xvda');

  expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  expect(stderr.replaceAll(/\s+/g, ' ')).toContain(message);
});

it('says that it removed the data file of a replaced image', async () => {
  const source = "<source file='/a.qcow2'><dataStore><source file='/a.data'/></dataStore></source>";
  const disk = `<disk type='file'><driver type='qcow2'/>${source}<target dev='vda'/></disk>`;

  const { stdout, stderr } = await runRewrite(`<domain><devices>${disk}</devices></domain>`, '--disk', '/b.qcow2,vda');

  expect(stdout).not.toContain('/a.');
  expect(stderr.replaceAll(/\s+/g, ' ')).toMatch(
    /removed the old image's <dataStore> from disk vda;.*qemu-img convert/,
  );
});

const invalidArguments: readonly (readonly [readonly string[], string])[] = [
  [['--name', '-rf'], '--name: invalid guest name "-rf"'],
  ...['', '42', 'Domain-0', '../x', 'a b', 'a\nb', 'x'.repeat(64)].map(
    (name) => [['--name', name], '--name: '] as const,
  ),
  [['--uuid', '123'], '--uuid: invalid UUID "123": it must be well-formed'],
  [['--uuid', '00000000-0000-0000-0000-000000000000'], '--uuid: '],
  [['--disk', '/a'], '--disk: disk `/a`: missing device name'],
  [['--disk', '/b,raw,xvda', '--disk', '/c,raw,xvda'], '--disk: device xvda is specified twice'],
  [['--vif', 'mac=01:00:5e:0:0:0'], '01:00:5e'],
  [['--vif', 'brigde=br0'], '--vif: unknown vif key "brigde"'],
  [['/nowhere'], '/nowhere: does not exist'],
  [['/dev/zero'], '/dev/zero: is larger than 1 MiB, the limit for a domain file'],
  [['a\0b'], 'cannot be read'],
  [['/tmp'], '/tmp: cannot be read: EISDIR'],
];

it.each(invalidArguments)('rejects %j', async (args, expectedMessage) => {
  await expect(command.parseAsync(args, { from: 'user' })).rejects.toMatchObject({
    name: 'InvalidInputError',
    message: expect.stringContaining(expectedMessage),
  });
});

it.each([
  '{ "domid": null, "config": { "c_info": { "type": "pv", "name": "web" } } }\n',
  '# a comment\n[\n    {\n        "domid": 1\n    }\n]\n',
  '(vm (name web) (memory 256))\n',
])('rejects %s, which is not a domain config file', (text) => {
  expect(() => rewriteText(text, { name: 'molly' })).toThrow('/etc/xen/Default: not a Xen domain config file');
});

it('edits libvirt domain XML', () => {
  const xml = `<!-- made by virsh -->
<domain type='kvm'>
  <name>Default</name>
  <devices>
    <disk type='file' device='disk'>
      <source file='/guests/default.img'/>
      <target dev='vda' bus='virtio'/>
    </disk>
    <interface type='bridge'>
      <mac address='52:54:00:00:cf:fd'/>
      <source bridge='br0'/>
    </interface>
  </devices>
</domain>
`;
  const options = { name: 'molly', disk: ['/guests/molly.img,vda,w'], vif: ['mac=52:54:00:00:cf:fe,bridge=br1'] };
  expect(rewriteText(xml, options)).toBe(
    xml.replace('Default', 'molly').replace('default.img', 'molly.img').replace('cf:fd', 'cf:fe').replace('br0', 'br1'),
  );
});

it('rejects other XML', () => {
  const message = '/etc/xen/Default:1:1: the root element must be <domain>, not <network>';
  expect(() => rewriteText('<network/>', { name: 'molly' })).toThrow(message);
});

it('warns on stderr about what the copy still shares, and exits with 0', async () => {
  const { code, stderr } = await runRewrite(base, '--name', 'molly', '--vif', 'mac=new');

  expect(code).toBe(0);
  expect(stderr).toBe('lab: the clone still shares the writable disk /guests/default.img with the original\n');
});

it.each([
  [['--disk', 'format=qcow2, vdev=xvda, access=rw, backendtype=qdisk, target=/srv/web2.qcow2']],
  [['--disk', ',hdc:cdrom,r']],
  [['--disk', 'file:/srv/a.img,ioemu:hdb,w', '--disk', 'phy:/dev/cdrom,ioemu:hdc:cdrom,r']],
  [['--uuid', '46fcd834-e5b5-17ba-c3df-a4091fd62955']],
])('writes %j to a domain config file because Xen accepts it', async (args) => {
  const { code, stdout } = await runRewrite(base, ...args);
  expect(code).toBe(0);
  for (const value of args.filter((arg) => !arg.startsWith('--'))) expect(stdout).toContain(`"${value}"`);
});

const withDisks = (...devices: readonly string[]) =>
  `disk = [ ${devices.map((device) => `'phy:/dev/vg/${device},${device},w'`).join(', ')} ]\n`;
const renderXmlWithDisks = (...devices: readonly string[]) => {
  const disks = devices.map((dev) => `<disk type='file'><source file='/srv/${dev}'/><target dev='${dev}'/></disk>`);
  return `<domain><devices>${disks.join('')}</devices></domain>`;
};

it.each([
  ['xvda', withDisks('xvda2', 'xvda1'), 'xvda2 and xvda1'],
  ['xvda', withDisks('hda'), 'hda'],
  ['xvda', withDisks('sda1', 'sdb'), 'sda1'],
  ['xvda1', withDisks('xvda'), 'xvda'],
  ['xvda2', withDisks('sda1', 'sda2'), 'sda2'],
  ['vda', renderXmlWithDisks('sda', 'sdb'), 'sda'],
])('rejects %s, which overlaps a disk of %j', (device, text, overlapped) => {
  expect(() => rewriteText(text, { disk: [`/guests/molly.img,${device}`] })).toThrow(
    `conflicts with ${overlapped} in the domain config`,
  );
});

it.each([
  ['xvda3', withDisks('xvda2', 'xvda1')],
  ['xvdb', withDisks('hda')],
  ['xvdaa', withDisks('xvda')],
  ['sda:cdrom', renderXmlWithDisks('vda')],
])('adds %s alongside the disks in %j', (device, text) => {
  expect(rewriteText(text, { disk: [`/guests/molly.img,${device}`] })).toContain('/guests/molly.img');
});

it('rejects a disk field that cannot be written as libvirt XML', () => {
  const disk = ['vdev=xvda,script=block-drbd,target=r0'];
  expect(() => rewriteText('<domain><devices/></domain>', { disk })).toThrow(
    '--disk: disk parameter "script" is not supported in libvirt XML',
  );
});

it('also updates the firmware UUID, because libvirt rejects a mismatch', () => {
  const xml = (id: string) =>
    `<domain><uuid>${id}</uuid>` +
    `<sysinfo type='smbios'><system><entry name='uuid'>${id}</entry></system></sysinfo></domain>`;
  expect(rewriteText(xml('0c5e42e2-7a4c-4f69-9a20-3f4e3b1f2a11'), { uuid })).toBe(xml(uuid));
});

it.each([
  ["<graphics type='vnc' port='5901' autoport='no'/>", "<graphics type='vnc' port='-1' autoport='yes'/>"],
  [
    "<serial type='unix'><source mode='bind' path='/run/tty'/></serial>",
    "<serial type='unix'><source mode='bind' path='/run/tty.molly'/></serial>",
  ],
  [
    "<channel type='unix'><source mode='bind' path='/run/agent'/><target type='virtio'/></channel>",
    "<channel type='unix'><source mode='bind'/><target type='virtio'/></channel>",
  ],
])('a copy does not share the generation id and %s with its original', (device, expected) => {
  const xml = (name: string, genid: string, devices: string) =>
    `<domain><name>${name}</name><genid>${genid}</genid><devices>${devices}</devices></domain>`;
  // `molly ` and `molly` are different names.
  expect(rewriteText(xml('molly ', uuid, device), { name: 'molly' })).toBe(xml('molly', '', expected));
});

it('prints the passwords and line endings of its input as they are', async () => {
  const text = 'name = "web"\r\nvncpasswd = "Zebra9"\r\n';

  expect((await runRewrite(text, '--name', 'molly')).stdout).toBe(text.replace('web', 'molly'));
});

it.for(['/guests/./default.img', '/guests//default.img'])('reports a shared disk that is spelled %s', async (path) => {
  const { stderr } = await runRewrite(base, '--name', 'molly', '--disk', `${path},xvda`);

  expect(stderr).toContain(`the clone still shares the writable disk ${path}`);
});
