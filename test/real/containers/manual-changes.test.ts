import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { seed, showSeedOnFailure } from '../../seed.ts';
import { breakableLab, breakages, breakAndRepair, expectHealthy } from './breakages.ts';
import { RealLab } from '../real-lab.ts';

/* The tests build on each other. */

// On Debian 13, pcsd needs more than the default memory.
const lab = new RealLab(
  'by-hand',
  `${breakableLab.replaceAll('{}', '{ memory: 1G }')}setup: { packages: [pcs, crmsh, iptables, libxml2-utils] }\n`,
);
beforeAll(() => lab.mustRun('up'));
afterAll(() => lab.mustRun('destroy', '--yes'));

const configure = (script: string) => lab.sh('anna', `${script} && crm_resource --wait`);
const create = (xml: string) => `cibadmin --create -o resources --xml-text '${xml}'`;

const cases = Object.entries(breakages).map(
  ([label, breakage], n) => ({ label, breakage, victim: (n + seed) % 2 ? 'berta' : 'anna' }) as const,
);

describe('lab up and its hints repair the lab', () => {
  beforeEach(showSeedOnFailure);

  test.for(cases)('after $label', ({ breakage, victim }) => breakAndRepair(lab, breakage, victim));
});

test('lab up stops waiting once systemd has given up on Pacemaker', async () => {
  await lab.sh('berta', 'systemctl stop pacemaker && mv /usr/sbin/pacemakerd /root');

  const { exitCode, all } = await lab.run('up');

  expect(all).toContain('Pacemaker failed repeatedly on berta');
  expect(exitCode).toBe(1);
  await lab.sh('berta', 'mv /root/pacemakerd /usr/sbin');
  await lab.mustRun('up');
});

test('the suggested fix syncs corosync.conf lines that were added on only one node', async () => {
  await lab.sh('berta', "sed -i '/^logging {/a debug: off' /etc/corosync/corosync.conf");

  const [, fix = 'false'] = /^ +anna# (.*)$/m.exec((await lab.run('doctor')).stdout) ?? [];
  await lab.sh('anna', fix);

  expect(await lab.mustRun('doctor')).toContain('all checks passed');
});

describe('with a user-defined fence device', () => {
  const map = '<nvpair id="own-map" name="pcmk_host_map" value="anna:anna;berta:berta"/>';
  const device =
    '<primitive id="own" class="stonith" type="fence_xvm">' +
    `<instance_attributes id="own-options">${map}</instance_attributes></primitive>`;

  test('lab up reports disabled managed devices and continues', async () => {
    await configure(`${create(device)} && crm_resource -r fence-anna --meta -p target-role -v Stopped`);

    expect(await lab.mustRun('up')).toContain('fence device fence-anna is disabled');
  });

  test('lab detects the device and does not recreate its own', async () => {
    await configure(`cibadmin --delete-all --force --xpath '//rsc_location | //primitive[starts-with(@id, "fence-")]'`);

    expect(await lab.mustRun('status')).toMatch(
      /\ncluster: quorate; fencing: own on \w+\nshared filesystem: .*\nresources: .*$/,
    );
    expect(await lab.mustRun('doctor')).toContain('all checks passed');
    expect(await lab.mustRun('up')).toContain('your fence devices already cover anna, berta');
    expect(await lab.sh('anna', 'stonith_admin -L')).not.toContain('fence-');
    await expectHealthy(lab);
  });

  test('lab status warns about an unfenceable node and disabled fencing', async () => {
    const set = (hosts: string, enabled: boolean) =>
      configure(`crm_resource -r own -p pcmk_host_map -v '${hosts}' && crm_attribute -n stonith-enabled -v ${enabled}`);
    await set('anna:anna', false);

    const status = await lab.mustRun('status');

    expect(status).toContain('warning: stonith-enabled is false, so the cluster will not fence any node');
    expect(status).toContain('warning: the cluster has no device that can fence berta');
    await set('anna:anna;berta:berta', true);
  });
});

describe('a manually configured cluster', () => {
  test('keeps its configuration during a fence test', async () => {
    const copy = 'ssh berta "cat > /etc/corosync/authkey" < /etc/corosync/authkey';
    await lab.sh('berta', 'systemctl stop pacemaker corosync');
    await lab.sh('anna', `systemctl stop pacemaker corosync && corosync-keygen && ${copy}`);
    for (const name of ['anna', 'berta']) await lab.sh(name, 'systemctl start pacemaker');
    await lab.mustRun('wait');
    const key = await lab.sh('anna', 'sha256sum /etc/corosync/authkey');

    await lab.mustRun('fence-test', '--real', 'berta', '--yes');

    expect(await lab.sh('berta', 'sha256sum /etc/corosync/authkey')).toBe(key);
    await expectHealthy(lab);
  });

  test('works with status, wait, fault, doctor and up when the stack is none', async () => {
    appendFileSync(join(lab.directory, 'lab.yaml'), 'cluster: { stack: none }\n');
    const first = (await lab.mustRun('wait', 'mine')).trim();

    await lab.mustRun('fault', 'move', 'mine');
    expect((await lab.mustRun('wait', 'mine', '--not-on', first)).trim()).not.toBe(first);
    await lab.sh('berta', 'systemctl stop pacemaker corosync');
    expect(await lab.mustRun('status')).toMatch(
      /berta .* offline\n[^]*a cluster is configured on berta but is stopped/,
    );
    expect((await lab.run('doctor')).stdout).toContain('cause: cluster-stopped: the cluster is not running on berta');
    await lab.mustRun('up');
    await lab.mustRun('wait');

    await expectHealthy(lab);
    expect(await lab.mustRun('doctor')).toContain('all checks passed');
  });
});
