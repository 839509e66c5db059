import { expect, test } from 'vitest';
import { getDrivers } from '../../../src/drivers/index.ts';
import { parseLab } from '../../../src/labs/parse-lab.ts';
import { assertDefined } from '../../../src/util/assert-defined.ts';

test('a Red Hat 5 or 6 guest uses the configured gateway and DNS server, and SELinux does not lock lab out', () => {
  const install = '{virtInstall: {location: http://ayanami.example/rhel5/os}}';
  const lab = parseLab(
    `toolstack: xm
guests: {molly: {}}
cluster: {stack: cman}
image: {install: ${install}}
network: {gateway: 192.168.77.1, dns: [192.0.2.53]}`,
    'lab.yaml',
  );
  const files = getDrivers(lab).system.identity(lab, assertDefined(lab.guests[0], 'a guest'));
  const getFileText = (path: string) =>
    files.map((file) => ('text' in file && file.path === path ? file.text : '')).join('');

  expect(getFileText('/etc/sysconfig/network-scripts/ifcfg-eth0')).toContain('\nGATEWAY=192.168.77.1\n');
  expect(getFileText('/etc/resolv.conf')).toContain('\nnameserver 192.0.2.53\n');
  expect(getFileText('/etc/selinux/config')).toContain('\nSELINUX=permissive\n');
});

test.each(['none', `{copy: /srv/rhel6.img, sha256: ${'a'.repeat(64)}}`])(
  'SELinux does not lock lab out of a guest whose image lab did not install: %s',
  (install) => {
    const text = `toolstack: xm\nguests: {molly: {}}\ncluster: {stack: cman}\nimage: {install: ${install}}`;
    const lab = parseLab(text, 'lab.yaml');

    const files = getDrivers(lab).system.identity(lab, assertDefined(lab.guests[0], 'a guest'));

    const config = files.find(({ path }) => path === '/etc/selinux/config');
    expect(config).toMatchObject({ text: expect.stringContaining('\nSELINUX=permissive\n') });
  },
);
