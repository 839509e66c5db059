import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  expectExit,
  inAnna,
  runLab,
  renderMoodyResource,
  upWithResources,
  writeProjectFile,
  writeLab,
} from './resources-lab.ts';

/* Every resource file format, tested on one lab. */

beforeAll(async () => {
  writeLab();
  await upWithResources('');
});
afterAll(() => runLab('sandbox', 'destroy', '--yes'));

const cib = () => inAnna('cibadmin -Q -o configuration');

test('a failed line in a script is reported with its error, and nothing is applied', async () => {
  const script = (option: string, preposition: string) => `#!/bin/bash
pcs resource create front-ip IPaddr2 \\
  ip=192.168.77.100 ${option}=24
pcs resource create site ocf:pacemaker:Dummy
pcs constraint colocation add site ${preposition} front-ip INFINITY || true
echo done`;
  await upWithResources(script('cidr_netmask', 'with'));
  const before = await cib();

  expect(await upWithResources(script('cidr_netmask', ''), 1)).toMatch(
    /own:5: `pcs constraint colocation` failed.*\s+Usage/,
  );
  const typo = /own:2: `pcs resource create` failed[^]*Error: invalid resource option 'netmask'/;
  expect(await upWithResources(script('netmask', 'with'), 1)).toMatch(typo);
  expect(await expectExit(1, 'up', '--dry-run')).toMatch(typo);
  expect(await upWithResources('#!/bin/sh\npcss resource create a\ntrue', 1)).toMatch(
    /own:2: .*\s+pcss: command not found/,
  );
  expect(await upWithResources('corosync-cmapctl\nmkdir /srv/a\npcs resource', 1)).toContain('own:2: `mkdir` failed');
  expect(await upWithResources('# pcs resource create site Dummy', 2)).toContain('this file contains no commands');
  expect(await cib()).toBe(before);
});

test('sudo and read-only commands work in a script, and the plan names what an edit stops or removes', async () => {
  await upWithResources(`corosync-cmapctl | grep members
sudo pcs resource delete old || true
sudo pcs cluster cib cfg
sudo -u root pcs -f cfg resource create one ocf:pacemaker:Dummy
sudo pcs cluster cib-push cfg --config
if ! sudo crm configure show two; then
  sudo crm configure << END
primitive two ocf:pacemaker:Dummy
END
fi
sudo systemctl status pacemaker`);
  expect(await inAnna('crm_resource --list-raw | sort')).toBe('fence-anna\nfence-berta\none\ntwo');

  writeProjectFile('own', 'pcs resource create one ocf:pacemaker:Dummy\npcs constraint location one avoids anna berta');
  const plan = await expectExit(0, 'up', '--dry-run');

  expect(plan).toMatch(/stops +resource one on (anna|berta)\n[^]*removed +resource two\n/);
  expect(plan).not.toContain('No data will be lost');
  expect(await expectExit(0, 'up')).toContain('applying own removes two; stops one on');
});

test('a script result that lab 1.2.0 cached stays up to date, with a warning that it may be partial', async () => {
  const script = '#!/bin/bash\ncrm_attribute --name batch-limit --update 9\n';
  await upWithResources(script);
  await inAnna(`sed -i 's/,"isVerified":true//' /var/lib/cluster-lab/resources.json`);

  expect(await expectExit(0, 'up')).toMatch(/could miss failed commands[^]*nothing to do/);
  expect(await upWithResources(`${script}\n`)).not.toContain('could miss failed commands');
});

test('edited and deleted pcs commands take effect, and a dry run only shows them', async () => {
  const commands = (value: number, last: string) => `touch /root/ran
pcs resource config vip > /dev/null 2>&1 || pcs resource create vip ocf:pacemaker:Dummy fake=${value}
pcs constraint location vip prefers anna
${last}`;
  await upWithResources(commands(100, 'pcs property set no-quorum-policy=ignore'));
  expect(await cib()).toContain('name="no-quorum-policy" value="ignore"');

  writeProjectFile('own', commands(110, ''));
  expect(await expectExit(0, 'up', '--dry-run')).toMatch(/- +<nvpair .*value="ignore"[^]*\+ +<nvpair .*value="110"/);
  expect(await inAnna('ls /root; crm_resource -r vip -g fake')).toBe('100');
  await expectExit(0, 'up');

  const now = await cib();
  expect(now).toContain('name="fake" value="110"');
  expect(now).toContain('name="no-quorum-policy" value="freeze"');
  expect(now.match(/<rsc_location [^>]*rsc="vip"/g)).toHaveLength(1);
  expect(await expectExit(0, 'up')).toContain('nothing to do');
});

test('a snapshot can be restored after the commands have been edited', async () => {
  await upWithResources('pcs resource create old ocf:pacemaker:Dummy');
  await expectExit(0, 'snapshot', 'save', 'before-edit');
  await upWithResources('pcs resource create new ocf:pacemaker:Dummy');

  await expectExit(0, 'snapshot', 'restore', 'before-edit', '--yes');

  expect(await inAnna('crm_resource --list-raw')).toBe('fence-anna\nfence-berta\nold');
});

test("crm configure show output is a valid resource file, including the lab's own", async () => {
  await upWithResources(
    '# the front\nprimitive lb ocf:pacemaker:Dummy \\\n\top monitor interval=10s\ngroup front lb\n',
  );
  await upWithResources(await inAnna('crm configure show'));
  expect(await inAnna('crm_resource --list-raw')).toBe('fence-anna\nfence-berta\nlb');
});

