import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/* The user's own systemd unit runs svnserve, which forks and writes a PID file under /run. The tests share one lab. */

const { lab, start, write, inGuest } = createProject();

const labFile = `
name: forking
hypervisor: container
guests: { svn1: {}, svn2: {} }
setup:
  packages: [subversion]
  files: [{ from: svnserve.service, to: /root/svnserve.service }]
  run:
    - install -m 644 /root/svnserve.service /etc/systemd/system/ && systemctl daemon-reload
    - svnadmin create /srv/svn
cluster: { resources: resources.crm }
`;

const resources = `
primitive vip ocf:heartbeat:IPaddr2 params ip=192.168.77.100 cidr_netmask=24 op monitor interval=10s
primitive svnserve systemd:svnserve op monitor interval=10s op start timeout=60s
group svn vip svnserve
location svn-on-svn1 svn 50: svn1
`;

const unit = `[Service]
Type=forking
TimeoutStartSec=20
RuntimeDirectory=svnserve
PIDFile=/run/svnserve/svnserve.pid
ExecStart=/usr/bin/svnserve --daemon --pid-file /run/svnserve/svnserve.pid --root /srv/svn
`;

beforeAll(async () => {
  write('lab.yaml', labFile);
  write('resources.crm', resources);
  write('svnserve.service', unit);
  await lab('up');
}, 1_800_000);
afterAll(() => lab('sandbox', 'destroy', '--yes'));

test('a unit whose runtime directory disappears with the server passes the agent scenarios', async () => {
  const output = await lab('check', '--only', 'killed,pid-reused');

  expect(output).toMatch(/^1 passed$/m);
});

test('a standby that lacks the runtime directory fails with the PID file as the cause', async () => {
  await inGuest('svn2', 'sed -i /RuntimeDirectory/d /etc/systemd/system/svnserve.service && systemctl daemon-reload');

  const { exitCode, all } = await start('check', '--only', 'standby');

  expect(all.replace(/\s+/g, ' ')).toMatch(/ cause .*svn2 logged: .*Can't open PID file .?\/run\/svnserve\//);
  expect(exitCode, all).toBe(1);
});
