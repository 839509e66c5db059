import { cpSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CheckRecording } from '../../../src/experiment/history/record.ts';
import { createProject } from '../project.ts';

/* Bootstrap, health checks and snapshots of replicated services. templates.test.ts covers `cluster.rejoin`. */

describe('a promotable resource whose replication lab cannot observe', () => {
  const { lab, start, write, inGuest } = createProject();
  const writeLab = (cluster: object) =>
    write(
      'lab.yaml',
      JSON.stringify({
        name: 'unobserved',
        hypervisor: 'container',
        guests: ['molly', 'frederick'],
        setup: { run: ['touch /root/set-up'] },
        cluster: { resources: 'resources.xml', ...cluster },
      }),
    );
  const format = 'ssh frederick test -e /root/set-up && ! crm_resource --list | grep db && echo mkfs >> /shared/log';
  const bootstrap = [format, 'echo sync >> /shared/log'];

  beforeAll(() => {
    write(
      'resources.xml',
      `<configuration><resources><clone id="db-clone">
        <meta_attributes id="db-meta"><nvpair id="db-promotable" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone></resources></configuration>`,
    );
    write('health.sh', '#!/bin/sh\n[ ! -e /root/behind ] || { echo still syncing >&2; exit 1; }\n', 0o755);
  });
  afterAll(() => lab('sandbox', 'destroy', '--yes'));

  test('is bootstrapped once, after setup and before it starts, even after a failure and an edit', async () => {
    writeLab({ bootstrap: [format, 'exit 7'] });
    expect(await lab('up', '--dry-run')).toContain('exit 7');
    expect(await start('up')).toMatchObject({ exitCode: 1, all: expect.stringContaining('exit code 7') as string });

    writeLab({ bootstrap });
    await lab('up');
    writeLab({ bootstrap: ['echo again >> /shared/log'] });
    const afterEdit = await lab('up');

    expect(await inGuest('molly', 'cat /shared/log')).toBe('mkfs\nsync');
    expect(afterEdit).toContain('cluster.bootstrap runs only once');
  });

  test('has its replication listed as a gap', async () => {
    writeLab({ bootstrap });

    expect(await lab('check', '--only', 'standby')).toMatch(/^Not tested:[^]*replication of db-clone/m);
  });

  test('with a health check, makes lab up wait for it', async () => {
    writeLab({ bootstrap, health: 'health.sh' });
    await inGuest('frederick', 'touch /root/behind');

    const running = start('up');
    for await (const line of running.iterable({ from: 'all' }))
      if (line.includes('frederick is unhealthy: still syncing')) await inGuest('frederick', 'rm -f /root/behind');

    expect(await running).toMatchObject({ exitCode: 0, all: expect.stringContaining('still syncing') as string });
    expect(await lab('check', '--only', 'standby')).not.toContain('replication of');
  });

  test('with a health check, fails if a node does not catch up after the fault', async () => {
    const script = 'until crm_mon -1 | grep -q standby; do sleep 0.2; done; touch /root/behind';
    await inGuest('frederick', `echo '#!/bin/sh\n${script}' > /root/fall-behind; systemd-run sh /root/fall-behind`);

    const { exitCode, all } = await start('check', '--only', 'standby');

    expect(all).toMatch(/FAILED .*frederick is unhealthy: still syncing/);
    expect(exitCode).toBe(1);
  });

  test('with a health check that never passes, gets a verdict instead of a start-up error', async () => {
    await inGuest('frederick', 'touch /root/behind');

    const { exitCode, all } = await start('check', '--only', 'standby');

    expect(all).toMatch(/FAILED .*frederick is unhealthy: still syncing/);
    expect(exitCode).toBe(1);
  });
});

describe('a service that regroups after its guests were paused, as Galera does', () => {
  const { lab, start, write, inGuest } = createProject();
  afterAll(() => lab('sandbox', 'destroy', '--yes'));

  test('passes, although the snapshot of lab check pauses them', async () => {
    const cluster = { resources: 'resources.crm', health: 'health.sh' };
    const guests = ['molly', 'frederick'];
    write('lab.yaml', JSON.stringify({ name: 'regroups', hypervisor: 'container', guests, cluster }));
    write('resources.crm', 'primitive db ocf:heartbeat:Dummy op monitor interval=5s\n');
    write('health.sh', '#!/bin/sh\n[ ! -e /run/regrouping ]\n', 0o755);
    write('read.sh', '#!/bin/sh\nssh molly test ! -e /run/regrouping\n', 0o755);
    await lab('up');
    // The snapshot reads the canary while the guest is paused, which updates its access time.
    const script = `until [ $(stat -c %X /root/canary) != 0 ]; do sleep 0.1; done
      touch /run/regrouping; sleep 20; rm /run/regrouping`;
    await inGuest('molly', `echo '${script}' > /root/regroup; echo > /root/canary; touch -a -d @0 /root/canary`);
    await inGuest('molly', 'systemd-run sh /root/regroup');

    const { exitCode, all } = await start('check', '--only', 'standby', '--read', './read.sh');

    expect(all).toMatch(/^ {2}passed .* standby/m);
    expect(exitCode, all).toBe(0);
  });
});

describe('the stock pgsql agent without cluster.rejoin', () => {
  const { lab, start, directory, path } = createProject();
  beforeAll(() => cpSync('test/real/containers/stock-pgsql', directory, { recursive: true }));
  afterAll(() => lab('sandbox', 'destroy', '--yes'));
  const healthy = /^resources: vip on pg1; pgsql on pg1 \(promoted\) and pg2$(?!\nwarning)/m;

  test('has a primary when lab up ends', async () => {
    await lab('up');

    expect(await lab('status')).toMatch(healthy);
  });

  test('is healthy after a snapshot is saved, and after it is restored', async () => {
    await lab('snapshot', 'save', 'clean');
    expect(await lab('status')).toMatch(healthy);

    await lab('snapshot', 'restore', 'clean', '--yes');

    expect(await lab('status')).toMatch(healthy);
  });

  test('gets a verdict for every scenario, and is healthy afterwards', { timeout: 3_600_000 }, async () => {
    const { all } = await start('check', '--jobs', '1');

    const recording = readFileSync(path('lab-report/check/recording.json'), 'utf8');
    const { records } = JSON.parse(recording) as CheckRecording;
    expect(all).not.toContain('aborted');
    expect(all).toContain('set cluster.rejoin in lab.yaml');
    expect(records.flatMap(({ scenario, histories }) => (histories?.length ? scenario : []))).toEqual(
      expect.arrayContaining(['standby', 'move', 'crash', 'power', 'pause', 'stop-cluster', 'partition']),
    );
    expect(await lab('status')).toMatch(healthy);
  });
});

describe('the postgresql template with asynchronous replication', () => {
  const { lab, start, path, write } = createProject();
  afterAll(() => lab('sandbox', 'destroy', '--yes'));

  test("loses writes in a partition, although lab's fencing delay favours the primary", async () => {
    await lab('init', '--template', 'postgresql');
    write('resources.crm', readFileSync(path('resources.crm'), 'utf8').replace('rep_mode=sync', 'rep_mode=async'));

    const { exitCode, all } = await start('check', '--only', 'partition');

    expect(all).toMatch(/FAILED .*acknowledged writes? lost/);
    expect(exitCode).toBe(1);
  });
});
