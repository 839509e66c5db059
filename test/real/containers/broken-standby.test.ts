import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/* BIND on ns2 accepts connections, but cannot read its zone and answers with SERVFAIL. The tests share one lab. */

const { lab, start, write, inGuest } = createProject();

const labFile = `
name: standby
hypervisor: container
guests: { ns1: {}, ns2: {}, client: { cluster: false } }
setup:
  packages: [bind9, bind9-host]
  files: [{ from: db.shop, to: /root/db.shop }]
  run:
    - systemctl disable --now named
    - install -m 644 /root/db.shop /etc/bind/db.shop # lab up would restore the mode of a file from setup.files
    - echo 'options { directory "/var/cache/bind"; recursion no; notify no; };' > /etc/bind/named.conf.options
    - echo 'zone "shop.test" { type primary; file "/etc/bind/db.shop"; };' > /etc/bind/named.conf.local
cluster: { resources: resources.crm }
`;

const resources = `
primitive vip ocf:heartbeat:IPaddr2 params ip=192.168.77.100 cidr_netmask=24 op monitor interval=10s
primitive named systemd:named op monitor interval=10s
group dns vip named
location dns-on-ns1 dns 50: ns1
`;

const zone = `$TTL 60
@   SOA ns hostmaster 1 3600 600 86400 60
@   NS  ns
ns  A   192.168.77.100
www A   192.168.77.80
`;

beforeAll(async () => {
  write('lab.yaml', labFile);
  write('resources.crm', resources);
  write('db.shop', zone);
  write('read.sh', '#!/bin/sh\nexec ssh client host -t A -W 1 www.shop.test 192.168.77.100\n', 0o755);
  await lab('up');
}, 1_800_000);
afterAll(() => lab('sandbox', 'destroy', '--yes'));

test('a standby that can read its zone gets no warning', async () => {
  const output = await lab('check', '--only', 'standby');

  expect(output).toMatch(/^1 passed$/m);
});

test('without clients, lab warns about the file that the standby cannot read', async () => {
  await inGuest('ns2', 'chmod 600 /etc/bind/db.shop');

  const output = await lab('check', '--only', 'standby');

  expect(output).toMatch(/warning +ns2 took over, but may be unable to serve/);
  expect(output.replace(/\s+/g, ' ')).toContain('db.shop failed: permission denied');
  expect(output).toContain('set clients.read in lab.yaml');
});

test('with the suggested read client, the failover fails with the response as the cause', async () => {
  write('lab.yaml', `${labFile}clients: { read: read.sh }\n`);

  const { exitCode, all } = await start('check', '--only', 'standby', '--max-downtime', '15s');

  expect(all.replace(/\s+/g, ' ')).toMatch(/keeps failing after failover to ns2.* cause .*SERVFAIL/);
  expect(exitCode, all).toBe(1);
});
