import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { renderMarkerLine, addMarkerChecksum } from '../../src/formats/ownership-marker.ts';
import { describeDestructiveChanges } from '../../src/model/change.ts';
import { readExistingGuests } from '../../src/steps/domain-file.ts';
import { runTestChapters, snapshotDom0Files } from './run-chapters.ts';
import { createKvmWorld, kvmLab, createRunningKvmLab } from './kvm-world.ts';

test('lab destroy removes everything with the lab’s ownership marker, even after lab.yaml has changed', async () => {
  const yaml = 'hypervisor: kvm\nguests: {ann: {}}\ncluster: {stack: none}\ndisks: {}\nnetwork: {bridge: br0}\n';
  const customSettings =
    'fencing: {port: 1230, key: /etc/cluster/own.key}\nimage: {path: /srv/own/default.img, size: 1G}\n';
  const originalLab = parseLab(yaml + customSettings, 'lab.yaml');
  const { at, sh, hosts } = await createKvmWorld(originalLab);
  const before = snapshotDom0Files(at('dom0', ''));
  expect((await runTestChapters(hosts, buildRecipeChapters(originalLab))).failed).toEqual([]);
  expect((await sh('dom0', 'systemctl is-active fence_virtd@lolcats')).stdout).toBe('active\n');
  // A fence device that lab.yaml once had.
  const unit = '/etc/systemd/system/lab-ipmi-lolcats.service';
  writeFileSync(at('dom0', unit), addMarkerChecksum(`${renderMarkerLine('lolcats')}\n[Service]\n`, unit));
  // The record of a querier on a bridge that has since been removed.
  writeFileSync(at('dom0', '/run/cluster-lab/querier-gone'), `${renderMarkerLine('lolcats')}\n`);

  expect((await runTestChapters(hosts, [destroyChapter(parseLab(yaml, 'lab.yaml'))])).failed).toEqual([]);

  expect((await sh('dom0', 'systemctl is-active fence_virtd@lolcats')).stdout).toBe('inactive\n');
  const leftovers = Object.keys(snapshotDom0Files(at('dom0', ''))).filter((path) => !(path in before));
  // The fence-virtd package ships this file.
  expect(leftovers).toEqual(['/etc/fence_virt.conf', '/run/cluster-lab']);
});

test('lab destroy keeps copies despite their ownership marker, and reports files used by a clone', async () => {
  const { at, sh, hosts } = await createRunningKvmLab();
  const dom0 = hosts.host('dom0');
  const xml = (await sh('dom0', 'virsh -c qemu:///system dumpxml --inactive molly')).stdout;
  const clone = xml
    .replace('<name>molly', '<name>keepme')
    .replace(/<uuid>[^<]+/, '<uuid>54a64a64-1db9-4c32-9e0d-0e9d63c4a86c')
    .replace("'/guests/molly.img'", "'/guests/keepme.img'");
  expect(await sh('dom0', 'virsh -c qemu:///system define /dev/stdin', clone)).toMatchObject({ code: 0 });
  // Simulate `cp -a` on a disk, a unit and the fence daemon's configuration.
  const marker = await sh('dom0', 'getfattr --only-values -n user.cluster-lab /guests/molly.img');
  const copies = ['/guests/keepme.img', '/etc/systemd/system/keepme.service', '/etc/fence_virt-keepme.conf'];
  const withChecksum = readFileSync(at('dom0', '/etc/fence_virt.conf'));
  for (const path of copies) writeFileSync(at('dom0', path), withChecksum);
  await dom0.run(['setfattr', '-n', 'user.cluster-lab', '-v', marker.stdout, '/guests/keepme.img']);

  const { failed, steps } = await runTestChapters(hosts, [destroyChapter(kvmLab)]);

  expect(failed).toEqual([]);
  expect((await sh('dom0', 'virsh -c qemu:///system list --all --name')).stdout.trim()).toBe('keepme');
  expect([...copies, '/guests/molly.img'].filter((path) => existsSync(at('dom0', path)))).toEqual(copies);
  const destructiveChanges = steps.flatMap(({ changes }) => describeDestructiveChanges(changes));
  expect(destructiveChanges).toContain('/guests/shared.dsk, also used by keepme (not part of this lab)');
});

test('a copy of a domain config file is not treated as a guest', async () => {
  const { at, hosts } = await createRunningKvmLab();
  const path = (name: string) => at('dom0', `${kvmLab.firstHost.domainFiles}/${name}`);
  writeFileSync(path('keepme'), readFileSync(path('molly')));
  expect([...(await readExistingGuests(hosts.host('dom0'), kvmLab)).keys()].sort()).toEqual(['frederick', 'molly']);
});
