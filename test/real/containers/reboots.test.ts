import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createProject } from '../project.ts';

/* Waits must notice a node that reboots or rejoins without lab's help. The tests share one lab. */

const { lab, start, write, inGuest } = createProject();

beforeAll(async () => {
  // A container reboots well within this token timeout, so no node ever sees it as offline.
  write('lab.yaml', 'name: reboots\nhypervisor: container\nguests: 2\ncluster: { token: 15000 }\n');
  await lab('up');
}, 1_800_000);
afterAll(() => lab('sandbox', 'destroy', '--yes'));

/** Keeps a node from joining, although its Pacemaker unit is active, until /run/join exists. */
const delayJoin = `
  mkdir -p /run/systemd/system/pacemaker.service.d
  printf '%s\\n' '[Service]' 'ExecStart=' \\
    'ExecStart=/bin/sh -c "until [ -e /run/join ]; do sleep 0.2; done; exec pacemakerd"' \\
    > /run/systemd/system/pacemaker.service.d/delay.conf
  systemctl daemon-reload && systemctl stop pacemaker`;

test('lab up starts the stack again on a node that reboots during a wait', { timeout: 900_000 }, async () => {
  const readBootId = () => inGuest('node1', 'cat /proc/sys/kernel/random/boot_id');
  const bootId = await readBootId();
  await inGuest('node2', delayJoin);
  const up = start('up');
  onTestFinished(() => void up.kill());
  let output = '';
  up.all.on('data', (chunk) => (output += String(chunk)));
  await expect.poll(() => output, { timeout: 120_000 }).toContain('not online: node2');

  await inGuest('node2', 'fence_xvm -o reboot -H node1');
  await expect.poll(readBootId, { timeout: 120_000 }).not.toBe(bootId);
  // Pacemaker is not enabled at boot, so if it becomes active, lab has restarted it.
  await expect
    .poll(() => inGuest('node1', 'systemctl is-active pacemaker'), { timeout: 120_000, interval: 1000 })
    .toBe('active');
  await inGuest('node2', 'touch /run/join');

  expect((await up).exitCode, output).toBe(0);
});

test('a fence test passes if the fenced node rejoins by itself', { timeout: 600_000 }, async () => {
  await inGuest('node2', 'systemctl enable corosync pacemaker && sync');

  expect(await lab('fence-test', '--real', 'node2', '--yes')).toContain('node2 was fenced');
});

test('lab wait --fenced ends if the fenced node rejoins by itself', { timeout: 600_000 }, async () => {
  const waiting = start('wait', '--fenced', 'node2', '--within', '3m');
  let output = '';
  waiting.all.on('data', (chunk) => (output += String(chunk)));
  await expect.poll(() => output, { timeout: 120_000 }).toContain('node2 is still online');

  await inGuest('node1', 'stonith_admin --reboot node2');

  expect((await waiting).exitCode, output).toBe(0);
});
