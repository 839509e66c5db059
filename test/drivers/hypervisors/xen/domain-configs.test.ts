import { expect, test } from 'vitest';
import { parseXenDomainConfig } from '../../../../src/drivers/hypervisors/xen/domain-configs.ts';

const parse = (text: string, name = 'mail') => parseXenDomainConfig(Buffer.from(text), `/etc/xen/${name}`);

test.each([
  [`disk = [ 'phy:/dev/vg0/a,xvda2,w', "tap:aio:/srv/b c.img,xvdb,w" ]`, ['/dev/vg0/a', '/srv/b c.img']],
  [`disk = [ 'phy:vg0/a,xvda,w' ]`, ['/dev/vg0/a']],
  [`disk = [ 'vdev=xvda, target=/srv/a' ] # '/srv/old'`, ['/srv/a']],
  [`disk = [ 'vdev=xvda,target=/srv/a,b' ]`, ['/srv/a,b']],
  [`disk = [ 'vdev=xvda,target=file:/srv/a' ]`, ['/srv/a']],
  [`disk = [ '/srv/it\\'s,,xvda' ]`, ["/srv/it's"]],
  [`disk = [ '/srv/old,,xvda' ]; disk = [ '/srv/a,,xvda' ]; disk += [ '/srv/b,,xvdb' ]`, ['/srv/a', '/srv/b']],
  [`disk = [ 'a.img,,xvda', 'drbd:r0,xvdb,w', 'rbd:pool/a,,xvdc', ',hdc:cdrom,r' ]`, ['a.img']],
  [`kernel = "/srv/"\nkernel += "vmlinuz"\nextra = "root=/dev/xvda"`, ['/srv/vmlinuz']],
  [`device_model_args = [ '-drive', 'if=ide,file=/srv/a' ]`, ['/srv/a']],
])('finds the disks in %j', (lines, disks) => {
  expect(parse(`name = "mail"\n${lines}\n`)).toMatchObject({ disks, unknownDisks: undefined });
});

test('the last assignment counts, and identifiers are compared in their usual form', () => {
  const text = `name = "old"; name = "mail"; uuid = "8d1a821069de4c558cf8deb2356fc7b2"; vif = ["mac=0:16:3e:0:cf:f"]`;

  expect(parse(text)).toMatchObject({
    name: 'mail',
    uuid: '8d1a8210-69de-4c55-8cf8-deb2356fc7b2',
    macs: ['00:16:3e:00:cf:0f'],
  });
});

test.each([
  ['name = "vm%d" % vmid', 1],
  ['name = "mail"\nuuid = open("/srv/uuid").read()', 2],
  ['name = "mail"\nvif = [ "mac=00:16:3e:00:cf:%02x" % n ]', 2],
])('%j leaves the identity unknown, but not the disks', (lines, line) => {
  expect(parse(`${lines}\ndisk = [ "/srv/a,,xvda" ]`)).toMatchObject({
    disks: ['/srv/a'],
    unknownDisks: undefined,
    unknownIdentity: { place: { line } },
  });
});

test.each(['db-old', 'www.example'])('a domain may be called %s', (name) => {
  expect(parse(`name = "${name}"`, name)).toMatchObject({ name });
  expect(parse('name = "db"', name)).toBeUndefined();
});