test('crm syntax may use different node IDs, and systemd resources are evaluated without systemd', async () => {
  await upWithResources(
    'node 1084777483: anna attributes rack=7\nnode 2000: berta\nprimitive lb systemd:rsync meta target-role=Stopped\n',
  );

  expect(await inAnna('crm_attribute --node anna --name rack --quiet; crm_node --list')).toBe(
    '7\n1 anna member\n2 berta member',
  );
});

test('cluster setup commands are skipped with a notice, and no command reaches the live cluster', async () => {
  const before = await inAnna('pidof corosync pacemakerd; sha256sum /etc/corosync/corosync.conf');

  const printed = await upWithResources(`pcs cluster destroy
echo hacluster:secret | chpasswd
systemctl restart corosync
pcs host auth anna berta -u hacluster -p secret
pcs cluster setup demo anna berta --start
crm cluster init -y
pkill corosync || rm /etc/corosync/corosync.conf || ssh berta reboot || env -u CIB_file cibadmin --erase --force ||
  pcs resource create reached-nothing ocf:pacemaker:Dummy`);

  expect(printed).toContain(
    'skipping these commands in own because lab sets up and starts the cluster itself: ' +
      'pcs cluster destroy, chpasswd, systemctl restart corosync, pcs host auth, pcs cluster setup, crm cluster init',
  );
  expect(printed).not.toContain('secret');
  expect(await inAnna('crm_resource --list-raw')).toContain('reached-nothing');
  expect(await inAnna('pidof corosync pacemakerd; sha256sum /etc/corosync/corosync.conf')).toBe(before);
});

test('fencing.replace replaces devices created by commands, and no guest stores the password', async () => {
  writeLab({ more: 'fencing: { replace: true }' });
  onTestFinished(() => writeLab());
  const options = 'ip=10.99.0.12 password=hunter2 pcmk_host_list';

  const printed = await upWithResources(`pcs stonith create bmc1 fence_ipmilan ${options}=anna
crm configure primitive bmc2 stonith:fence_ipmilan params ${options}=berta`);

  expect(printed).toContain('bmc1 and bmc2 would fence anna and berta through the same address');
  expect((await cib()).match(/<primitive id="bmc\d" class="stonith" type="fence_xvm"/g)).toHaveLength(2);
  expect(await inAnna('grep -rl hunter2 /etc /root /run /tmp /var; echo $?')).toBe('1');
});

test('a dry run reports errors in the commands', async () => {
  await upWithResources('');
  writeProjectFile('own', 'pcs resource create web Nonesuch');

  expect(await expectExit(1, 'up', '--dry-run')).toMatch(/the run would fail[^]*Unable to find agent 'Nonesuch'/);
});

test('commands that fail, remove fencing or generate an external fence device change nothing', async () => {
  await upWithResources('');
  const before = await cib();
  const device = '<primitive id="cloud" class="stonith" type="fence_aws"/>';
  const hidden = `echo ${Buffer.from(device).toString('base64')} | base64 -d | cibadmin --create -o resources -p`;
  expect(await upWithResources('cibadmin --delete-all --force --xpath //group; exit 3', 1)).toContain('exit code 3');
  expect(await upWithResources('cibadmin --delete-all --force --xpath //rsc_location', 1)).toContain(
    'which is managed by lab',
  );
  expect(await upWithResources(hidden, 1)).toContain(
    'fence device cloud (fence_aws) could power off a machine outside the lab',
  );
  expect(await cib()).toBe(before);
});

test('a property in the file takes effect regardless of its ID', async () => {
  const pair = '<nvpair id="option-1" name="no-quorum-policy" value="stop"/>';
  await upWithResources(
    `<configuration><crm_config><cluster_property_set id="set01">${pair}</cluster_property_set>` +
      '</crm_config></configuration>',
  );
  expect(await inAnna('crm_mon --output-as=xml')).toContain('no-quorum-policy="stop"');
  expect(await expectExit(0, 'up')).toContain('nothing to do');
});

test('a resource that cannot run on its standby guest makes the cluster unhealthy until banned there', async () => {
  const options = { probe_fails_on: 'berta', probe_code: '4' };
  expect(await upWithResources(renderMoodyResource(options), 1)).toContain(
    'db failed on berta and can no longer run there',
  );
  expect(await expectExit(0, 'status')).toContain('db failed on berta and can no longer run there');
  expect(await expectExit(1, 'wait', '--within', '5s')).toContain('db failed on berta and can no longer run there');

  await upWithResources(
    renderMoodyResource(options, '<rsc_location id="not-berta" rsc="db" node="berta" score="-INFINITY"/>'),
  );
  await expectExit(0, 'wait');
});

test('lab up identifies a resource that breaks the cluster, and recovers in one run once it is fixed', async () => {
  await upWithResources('');
  const printed = await upWithResources(renderMoodyResource({ probe_fails_on: 'all', stop: 'fails' }), 1);

  await upWithResources(renderMoodyResource());

  expect(printed).toMatch(/db failed to stop on (anna|berta), so the cluster (is fencing|fenced) \1/);
  const state = await inAnna('crm_resource --wait; crm_mon -1r');
  expect(state).toContain('Online: [ anna berta ]');
  expect(state).toMatch(/db\s.*Started/);
  expect(state).not.toMatch(/FAILED|Stopped|UNCLEAN|Failed Resource/);
});

test('a setup command reruns when its file changes', async () => {
  writeLab({ files: '{ from: cfg, to: /etc/cfg }', run: '{ command: cp /etc/cfg /run/served, files: [cfg] }' });
  for (const version of ['version 1', 'version 2']) {
    writeProjectFile('cfg', version);
    await expectExit(0, 'up');
    expect(await inAnna('cat /run/served')).toBe(version);
  }
});
