import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { destroyChapter } from '../../recipes/runs/destroy.ts';
import { buildRecipeChapters } from '../../recipes/index.ts';
import { parseLab } from '../../src/labs/parse-lab.ts';
import { runTestChapters } from './run-chapters.ts';
import { createKvmWorld, kvmLab, createRunningKvmLab } from './kvm-world.ts';

/** The guests can fence each other but do not form a cluster. */
const clusterlessLab = parseLab(
  'name: alone\nhypervisor: kvm\nguests: {molly: {}, frederick: {}}\ncluster: {stack: none}\ndisks: {}',
  'lab.yaml',
);

test('lab up resumes a saved guest without writing to its disk', async () => {
  const { sh, at, hosts, up } = await createKvmWorld(clusterlessLab);
  expect((await up()).failed).toEqual([]);
  const [hostnamePath = '', bootIdPath = ''] = ['etc/hostname', 'proc/sys/kernel/random/boot_id'].map((path) =>
    at('molly', path),
  );
  const bootId = readFileSync(bootIdPath, 'utf8');
  const getDiskVerdict = async () => {
    const chapter = buildRecipeChapters(clusterlessLab).filter(({ id }) => id === '5');
    const { steps } = await runTestChapters(hosts, chapter, { dry: true });
    return steps.find(({ id }) => id === '5.disk-molly')?.verdict;
  };

  await sh('dom0', 'virsh managedsave molly');
  expect((await sh('dom0', 'virsh list --all --managed-save')).stdout).toMatch(/- +molly +saved\n/);
  writeFileSync(hostnamePath, 'edited\n');
  expect(await getDiskVerdict()).toBe('met');

  writeFileSync(hostnamePath, 'molly\n');
  expect((await up()).failed).toEqual([]);
  expect(readFileSync(bootIdPath, 'utf8')).toBe(bootId);

  await sh('dom0', 'virsh destroy molly');
  writeFileSync(hostnamePath, 'edited\n');
  expect(await getDiskVerdict()).toBe('change');
});

test('a cluster node is not resumed from saved memory: lab up stops before changing anything', async () => {
  const { sh, hosts } = await createRunningKvmLab();
  await sh('dom0', 'virsh managedsave molly');
  const { steps, failed } = await runTestChapters(hosts, buildRecipeChapters(kvmLab));
  expect(failed).toEqual([
    '6.boot-molly: molly has a saved memory image; if resumed, it would rejoin the cluster with stale state',
  ]);
  expect(steps.filter(({ verdict }) => verdict === 'change')).toEqual([]);
});

test('destroy removes a saved guest', async () => {
  const { sh, hosts } = await createRunningKvmLab();
  await sh('dom0', 'virsh managedsave molly');
  expect(await sh('dom0', 'virsh undefine molly')).toMatchObject({
    code: 1,
    stderr: 'error: Refusing to undefine while domain managed save image exists\n',
  });
  expect((await runTestChapters(hosts, [destroyChapter(kvmLab)])).failed).toEqual([]);
  expect((await sh('dom0', 'virsh list --all --managed-save')).stdout).not.toContain('molly');
});
