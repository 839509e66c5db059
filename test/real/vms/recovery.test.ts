import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createProject } from '../project.ts';

/* VMs have their own snapshot scripts, and lab reaches them over SSH, so the tests on containers do not cover this. */

const { directory, lab, start, write, inGuest, changedByUp } = createProject();
const guests = ['molly', 'frederick'];
const inEachGuest = (line: string) => Promise.all(guests.map((guest) => inGuest(guest, line)));
const pollOptions = { timeout: 300_000, interval: 1000 };

const labYaml = `name: recovery
hypervisor: kvm
host: sandbox
guests: [molly, frederick]
storage: none
setup:
  run: ['systemctl is-active corosync pacemaker > /root/cluster-at-setup || true']
cluster: { resources: dummy.xml }
`;

const dummy = `<configuration><resources><primitive id="dummy" class="ocf" provider="pacemaker" type="Dummy">
<operations><op id="dummy-monitor" name="monitor" interval="10s"/></operations></primitive>
</resources></configuration>`;

beforeAll(async () => {
  write('lab.yaml', labYaml);
  write('dummy.xml', dummy);
  await lab('up');
});
afterAll(async () => {
  await lab('destroy', '--yes');
  rmSync(directory, { recursive: true });
});

test('setup runs before the cluster starts', async () => {
  expect(await inEachGuest('cat /root/cluster-at-setup')).toEqual(['inactive\ninactive', 'inactive\ninactive']);
  expect(await inEachGuest('systemctl is-active corosync pacemaker')).toEqual(['active\nactive', 'active\nactive']);
});

test('lab up finishes a restore that was killed halfway, and no later process or fault survives', async () => {
  await inEachGuest('echo saved > /root/version && echo saved > /run/version');
  await lab('snapshot', 'save', 'one');
  await inEachGuest('echo changed > /root/version && sync && systemd-run --quiet --unit leftover sleep infinity');
  await lab('fault', 'silent-fencing');
  // Shadow perl with a wrapper that hangs the first time it is called to restore molly's disk.
  const hang = 'case "$*" in *molly.img*molly.img) rm $0; exec sleep 3601;; esac; exec /usr/bin/perl "$@"';
  await inGuest('host', `printf '#!/bin/sh\\n%s\\n' '${hang}' > /usr/sbin/perl && chmod +x /usr/sbin/perl`);
  const restoring = start('snapshot', 'restore', 'one', '--yes');
  const findHungSession = () => inGuest('host', `ps -e -o sid=,args= | awk '$2 $3 == "sleep3601" { print $1 }'`);
  await expect.poll(findHungSession, pollOptions).not.toBe('');
  restoring.kill('SIGKILL');
  await restoring;
  await inGuest('host', `pkill -KILL --session ${await findHungSession()}`);
  expect(await inGuest('host', 'virsh -c qemu:///system list --name')).toBe('');

  await lab('up');

  expect(await inEachGuest('cat /root/version /run/version')).toEqual(['saved\nsaved', 'saved\nsaved']);
  expect(await inEachGuest('systemctl is-active leftover || true')).toEqual(['inactive', 'inactive']);
  await lab('fence-test');
  expect(await changedByUp()).toEqual([]);
});

test('lab check restores the lab after Ctrl-C', async () => {
  const active = await lab('wait', 'dummy');
  const readBootIds = () => inEachGuest('cat /proc/sys/kernel/random/boot_id');
  const bootIds = await readBootIds();
  const checking = start('check', '--only', 'power', '--jobs', '1', '--yes');
  const readDomain = () => inGuest('host', `virsh -c qemu:///system domstate --reason ${active}`);
  await expect.poll(readDomain, pollOptions).toContain('shut off (destroyed)');

  checking.kill('SIGINT');

  const { exitCode, all } = await checking;
  expect(exitCode, all).toBe(130);
  // A reboot changes the boot ID, so an unchanged ID proves that the guest was restored from the snapshot.
  expect(await readBootIds(), all).toEqual(bootIds);
  expect(await lab('wait', 'dummy')).toBe(active);
  expect(await lab('snapshot', 'list')).not.toContain('check-');
});

test('lab up waits for a reboot in setup.run, and asks about a command that a forced one cuts short', async () => {
  const run = [
    'echo first >> /root/log; touch /run/old-boot; /sbin/reboot',
    'ls /run/old-boot || echo second >> /root/log; sync; reboot -f',
  ];
  const guestsYaml = JSON.stringify({ molly: {}, frederick: { setup: { run } } });
  write('lab.yaml', labYaml.replace('[molly, frederick]', guestsYaml));

  for (const { exitCode, all } of [await start('up'), await start('up')]) {
    expect(exitCode, all).toBe(1);
    expect(all).toContain('to mark it as done');
  }

  expect(await inGuest('frederick', 'cat /root/log')).toBe('first\nsecond');
});
